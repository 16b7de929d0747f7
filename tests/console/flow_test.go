package console

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/streams"
)

// flowFlags returns the flags of a node whose groups start quickly.
func flowFlags() []string {
	return node.SetFlags("group.initial.rebalance.delay.ms=0", "offsets.topic.num.partitions=1",
		"transaction.state.log.num.partitions=1", "share.coordinator.state.topic.num.partitions=1")
}

// runCommand runs the binary, and returns its output.
func (l *ledger) runCommand(args ...string) string {
	l.Helper()
	ctx, cancel := context.WithTimeout(l.Context(), 2*waitTimeout)
	defer cancel()
	out, err := exec.CommandContext(ctx, node.Binary(l.T), append(args, "-b", l.brokers, "--timeout", "1m")...).CombinedOutput()
	if err != nil {
		l.Fatalf("%v: %v\n%s", args, err, out)
	}
	return string(out)
}

// awaitEdges waits for edges of the form "FROM > TO: ROLE".
func (l *ledger) awaitEdges(edges ...string) {
	l.Helper()
	for _, edge := range edges {
		l.await("the graph", edge+"\n", func() (text string) {
			var graph struct {
				Edges []struct{ From, To, Role string }
				Gaps  json.RawMessage
			}
			l.must(json.Unmarshal([]byte(l.get("/flow?internal=1")), &graph))
			for _, e := range graph.Edges {
				text += fmt.Sprintf("%s > %s: %s\n", e.From, e.To, e.Role)
			}
			return text + string(graph.Gaps)
		})
	}
}

// startRetryLoop runs a Streams application with a cycle until stop is called.
func startRetryLoop(l *ledger) (stop func()) {
	text := streams.String{}
	b := streams.New("scoring")
	streams.From(b, "orders", text, text).To("retries")
	streams.From(b, "retries", text, text).Group().Count("attempts").To("scores")
	topology, err := b.Build()
	l.must(err)
	app, err := streams.NewApp(topology, streams.Config{
		Brokers:   []string{l.brokers},
		OnFailure: func(streams.Failure) streams.Decision { return streams.DeadLetter },
	})
	l.must(err)
	ctx, cancel := context.WithCancel(l.Context())
	var running sync.WaitGroup
	running.Go(func() {
		if err := app.Run(ctx); err != nil && ctx.Err() == nil {
			l.Errorf("the application failed: %v", err)
		}
	})
	l.Cleanup(running.Wait)
	return cancel
}

// createPipeline creates connectors, a query and groups around the topic orders. One sink fails.
func createPipeline(l *ledger, sql string) {
	dir := l.TempDir()
	l.must(os.WriteFile(filepath.Join(dir, "in"), []byte("{\"total\":5}\n{\"total\":500}\nnot JSON\n"), 0o600))
	const plain = `"value.converter":"org.apache.kafka.connect.storage.StringConverter"`
	for _, c := range [][3]string{
		{"shop", "in", `"connector.class":"file-source","topic":"orders",` + plain},
		{"<i>archive", "large", `"connector.class":"file-sink","topics.regex":"LAR.*",` + plain},
		{"search", "search", `"connector.class":"file-sink","topics":"orders","errors.deadletterqueue.topic.name":"search.dlq"`},
	} {
		body := fmt.Sprintf(`{"name":%q,"config":{"file":%q,%s}}`, c[0], filepath.Join(dir, c[1]), c[2])
		l.await("connector "+c[0], fmt.Sprint(http.StatusCreated, " {"), func() string {
			return fmt.Sprintln(call(l.T, l.console, "POST", "/connect/connectors", body))
		})
	}
	l.runCommand("sql", "--sql", sql, "-e", `SET 'auto.offset.reset'='earliest';
CREATE STREAM orders (total INT) WITH (KAFKA_TOPIC='orders', VALUE_FORMAT='JSON');
CREATE STREAM large WITH (DEAD_LETTER_TOPIC='bad-orders') AS SELECT * FROM orders WHERE total > 100;`)
	l.commit(trap, "orders", 1)
	l.write(l.plain, "jobs", "a", "b")
	l.runCommand("consume", "jobs", "--share", "--group", "workers", "-n", "1")
	l.runCommand("consume", "jobs", "--group", "audit", "--group-protocol", "consumer", "-n", "1")
	l.runCommand("config", "alter", "group", "workers", "--config", "errors.deadletterqueue.topic.name=dlq.jobs")
}

// seeVertex waits for a node of the graph that matches a selector and contains a text.
func (b *tab) seeVertex(selector, text string) {
	b.t.Helper()
	b.until("the node "+selector+" "+text, fmt.Sprintf(`[...document.querySelectorAll(%q)].some((e) => e.textContent.includes(%q))`, ".vertex"+selector, text))
}

func (b *tab) checkNoOverlap() {
	b.t.Helper()
	b.until("nodes that do not overlap", `[...document.querySelectorAll('.vertex')].map((e) => e.getBoundingClientRect()).every((a, i, all) =>
		all.slice(0, i).every((b) => a.right <= b.left || b.right <= a.left || a.bottom <= b.top || b.bottom <= a.top))`)
}

// TestDataFlow follows a real pipeline in the graph, on a topic's page and on the command line.
func TestDataFlow(t *testing.T) {
	t.Parallel()
	n := node.Start(t, node.Options{Flags: flowFlags()})
	worker, sql := node.StartService(t, "connect", n.Kafka), node.StartService(t, "sql", n.Kafka, "ksql.streams.default.dsl.store=in_memory")
	l := newLedger(t, n.Kafka, node.Service(t, "console", n.Kafka,
		"schema.registry.url=", "connect.url="+worker.URL, "moldau.console.sql.url="+sql.URL, "moldau.console.refresh.ms=200"))
	l.create("orders", "retries", "scores", "jobs", "dlq.jobs", "unused", "LARGE")
	stopApplication := startRetryLoop(l)
	createPipeline(l, sql.URL)
	l.awaitEdges(
		"connector:shop > topic:orders: writes", "topic:LARGE > connector:<i>archive: reads",
		"topic:orders > connector:search: reads",
		"topic:orders > query:CSAS_LARGE_1: reads", "query:CSAS_LARGE_1 > topic:LARGE: writes", "query:CSAS_LARGE_1 > topic:bad-orders: writes dead letters",
		"group:scoring > topic:retries: writes", "topic:retries > group:scoring: reads", "group:scoring > topic:scoring-attempts-changelog: stores state",
		"group:scoring > topic:scoring-dead-letters: writes dead letters",
		"topic:jobs > group:workers: reads", "group:workers > topic:dlq.jobs: writes dead letters", "topic:jobs > group:audit: reads")
	l.awaitAPI("/flow", `"name":"search","health":"failed"`)
	preview := l.runCommand("topic", "delete", "orders", "--dry-run", "--connect", worker.URL, "--sql", sql.URL)
	for _, want := range []string{"writes: source connector shop", "reads: SQL query CSAS_LARGE_1", "SQL stream ORDERS", "downstream: sink connector <i>archive"} {
		if !strings.Contains(preview, want) {
			t.Errorf("the dry run printed %s, want %q", preview, want)
		}
	}

	b := open(t, l.console)
	b.visit("flow")
	b.seeVertex(".failed", "search")
	b.seeVertex(".warning", "1 error")
	b.seeVertex("", "<i>archive0/s · lag 0")
	b.seeVertex("", "bad-orders0/s · has messages")
	b.seeVertex("", trap+"no members · lag 2")
	b.until("no groups of services, and no state", `!/connect-|_moldau|changelog/.test(document.querySelector('.graph').textContent)`)
	b.checkNoOverlap()
	b.screenshot("flow")

	b.fill("Search the graph", "<I>ARCH")
	b.do(chromedp.Evaluate[chromedp.Void](`document.querySelector('.flow-tools input').focus()`), chromedp.KeyEvent(kb.Enter))
	b.seeVertex(":focus", "<i>archive")
	b.do(chromedp.KeyEvent(kb.ArrowLeft), chromedp.KeyEvent(kb.Enter))
	b.see("Written by")
	b.until("the address of the focus", `location.search === '?focus=topic%3ALARGE' && document.querySelectorAll('.vertex').length === 5`)
	b.screenshot("flow-focus")
	b.do(chromedp.KeyEvent(kb.Escape))
	b.seeVertex("", "workers")

	b.visit("topics", "orders", "flow")
	b.see("stream ORDERS")
	b.screenshot("flow-topic")
	b.press("Delete topic")
	b.see("Would break (6)")
	b.see("Affected downstream (1)")
	b.screenshot("flow-delete")
	b.visit("topics", "unused", "flow")
	b.press("Delete topic")
	b.see("No known connector")

	stopApplication()
	l.awaitAPI("/flow", `"name":"scoring","health":"idle"`)
	l.awaitEdges("group:scoring > topic:scores: writes")
	l.must(worker.Process.Kill())
	b.visit("topics", "unused", "flow")
	b.see("Unknown.")
	b.press("Delete topic")
	b.until("no claim that the topic is unused", `((text) => text.includes('Connectors: cannot reach') && !text.includes('No known'))(document.querySelector('dialog').innerText)`)
	b.screenshot("flow-unknown")
	b.fill("Type", "unused")
	b.press("Delete topic")
	b.see("Create topic")
	b.checkNoErrors()
}

// TestDataFlowOfLargeCluster uses search and focus with 5,000 topics and 1,000 groups.
func TestDataFlowOfLargeCluster(t *testing.T) {
	peer.Heavy(t)
	l := newLedger(t, node.Start(t, node.Options{Flags: flowFlags()}).Kafka, "")
	l.admin.SetTimeoutMillis(int32(waitTimeout.Milliseconds()))
	topic := func(i int) string { return fmt.Sprintf("shop.%04d.orders", i) }
	for from := 0; from < 5000; from += 250 {
		var names []string
		for i := range 250 {
			names = append(names, topic(from+i))
		}
		l.create(names...)
	}
	for i := range 1000 {
		l.commit(fmt.Sprintf("readers-%03d", i), topic(0), 0)
		l.commit(fmt.Sprintf("readers-%03d", i), topic(i*5+1), 0)
	}
	b := open(t, node.Service(t, "console", l.brokers, "schema.registry.url=", "connect.url=", "moldau.console.sql.url="))
	b.visit("flow")
	b.see("Showing 25 nodes. Search or select a node to reach 1,976 more. 3,999 topics")
	b.checkNoOverlap()
	b.screenshot("flow-large")
	b.fill("Search the graph", "4996")
	b.see("Showing 2 nodes.")
	b.press("Consumer groupreaders-999")
	b.see("Open consumer group")
	b.press("Topic" + topic(0))
	b.seeVertex("[aria-current]", "+988 more")
	b.see("Showing 100 of 1,000")
	b.screenshot("flow-hub")
	durations, err := chromedp.Run(b.ctx, chromedp.Evaluate[[]int](`performance.getEntries().filter((e) => e.name.includes('/-/flow')).map((e) => Math.round(e.duration))`))
	l.must(err)
	t.Logf("the requests took %v ms", durations)
	b.press("Open topic")
	b.press("Delete topic")
	b.see("Would break (1000)")
	b.checkNoErrors()
}

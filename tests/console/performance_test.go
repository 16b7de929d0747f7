package console

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
)

const profiled = "moldau.profiling.enable=true"

// keepProducing produces a value to each partition of a topic, with a pause between the rounds, until the test ends.
func keepProducing(t *testing.T, brokers, clientID, topic string, partitions int32, value []byte, pause time.Duration) {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(strings.Split(brokers, ",")...), kgo.ClientID(clientID), kgo.ProducerLinger(0),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	if _, err := kadm.NewClient(client).CreateTopic(t.Context(), partitions, 1, nil, topic); err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(context.Background())
	var running sync.WaitGroup
	for partition := range partitions {
		running.Go(func() {
			for ctx.Err() == nil {
				client.ProduceSync(ctx, &kgo.Record{Topic: topic, Partition: partition, Value: value})
				time.Sleep(pause) // paces the load; no assertion depends on it
			}
		})
	}
	t.Cleanup(func() {
		stop()
		running.Wait()
	})
}

// legend returns an expression for the text of a chart's legend.
func legend(chart string) string {
	return fmt.Sprintf(`document.querySelector('[data-chart=%s] .legend').innerText`, chart)
}

// mouse sends a mouse event at a fraction of the width of a chart.
func (b *tab) mouse(event input.DispatchMouseEventType, chart string, fraction float64) {
	b.t.Helper()
	at, err := chromedp.Run(b.ctx, chromedp.Evaluate[[2]float64](fmt.Sprintf(`((plot) => {
		plot.scrollIntoView({block: 'center'});
		const box = plot.getBoundingClientRect();
		return [box.left + %f * box.width, box.top + box.height / 2];
	})(document.querySelector('[data-chart=%s] .u-over'))`, fraction, chart)))
	if err == nil {
		_, err = chromedp.Call(b.ctx, input.DispatchMouseEvent, input.DispatchMouseEventParams{Type: event, X: at[0], Y: at[1], Button: input.MouseButtonLeft, ClickCount: 1})
	}
	if err != nil {
		b.fail(err)
	}
}

// TestTraceSlowDisk finds a slow log directory with one click, and the affected client with another.
func TestTraceSlowDisk(t *testing.T) {
	peer.Heavy(t)
	strace := peer.Program(t, "strace")
	c := node.StartCluster(t, "--set", profiled)
	b := open(t, node.Service(t, "console", c.Seeds(), quickConsole()...))
	keepProducing(t, c.Seeds(), "checkout", "orders", 3, []byte("tea"), 50*time.Millisecond)
	b.visit("overview")
	b.until("three disks", legend("sync")+`.match(/ms/g).length === 3`)
	b.do(chromedp.Navigate(b.at("profiles") + "?process=broker-2&compare=broker-1"))
	b.see("compared with")
	b.screenshot("compared")

	b.visit("overview")
	heal, err := node.SlowDisk(strace, c.Node(2).PID, node.Syncs+","+node.Writes, 300*time.Millisecond)
	if err != nil {
		peer.LeaveOut(t, "strace", err.Error())
	}
	defer heal()
	const slow = `(\d{3} ms|[\d.]+ s)`
	b.until("a slow sync on broker 2", `/Broker 2 `+slow+`/.test(`+legend("sync")+`)`)
	b.screenshot("slow-disk")

	b.until("the first click", `([...document.querySelectorAll('[data-chart=sync] .legend a')].find((a) => a.textContent === 'Broker 2').click(), true)`)
	b.until("the slow directory", fmt.Sprintf(`%s.startsWith(%q) && /%s/.test(%[1]s)`, legend("sync"), c.Node(2).Data, slow))
	b.until("the slow phase", `/Disk and replicas `+slow+`/.test(`+legend("produce")+`)`)
	b.screenshot("broker-charts")

	b.press("Slow requests")
	b.until("the slow request", `/Produce\s+Broker 2\s+checkout[^]*?Disk and replicas/.test(document.querySelector('[aria-label="Slow requests"]').innerText)`)
	b.screenshot("slow-requests")
	b.checkNoErrors()
}

// TestTraceFlood finds a flooding client and its topic with one click.
func TestTraceFlood(t *testing.T) {
	peer.Heavy(t)
	n := node.Start(t, node.Options{})
	b := open(t, node.Service(t, "console", n.Kafka, quickConsole()...))
	keepProducing(t, n.Kafka, "checkout", "orders", 1, []byte("tea"), 100*time.Millisecond)
	b.visit("overview")
	b.until("little traffic", `/In \d+ B\/s/.test(`+legend("bytes")+`)`)
	keepProducing(t, n.Kafka, trap, "clicks", 1, make([]byte, 100_000), 5*time.Millisecond)
	b.until("the flood", `/In [\d.]+ MB\/s/.test(`+legend("bytes")+`)`)
	b.mouse(input.DispatchMouseEventTypeMouseMoved, "cpu", 0.01)
	b.until("the earlier value in another chart", `/In \d+ B\/s/.test(`+legend("bytes")+`)`)

	b.press("Slow requests and busiest clients")
	first := func(table string) string {
		return fmt.Sprintf(`document.querySelector('[aria-label="%s"] tbody b').textContent`, table)
	}
	b.until("the client and its topic", fmt.Sprintf(`%s === %q && %s === 'clicks'`, first("Busiest clients"), trap, first("Busiest topics")))
	b.screenshot("busiest")

	b.setRetention("clicks")
	b.visit("overview")
	b.see("Changed the configuration of topic clicks")
	b.until("the mark", `!!document.querySelector('[data-chart=bytes] .mark.configuration')`)
	b.screenshot("marks")
	b.press("Flame graph")
	b.see("Set moldau.profiling.enable=true")
	b.checkNoErrors()
}

// TestTraceQuery finds a query that burns CPU by selecting its spike, and its function with one click.
func TestTraceQuery(t *testing.T) {
	peer.Heavy(t)
	n := node.Start(t, node.Options{Flags: []string{"--set", profiled}})
	sql := node.Service(t, "sql", n.Kafka, profiled, "ksql.streams.default.dsl.store=in_memory")
	b := open(t, node.Service(t, "console", n.Kafka, quickConsole()...))
	keepProducing(t, n.Kafka, "web", "pages", 1, fmt.Appendf(nil, `{"body":%q}`, strings.Repeat("ab", 10_000)), 100*time.Millisecond)
	run := func(statement string) {
		resp, err := http.Post(sql+"/ksql", "application/json", strings.NewReader(fmt.Sprintf(`{"ksql":%q}`, statement)))
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		if text, _ := io.ReadAll(resp.Body); resp.StatusCode != http.StatusOK {
			t.Fatalf("%s: %s", statement, text)
		}
	}
	run(`CREATE STREAM pages (body STRING) WITH (KAFKA_TOPIC='pages', VALUE_FORMAT='JSON'); CREATE STREAM cheap AS SELECT LEN(body) AS n FROM pages;`)
	b.visit("overview")
	b.until("the server's CPU time", `/SQL at \S+ [\d.]+%/.test(`+legend("cpu")+`)`)
	replaced := "body"
	for range 10 {
		replaced = "REGEXP_REPLACE(" + replaced + ", '([a-z])([a-z])', '$2$1')"
	}
	// PostgreSQL's function would replace only the first match.
	run("SET 'moldau.sql.rules'='ksqldb'; CREATE STREAM costly AS SELECT LEN(" + replaced + ") AS n FROM pages;")
	b.until("the spike", `(([broker, console, sql]) => sql > 15 && sql > 2 * Math.max(broker, console))(`+legend("cpu")+`.match(/[\d.]+%/g).map(parseFloat))`)

	b.mouse(input.DispatchMouseEventTypeMousePressed, "cpu", 0.85)
	b.mouse(input.DispatchMouseEventTypeMouseMoved, "cpu", 0.99)
	b.mouse(input.DispatchMouseEventTypeMouseReleased, "cpu", 0.99)
	b.until("the query", `/^CSAS_COSTLY/.test(document.querySelector('.shares button').textContent)`)
	b.screenshot("flame-graph")
	b.press("CSAS_COSTLY")
	b.until("its function", `/regex/.test(document.querySelector('[aria-label=Functions] tbody').textContent)`)

	b.fill("Search functions", "regex")
	b.until("the matches", `/[5-9]\d% match|100% match/.test(document.body.innerText) && !!document.querySelector('.flame .match') && !!document.querySelector('.flame .faded')`)
	b.screenshot("flame-search")
	b.until("the download", `window.magic === '31,139' || (window.magic ??= fetch(document.querySelector('a[download]').href)
		.then((r) => r.arrayBuffer()).then((file) => (window.magic = new Uint8Array(file, 0, 2).join())), false)`)
	b.press("Allocations")
	b.until("the allocations", `/B\/s/.test(document.querySelector('.flame-detail').textContent)`)
	b.visit("services")
	b.see(strings.TrimPrefix(sql, "http://"))
	b.screenshot("services")
	b.until("open the server", `([...document.querySelectorAll('td a')].find((a) => a.textContent === 'SQL').click(), true)`)
	b.until("its records", `/Consumed [1-9]/.test(`+legend("records")+`)`)
	b.screenshot("service")

	// No real process has such names.
	profile := fmt.Sprintf(`{from: 1, to: 1001, functions: [%q], labelSets: [{connector: %[1]q}], stacks: [{f: [0], l: 0, v: 1e9}]}`, trap)
	b.until("a hostile profile", `((real) => (window.fetch = (path, init) => path.includes('/profile?') ? Promise.resolve(Response.json(`+profile+`)) : real(path, init), true))(fetch)`)
	b.press("Flame graph")
	b.until("markup as text", fmt.Sprintf(`['.flame button:last-child', '.shares span', '[aria-label=Functions] code'].every((s) => document.querySelector(s).textContent.startsWith(%q))`, trap))
	b.checkNoErrors()
}

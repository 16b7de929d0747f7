package console

import (
	"context"
	"encoding/json"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
)

// command runs the binary on the cluster, and checks that its output contains want.
func (l *ledger) command(line, want string) {
	l.Helper()
	ctx, cancel := context.WithTimeout(l.Context(), waitTimeout)
	defer cancel()
	out, err := exec.CommandContext(ctx, node.Binary(l.T), append(strings.Fields(line), "-b", l.brokers)...).CombinedOutput()
	if !strings.Contains(string(out), want) || err != nil && want == "" {
		l.Fatalf("%s: got %.500s (%v), want %q", line, out, err, want)
	}
}

// post sends a request to the console, and checks that the response contains each text.
func (l *ledger) post(path, body string, want ...string) {
	l.Helper()
	_, got := call(l.T, l.console, "POST", path, body)
	for _, text := range want {
		if !strings.Contains(got, text) {
			l.Fatalf("%s %s: got %s, want %s", path, body, got, text)
		}
	}
}

func (l *ledger) script(statements string) {
	l.Helper()
	body, err := json.Marshal(map[string]string{"ksql": "SET 'auto.offset.reset'='earliest';" + statements})
	l.must(err)
	l.post("/sql", string(body), `"done":true`)
}

// startSmallNode starts a node whose coordinators are ready quickly.
func startSmallNode(t *testing.T) (brokers string) {
	var flags []string
	for _, property := range []string{"group.initial.rebalance.delay.ms=0", "offsets.topic.num.partitions=1", "share.coordinator.state.topic.num.partitions=1", "transaction.state.log.num.partitions=1"} {
		flags = append(flags, "--set", property)
	}
	return node.Start(t, node.Options{Flags: flags}).Kafka
}

// startWithSQL starts a node, a SQL server and a console.
func startWithSQL(t *testing.T) *ledger {
	brokers := startSmallNode(t)
	server := node.Service(t, "sql", brokers, "ksql.streams.default.dsl.store=in_memory", "ksql.schema.registry.url=", "ksql.connect.url=")
	return newLedger(t, brokers, node.Service(t, "console", brokers, append(quickConsole(), "moldau.console.sql.url="+server)...))
}

func TestRedriveOfShareGroups(t *testing.T) {
	t.Parallel()
	brokers := startSmallNode(t)
	l := newLedger(t, brokers, node.Service(t, "console", brokers, append(quickConsole(), "moldau.console.masks=jobs:value")...))
	l.create("other")
	l.command("topic create jobs --partitions 3", "")
	job := &kgo.Record{Topic: "jobs", Partition: 1, Key: []byte("k"), Value: []byte("job"), Headers: []kgo.RecordHeader{{Key: "trace", Value: []byte("1")}}}
	l.must(l.client(kgo.RecordPartitioner(kgo.ManualPartitioner())).ProduceSync(t.Context(), job).FirstErr())
	for _, queue := range []string{"dlq.true", "dlq.false"} {
		l.command("topic create --partitions 1 --config errors.deadletterqueue.group.enable=true "+queue, "")
	}
	for i, copies := range []bool{true, true, false} {
		l.command(fmt.Sprintf("config alter group g%d --config errors.deadletterqueue.topic.name=dlq.%[2]t --config errors.deadletterqueue.copy.record.enable=%[2]t", i, copies), "")
		l.command(fmt.Sprintf("consume jobs --share --group g%d -n 1 --ack reject", i), "job")
	}
	l.awaitAPI("/topics/dlq.true/records", `"found":2`)
	l.awaitAPI("/topics/dlq.false/records", `"deadLetter":true`)

	l.post("/topics/dlq.true/redrive", `{"only":["other"],"remove":true}`, "not in the preview", "nothing was deleted")
	l.post("/topics/dlq.true/redrive", `{"only":["jobs"],"remove":true}`, `"to":{"jobs":1}`, `has the same message":1`, `"removed":true`)
	l.post("/topics/dlq.false/redrive", `{"to":"other"}`, "masked fields")
	l.post("/topics/dlq.false/redrive", `{}`, `"to":{"jobs":1}`)
	// Offset 2 is the marker of a transaction.
	l.command("consume jobs -e -f %p/%o:%k=%v,%h;", "1/0:k=job,trace=1;1/1:k=job,trace=1;1/3:k=job,trace=1;")
	l.command("topic create tiny --config max.message.bytes=100", "")
	l.write(l.plain, "other", trap)
	l.post("/topics/other/redrive", `{"to":"tiny","remove":true}`, "exceeds the max.message.bytes", "nothing was deleted")
	l.command("topic create keyed --config cleanup.policy=compact", "")
	l.post("/topics/other/redrive", `{"to":"keyed","remove":true}`, "has no key", "nothing was deleted")
	l.post("/topics/jobs/empty", `{}`)
	l.command("group delete dlq.false.moldau-redrive", "") // forgets that its letter was sent
	l.post("/topics/dlq.false/redrive", `{"remove":true}`, "is deleted or not committed", "nothing was deleted")
}

// A default dead letter outlasts its record, and has the masks of its source. A letter without a copy
// never stands for the record of a recreated topic, even if that has the same timestamp.
func TestRedriveAfterSourceIsRecreated(t *testing.T) {
	t.Parallel()
	brokers := startSmallNode(t)
	settings := append(quickConsole(), "moldau.console.masks=jobs:value")
	l := newLedger(t, brokers, node.Service(t, "console", brokers, settings...))
	create := func(value string) {
		l.command("topic create jobs --partitions 1 --config retention.ms=-1", "")
		job := &kgo.Record{Topic: "jobs", Value: []byte(value), Timestamp: time.Unix(1e9, 0)}
		l.must(l.client().ProduceSync(t.Context(), job).FirstErr())
	}
	create("secret")
	l.command("topic create dlq.bare --config errors.deadletterqueue.group.enable=true", "")
	l.command("config alter group bare --config errors.deadletterqueue.topic.name=dlq.bare", "")
	for _, group := range []string{"bare", "plain"} {
		l.command("consume jobs --share -n 1 --ack reject --group "+group, "secret")
	}
	l.awaitAPI("/topics/dlq.bare/records", `"found":1`)
	l.awaitAPI("/topics/jobs-share-dlq/records", `"found":1`)
	l.post("/topics/jobs-share-dlq/redrive", `{"to":"dlq.bare"}`, "masked")
	l.command("topic redrive dlq.bare --dry-run", "1 would be sent")

	_, err := l.admin.DeleteTopic(t.Context(), "jobs")
	l.must(err)
	create("other")
	l.post("/topics/dlq.bare/redrive", `{}`, "a newer or different message")
	l.post("/topics/jobs-share-dlq/redrive", `{}`, `"to":{"jobs":1}`)
	l.command("consume jobs -e -f %v;", "other;secret;")
}

func TestRedriveDeletesOnlyWhatItSent(t *testing.T) {
	t.Parallel()
	brokers := startSmallNode(t)
	l := newLedger(t, brokers, node.Service(t, "console", brokers, quickConsole()...))
	l.create("jobs", "alike", "recreated", "target")
	t.Run("different records from one position", func(t *testing.T) {
		l := newLedger(t, brokers, l.console)
		for _, r := range []*kgo.Record{{}, {Value: []byte{}}, {Headers: []kgo.RecordHeader{{Key: "job"}}}, {}} {
			r.Topic, r.Key = "alike", []byte("k")
			for _, h := range [][2]string{{"topic", "jobs"}, {"partition", "0"}, {"offset", "0"}} {
				r.Headers = append(r.Headers, kgo.RecordHeader{Key: "__dlq.errors." + h[0], Value: []byte(h[1])})
			}
			l.must(l.plain.ProduceSync(t.Context(), r).FirstErr())
		}
		l.post("/topics/alike/redrive", `{"remove":true}`, `"to":{"jobs":3}`, `has the same message":1`, `"removed":true`)
	})
	t.Run("recreated queue", func(t *testing.T) {
		l := newLedger(t, brokers, l.console)
		l.write(l.plain, "recreated", "a", "b", "c", "d")
		var redrive sync.WaitGroup
		defer redrive.Wait()
		redrive.Go(func() {
			call(t, l.console, "POST", "/topics/recreated/redrive", `{"to":"target","rate":1,"remove":true}`)
		})
		l.awaitAPI("/topics/target/records", `"text":"a"`)
		_, err := l.admin.DeleteTopic(t.Context(), "recreated")
		l.must(err)
		l.create("recreated")
		l.write(l.client(), "recreated", "1", "2", "3", "4", "5")
		redrive.Wait()
		l.command("consume recreated -e -f %v", "12345")
	})
}

func TestRedriveOfSQL(t *testing.T) {
	peer.Heavy(t)
	l := startWithSQL(t)
	l.create("orders", "failures", "finals")
	l.command("topic create small --partitions 1 --config max.message.bytes=4000", "")
	large := strings.Repeat("garbled ", 1000)
	l.write(l.plain, "orders", `{"shop":"a","n":0,"ts":1000}`, `{"shop":"a","n":1,"ts":9000}`, large)
	l.script(`CREATE STREAM orders (shop STRING, n INT, ts BIGINT) WITH (KAFKA_TOPIC='orders', VALUE_FORMAT='JSON', TIMESTAMP='ts');
CREATE STREAM copies WITH (DEAD_LETTER_TOPIC='small') AS SELECT * FROM orders;
CREATE TABLE ratios WITH (DEAD_LETTER_TOPIC='failures') AS SELECT shop, 1 / SUM(n) AS r FROM orders GROUP BY shop;
CREATE TABLE closed WITH (DEAD_LETTER_TOPIC='finals') AS SELECT shop, 1 / SUM(n) AS r FROM orders WINDOW TUMBLING (SIZE 1 SECOND, GRACE PERIOD 0 SECONDS) GROUP BY shop EMIT FINAL;`)
	l.awaitAPI("/topics/small/records", "errors.omitted")
	l.awaitAPI("/topics/failures/records", `"found":2`)
	l.awaitAPI("/topics/finals/records", `"found":2`)
	l.script("TERMINATE ALL;")

	l.post("/topics/small/redrive", `{}`, `"to":{"orders":1}`)
	l.post("/topics/failures/redrive?q=value.n%3D0", `{}`, `"to":{"orders":1}`) // it failed after the repartition
	l.command("consume orders -e -o 3 -f %v%h;", large+`;{"shop":"a","n":0,"ts":1000};`)

	b := open(t, l.console)
	b.visit("topics", "orders")
	b.see("5 found")
	b.openRecord()
	b.until("no offer", `!document.body.innerText.includes('Redrive')`)
	b.visit("topics", "finals")
	b.press("Redrive dead letters")
	b.see("1 would be sent to orders")
	b.see("1 skipped because a window, buffer or timer failed")
	b.screenshot("redrive-preview")
	b.press("Redrive")
	b.see("1 sent to orders")
	b.checkNoErrors()
}

// TestSinkOnPlainJSON creates a sink in the form, and redrives its dead letter, which has no headers.
func TestSinkOnPlainJSON(t *testing.T) {
	peer.Heavy(t)
	brokers := startSmallNode(t)
	l := newLedger(t, brokers, node.Service(t, "console", brokers, append(quickConsole(), "connect.url="+node.Service(t, "connect", brokers))...))
	l.create("orders")
	l.must(l.plain.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Key: []byte("cz-1"), Value: []byte(`{"id":1}`)}).FirstErr())
	const name = "<img src=x onerror=document.title='trapped'>"
	b := open(t, l.console)
	b.visit("connectors")
	b.press("Create connector")
	b.press("File sink")
	b.see("Properties to complete: Topics")
	b.see("value.converter.schemas.enable")
	b.until("no error", `!document.querySelector('[aria-invalid=true]')`)
	b.fill("Name", name)
	b.press("Create")
	b.see("Must configure one of topics")
	b.fill("topics", "orders")
	for property, value := range map[string]string{"file": filepath.Join(t.TempDir(), "out"), "errors.tolerance": "all", "errors.deadletterqueue.topic.name": "rejects"} {
		b.fill("Property name", property)
		b.press("Add property")
		b.fill(property, value)
	}
	b.press("Create")
	b.see("Change the converters")
	b.press("Set key.converter=string")
	b.until("one finding less", `!document.body.innerText.includes('has keys that are')`)
	b.screenshot("converters")
	b.press("Set value.converter=json and value.converter.schemas.enable=false")
	b.until("no finding", `!document.body.innerText.includes('has values that are')`)
	b.press("Create")
	b.dialogClosed()
	b.visit("activity")
	b.see("created connector " + name)

	l.write(l.plain, "orders", trap)
	l.awaitAPI("/topics/rejects/records", "onerror")
	b.visit("topics", "rejects")
	b.press("Redrive dead letters")
	b.see("1 skipped because no header names the original topic")
	b.see("The connector " + name)
	b.until("nothing to confirm", `document.querySelector('dialog .main').disabled`)
	b.press("Use orders")
	b.see("1 would be sent to orders")
	b.press("Redrive")
	b.see("1 sent to orders")
	b.checkNoErrors()
}

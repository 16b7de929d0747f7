package console

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/browser"
	"github.com/chromedp/chromedp"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
)

// throttled throttles replication, so that the test can observe a reassignment in progress.
var throttled = map[string]*string{"follower.replication.throttled.replicas": new("*"), "leader.replication.throttled.replicas": new("*")}

// write produces records to a topic.
func write(t *testing.T, brokers, topic string, values ...string) {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(strings.Split(brokers, ",")...), kgo.DefaultProduceTopic(topic))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	var list []*kgo.Record
	for _, v := range values {
		list = append(list, kgo.StringRecord(v))
	}
	if err := client.ProduceSync(t.Context(), list...).FirstErr(); err != nil {
		t.Fatal(err)
	}
}

// TestReplicasMove raises the replication factor of a topic in a three-node cluster. It checks the
// progress display, cancels the reassignment, and then completes it.
func TestReplicasMove(t *testing.T) {
	peer.Heavy(t)
	// A busy host must not cause a node to be fenced, because three replicas need all three nodes.
	c := node.StartCluster(t, "--set", "broker.session.timeout.ms=120000",
		"--set", "follower.replication.throttled.rate=1000", "--set", "leader.replication.throttled.rate=1000")
	client, err := kgo.NewClient(kgo.SeedBrokers(c.Kafka()...))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	admin := kadm.NewClient(client)
	if _, err := admin.CreateTopic(t.Context(), 2, 1, throttled, "heavy"); err != nil {
		t.Fatal(err)
	}
	var values []string
	for i := range 40 {
		values = append(values, fmt.Sprint(i, strings.Repeat("x", 100_000)))
	}
	write(t, c.Seeds(), "heavy", values...)

	b := open(t, node.Service(t, "console", c.Seeds(), "schema.registry.url=", "connect.url=", "moldau.console.refresh.ms=200"))
	change := func(replicas, throttle, shows string) {
		t.Helper()
		b.press("Change replication factor")
		b.fill("Replication factor", replicas)
		b.see(shows)
		b.fill("Throttle (MB/s)", throttle)
		b.press("Reassign")
	}
	b.visit("topics", "heavy", "partitions")
	change("4", "1", "invalid replication factor 4")
	b.see("invalid replication factor 4")
	b.press("Cancel")
	change("3", "0.001", "2 partitions will be reassigned")
	b.see("Throttle:")
	b.see("Reassigning 2 of 2 partitions")
	b.screenshot("moving")
	b.press("Cancel reassignment")
	b.see("keep their original replicas.")
	b.until("the note to go", `!document.body.innerText.includes('Reassigning')`)
	if moves, err := admin.ListPartitionReassignments(t.Context(), nil); err != nil || len(moves) > 0 {
		t.Errorf("reassignments after canceling: %v %v", moves, err)
	}
	for name := range throttled { //det:ok the properties are independent
		if _, err := admin.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Op: kadm.DeleteConfig, Name: name}}, "heavy"); err != nil {
			t.Fatal(err)
		}
	}
	change("3", "100", "2 partitions will be reassigned")
	b.until("all replicas in sync", `[...document.querySelectorAll('tbody tr')].filter((tr) => tr.cells[3]?.textContent.split(',').length === 3).length === 2`)
	b.checkNoErrors()
}

// TestMessageOperations tests masks, the live tail, import and export, and a rate-limited redrive,
// on the second of two clusters. The console does not know that it is behind a proxy.
func TestMessageOperations(t *testing.T) {
	peer.Heavy(t)
	n, other := node.Start(t, node.Options{}), node.Start(t, node.Options{})
	client, err := kgo.NewClient(kgo.SeedBrokers(other.Kafka))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	if _, err := kadm.NewClient(client).CreateTopics(t.Context(), 1, 1, nil, "customers", "jobs", "jobs.dlq", "files"); err != nil {
		t.Fatal(err)
	}
	b := open(t, behindProxy(t, proxyStyle{strips: true, noURL: true}, n.Kafka, "schema.registry.url=", "connect.url=", "moldau.console.refresh.ms=200",
		"moldau.console.clusters=staging="+other.Kafka, "moldau.console.masks=cust*:value.email,customers:key"))
	b.cluster = "staging"

	b.do(chromedp.Navigate(b.base + "/"))
	b.see("Healthy.")
	b.until("the other cluster", `(() => { const s = document.querySelector('[aria-label=Cluster]'); s.value = 'staging'; s.dispatchEvent(new Event('change')); return true; })()`)
	b.until("its page", `location.pathname.startsWith('/kafka/staging')`)
	b.visit("topics", "customers")
	b.see("No messages.")

	// Live tail with a masked field.
	b.press("Live")
	b.see("Waiting for messages.")
	write(t, other.Kafka, "customers", `{"name":"Jana","email":"jana@example.com"}`)
	b.see("Jana")
	b.until("no address", `!document.documentElement.innerHTML.includes('jana@')`)
	b.press("Stop")
	b.see("Stopped.")
	b.fill("Filter", "jana@example.com")
	b.press("Search")
	b.see("filters are not allowed on this topic")

	// Import and export.
	dir := t.TempDir()
	done := make(chan string, 8)
	if err := chromedp.ListenBrowser(b.ctx, func(event any) {
		if e, ok := event.(*browser.EventDownloadProgress); ok && e.State == browser.DownloadProgressStateCompleted {
			done <- e.GUID
		}
	}); err != nil {
		t.Fatal(err)
	}
	if _, err := chromedp.CallBrowser(b.ctx, browser.SetDownloadBehavior, browser.SetDownloadBehaviorParams{Behavior: browser.SetDownloadBehaviorBehaviorAllowAndName, DownloadPath: dir, EventsEnabled: new(true)}); err != nil {
		t.Fatal(err)
	}
	upload := func(name, text, preview, shows string) {
		t.Helper()
		b.press("Import messages")
		b.until("choose the file", fmt.Sprintf(`(() => { const d = new DataTransfer(); d.items.add(new File([%q], %q)); document.querySelector('dialog[open] input[type=file]').files = d.files; return true; })()`, text, name))
		b.until("its preview", `(document.querySelector('dialog[open] input[type=file]').dispatchEvent(new Event('change', {bubbles: true})), true)`)
		b.see(preview)
		b.screenshot("import")
		b.press("Import")
		b.see(shows)
	}
	b.visit("topics", "files")
	upload("a.csv", "wrong,head\n1,2\n", "no header row", "no header row")
	b.press("Cancel")
	upload("a.csv", "key,value\r\na,\"=1+1\"\r\nb,\"say \"\"hello\"\"\"\r\n", `say "hello"`, "2 found")
	upload("a.jsonl", `{"key":"c","value":"čau"}`+"\n"+`{"any":"object"}`+"\n", "2 messages will be imported.", "Imported 2 messages.")
	b.press("Oldest")
	b.see("4 found")
	for _, kind := range []string{"JSON lines", "CSV"} {
		b.press("Save or export")
		// The evaluation must return before the click, because a download aborts pending
		// evaluations.
		b.until("export it", fmt.Sprintf(`(() => { const e = [...document.querySelectorAll('#search-menu button')].find((e) => e.textContent === 'Export as %s'); setTimeout(() => e.click()); return !!e; })()`, kind))
		text, err := os.ReadFile(filepath.Join(dir, <-done))
		if err != nil {
			t.Fatal(err)
		}
		for _, want := range map[string][]string{"CSV": {"'=1+1", `"say ""hello"""`, "čau"}, "JSON lines": {`"=1+1"`, `"say \"hello\""`, "čau"}}[kind] {
			if !strings.Contains(string(text), want) {
				t.Errorf("%s has no %s:\n%s", kind, want, text)
			}
		}
	}

	// Start a rate-limited redrive, stop it, and then redrive everything.
	var letters []string
	for i := range 200 {
		letters = append(letters, fmt.Sprint("letter ", i))
	}
	write(t, other.Kafka, "jobs.dlq", letters...)
	b.visit("topics", "jobs.dlq")
	b.press("Redrive dead letters")
	b.see("200 skipped because no header names the original topic")
	b.fill("Target topic", "jobs")
	b.see("200 would be sent to jobs")
	b.fill("Rate limit", "10")
	b.press("Redrive")
	b.until("the first messages", `/\d sent to jobs/.test(document.body.innerText)`)
	b.screenshot("redrive")
	b.press("Stop")
	b.see("Stopped")
	b.until("what was sent, and no more", `!document.body.innerText.includes('200 of 200')`)
	b.press("Close")
	b.press("Redrive dead letters")
	b.fill("Target topic", "jobs")
	b.see("skipped because an earlier redrive has sent the message")
	b.until("delete them", `(document.querySelector('dialog[open] [type=checkbox]').click(), true)`)
	b.press("Redrive")
	b.see(" sent to jobs. The messages were deleted from this topic.")
	b.press("Close")
	b.press("Oldest")
	b.see("No messages.")
	b.checkNoErrors()
}

// TestUnreachableCluster checks the Overview page of a cluster that has never responded. The
// API returns null for its lists.
func TestUnreachableCluster(t *testing.T) {
	peer.Heavy(t)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	go func() { // drops every connection until the listener is closed
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			_ = conn.Close()
		}
	}()
	n := node.Start(t, node.Options{})
	b := open(t, node.Service(t, "console", n.Kafka, "schema.registry.url=", "connect.url=", "moldau.console.clusters=down="+listener.Addr().String()))
	b.cluster = "down"
	b.visit("overview")
	b.see("The cluster is unreachable.")
	b.checkNoErrors()
}

package console

import (
	"context"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
)

// waitTimeout is generous, so that a busy host does not fail the test.
const waitTimeout = time.Minute

// navigationsMax is how often a page may navigate during one wait.
const navigationsMax = 100

// trap is text that runs a script if a page parses it as HTML.
const trap = `<img src=x onerror="document.title='trapped'"><script>document.title='trapped'</script>`

// lengthy is a long name of the kind that Kafka Streams generates.
var lengthy = "shop-checkout-service" + strings.Repeat("-KSTREAM-AGGREGATE-STATE-STORE", 5) + "-changelog"

// unfold is a function that opens the topic's menu or the search's options if they hide an element.
const unfold = `(e) => {
	if (!e || e.checkVisibility()) return false;
	if (e.closest('#topic-menu')) document.querySelector('[popovertarget=topic-menu]').click();
	if (e.closest('.folded')) document.querySelector('.fold[aria-expanded=false]')?.click();
	return false;
}`

// tab is a browser tab that records uncaught exceptions.
type tab struct {
	t    *testing.T
	ctx  context.Context
	base string
	// cluster is the name of the cluster whose pages the test visits, or empty for the first.
	cluster string

	mu     sync.Mutex
	errors []string
}

func open(t *testing.T, base string) *tab {
	t.Helper()
	options := []chromedp.ExecAllocatorOption{
		chromedp.ExecPath(peer.Program(t, "chromium")), chromedp.Headless, chromedp.NoFirstRun, chromedp.DisableGPU, chromedp.StartTimeout(waitTimeout),
		chromedp.Flag("disable-quic", true), chromedp.Flag("disable-component-update", true), chromedp.Flag("disable-background-networking", true), chromedp.Flag("disable-sync", true),
	}
	if os.Geteuid() == 0 { // Chromium does not start as root otherwise
		options = append(options, chromedp.NoSandbox)
	}
	ctx, cancel := chromedp.NewExecAllocator(context.Background(), options...)
	t.Cleanup(cancel)
	ctx, cancel = chromedp.NewContext(ctx)
	t.Cleanup(cancel)
	b := &tab{t: t, ctx: ctx, base: base}
	if err := chromedp.Listen(ctx, func(event any) {
		if e, ok := event.(*runtime.EventExceptionThrown); ok {
			b.mu.Lock()
			defer b.mu.Unlock()
			b.errors = append(b.errors, fmt.Sprintf("%+v", e.ExceptionDetails))
		}
	}); err != nil {
		t.Fatal(err)
	}
	return b
}

func (b *tab) do(actions ...chromedp.Action[chromedp.Void]) {
	b.t.Helper()
	if err := chromedp.Do(b.ctx, actions...); err != nil {
		b.fail(err)
	}
}

func (b *tab) fail(err error) {
	b.t.Helper()
	shown, _ := chromedp.Run(b.ctx, chromedp.Evaluate[string]("document.body.innerText"))
	b.mu.Lock()
	defer b.mu.Unlock()
	b.t.Fatalf("%v; the page shows:\n%.1500s\nerrors: %v", err, shown, b.errors)
}

// until waits for a JavaScript expression to become true, even across navigations.
func (b *tab) until(what, expression string) {
	b.t.Helper()
	promise := fmt.Sprintf(`new Promise((done) => {
		const began = Date.now(), met = () => { try { return %s; } catch { return false; } };
		const look = () => { if (met()) done(true); else if (Date.now() - began > %d) done(false); else setTimeout(look, 50); };
		look();
	})`, expression, waitTimeout.Milliseconds())
	for range navigationsMax {
		met, err := chromedp.Run(b.ctx, chromedp.Evaluate[bool](promise, chromedp.EvalAwaitPromise))
		switch {
		case err != nil && (strings.Contains(err.Error(), "navigated") || strings.Contains(err.Error(), "context")):
			continue
		case err != nil:
			b.fail(fmt.Errorf("%s: %w", what, err))
		case !met:
			b.fail(fmt.Errorf("%s: timed out", what))
		}
		return
	}
	b.fail(fmt.Errorf("%s: the page keeps navigating", what))
}

// at returns the URL of a page of the cluster.
func (b *tab) at(parts ...string) string {
	address := strings.TrimSuffix(b.base+"/"+url.PathEscape(b.cluster), "/")
	for _, p := range parts {
		address += "/" + url.PathEscape(p)
	}
	return address
}

// visit opens a page of the cluster.
func (b *tab) visit(parts ...string) {
	b.t.Helper()
	b.do(chromedp.Navigate(b.at(parts...)))
	b.until("a heading", "!!document.querySelector('h1')")
}

// see waits until the page shows a text.
func (b *tab) see(text string) {
	b.t.Helper()
	b.until("see "+text, fmt.Sprintf("document.body.innerText.includes(%q)", text))
}

// press clicks the first button, link or row whose text starts with text. If a dialog is open, it
// searches only the dialog.
func (b *tab) press(text string) {
	b.t.Helper()
	b.until("press "+text, fmt.Sprintf(`(() => {
		const within = document.querySelector('dialog[open]') ?? document;
		const found = [...within.querySelectorAll('button, a, tr')].find((e) => e.checkVisibility() && !e.disabled && e.textContent.trim().startsWith(%q));
		if (!found) (%s)([...within.querySelectorAll('button')].find((e) => e.textContent.startsWith(%[1]q)));
		found?.click();
		return !!found;
	})()`, text, unfold))
}

// dialogClosed waits until no dialog is open.
func (b *tab) dialogClosed() {
	b.t.Helper()
	b.until("the dialog to close", `!document.querySelector('dialog')`)
}

// fill enters text into the field with the given label. The field must be visible, because a closed
// dialog stays in the document until the next paint.
func (b *tab) fill(label, text string) {
	b.t.Helper()
	b.until("fill "+label, fmt.Sprintf(`(() => {
		const within = document.querySelector('dialog[open]') ?? document;
		const field = [...within.querySelectorAll('input, textarea, select')].find((e) => e.checkVisibility() && (e.closest('label')?.textContent.startsWith(%q) || [e.ariaLabel, e.dataset.property].includes(%q)));
		if (!field) return (%[4]s)([...within.querySelectorAll('.folded select')]
			.find((e) => e.parentNode.textContent.startsWith(%[1]q)));
		field.value = %[3]q;
		field.dispatchEvent(new Event('input', {bubbles: true}));
		field.dispatchEvent(new Event('change', {bubbles: true}));
		return true;
	})()`, label, label, text, unfold))
}

// setRetention sets a topic's retention to one hour, and checks that the dialog shows the old and
// new values.
func (b *tab) setRetention(topic string) {
	b.t.Helper()
	b.visit("topics", topic, "settings")
	b.fill("Filter properties", "retention.ms")
	b.until("change it", `(document.querySelector('[data-key="set-retention.ms"]').click(), true)`)
	b.fill("Value", "3600000")
	b.see("7 days → 1 hour")
	b.press("Save")
	b.see("overridden")
}

// fillCluster creates topics, records and lagging consumer groups.
func fillCluster(t *testing.T, brokers string) {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(brokers))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	admin := kadm.NewClient(client)
	if _, err := admin.CreateTopics(t.Context(), 3, 1, nil, "orders", "payments", "orders.dead-letters", lengthy, "_schemas", "connect-offsets"); err != nil {
		t.Fatal(err)
	}
	if _, err := admin.CreateTopic(t.Context(), 1, 1, map[string]*string{"retention.ms": new("-1")}, "archive"); err != nil {
		t.Fatal(err)
	}
	records := []*kgo.Record{{Topic: "archive", Value: []byte("old"), Timestamp: time.Date(2025, 7, 1, 10, 30, 0, 0, time.UTC)}}
	for i := range 3000 {
		records = append(records, &kgo.Record{Topic: "orders", Key: fmt.Appendf(nil, "cz-%d", i), Value: fmt.Appendf(nil, `{"id":%d,"total":%d,"note":"paid"}`, i, i%700)})
	}
	records = append(records, &kgo.Record{Topic: "orders", Key: []byte(trap), Value: []byte(trap), Headers: []kgo.RecordHeader{{Key: trap, Value: []byte(trap)}}},
		&kgo.Record{Topic: "orders.dead-letters", Value: []byte("late"), Headers: []kgo.RecordHeader{{Key: "__connect.errors.topic", Value: []byte("payments")}}})
	if err := client.ProduceSync(t.Context(), records...).FirstErr(); err != nil {
		t.Fatal(err)
	}
	offsets := kadm.Offsets{}
	for partition := range int32(3) {
		offsets.AddOffset("orders", partition, 100, -1)
	}
	for _, group := range []string{"billing <b>worker</b>", "readers of " + lengthy} {
		if err := admin.CommitAllOffsets(t.Context(), group, offsets); err != nil {
			t.Fatal(err)
		}
	}
}

// TestConsole visits every page and uses the main actions, through a proxy with a path prefix.
// One topic has transactions and compaction.
func TestConsole(t *testing.T) {
	n := node.Start(t, node.Options{Flags: []string{"--set", "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "--set", "super.users=User:ANONYMOUS", "--set", quickCleaner}})
	fillCluster(t, n.Kafka)
	b := open(t, behindProxy(t, proxyStyle{strips: true}, n.Kafka, "schema.registry.url=", "connect.url=", "moldau.console.sql.url=", "moldau.console.refresh.ms=200"))
	if _, err := chromedp.Call(b.ctx, emulation.SetTimezoneOverride, emulation.SetTimezoneOverrideParams{TimezoneID: "Europe/Prague"}); err != nil {
		t.Fatal(err)
	}
	b.followAddresses()

	b.visit("overview")
	b.see("Unknown: Topic _schemas")
	b.until("the chart's value and time", `((chart) => !!chart.querySelector('canvas') && /^\d.*\/s$/.test(chart.querySelector('.legend b').textContent) &&
		/UTC\+[12]$/.test(chart.querySelector('.plot-time').textContent))(document.querySelector('[data-chart=records]'))`)
	b.screenshot("overview")

	b.visit("topics")
	b.see("orders.dead-letters")
	b.until("no internal topics", `!/_schemas|connect-offsets/.test(document.body.innerText)`)
	b.screenshot("topics")
	b.fill("Filter by name", "connect")
	b.see("0 topics (1 internal hidden)")
	b.press("Create topic")
	b.fill("Name", "made-here")
	b.fill("Partitions", "2")
	b.press("Create")
	b.see("No messages.")
	b.screenshot("empty")

	b.press("Produce message")
	b.fill("Key", "k")
	b.fill("Value", `{"said":"<b>hello</b>","id":1234567890123456789}`)
	b.press("Produce")
	b.see("at offset 0")
	b.press("Close")
	b.openRecord()
	b.see(`"id": 1234567890123456789`) // more digits than a JavaScript number can hold
	b.press("Add partitions")
	b.fill("Total number of partitions", "5")
	b.press("Add")
	b.see("5 partitions")

	b.visit("topics", "orders")
	b.see("100 found")
	b.press("Show up to 500")
	b.see("500 found")
	b.fill("Filter", "value.total = 699 and key startswith cz-")
	b.press("Search")
	b.see("4 found")
	b.fill("Filter", "onerror")
	b.press("Search")
	b.see("1 found")
	b.openRecord()
	b.screenshot("records")
	b.saveSearch()
	b.useTimeZones("archive")
	b.browseTransactions(newLedger(t, n.Kafka, b.base))

	b.setRetention("orders")
	b.visit("topics", "orders", "partitions")
	b.see("In-sync replicas")
	b.screenshot("partitions")
	b.press("Consumer groups 2")
	b.until("as many rows as the tab counts", `document.querySelectorAll('tbody tr').length === 2`)

	b.visit("topics", "orders.dead-letters")
	b.press("Redrive dead letters")
	b.see("1 would be sent to payments")
	b.press("Redrive")
	b.see("1 sent to payments")
	b.press("Close")
	b.openRecord()
	b.press("Redrive message")
	b.see("1 skipped because an earlier redrive has sent the message")

	b.visit("groups")
	b.see("billing <b>worker</b>")
	b.screenshot("groups")
	b.visit("groups", "billing <b>worker</b>")
	b.see("Committed")
	b.screenshot("group")
	b.press("Reset offsets")
	b.see("300 messages will be consumed again.")
	b.fill("Partitions", "2-1")
	b.see("Invalid partitions")
	b.fill("Partitions", "0, 1-1")
	b.see("200 messages will be consumed again.")
	b.screenshot("reset")
	b.press("Reset offsets")
	b.dialogClosed()
	b.press("Delete offsets")
	b.see("no longer consumes")
	b.press("Delete offsets")
	b.see("The group has no committed offsets.")
	b.visit("access")
	b.press("Create quota")
	b.fill("User", "jana")
	b.fill("Producer byte rate", "1000000")
	b.press("Create")
	b.see("producer byte rate 1 MB/s")
	b.screenshot("access")
	b.visit("topics", "orders", "producers")
	b.see("Producer ID")
	b.screenshot("readers")
	b.visit("activity")
	b.see("reset offsets of group billing <b>worker</b>")

	for page, shows := range map[string]string{"nodes": "active controller", "schemas": "Not configured", "connectors": "Not configured"} {
		b.visit(page)
		b.see(shows)
		b.screenshot(page)
	}
	b.manageBrokers()
	b.manageAccess()
	b.visit("groups", "readers of "+lengthy)
	b.press("Delete group")
	b.fill("Type", "readers of "+lengthy)
	b.press("Delete group")
	b.until("the group to go", `document.body.innerText.includes('billing') && !document.body.innerText.includes('readers of')`)
	b.visit("topics", "made-here")
	b.see("1 found")
	b.press("Delete all messages")
	b.fill("Type", "made-here")
	b.press("Delete messages")
	b.see("No messages.")
	b.press("Delete topic")
	b.fill("Type", "made-here")
	b.press("Delete topic")
	b.see("Create topic")

	b.checkNoErrors()
}

// TestClusterGoesDown checks that the pages keep the last known state. It waits for the console's
// requests to time out.
func TestClusterGoesDown(t *testing.T) {
	peer.Heavy(t)
	n := node.Start(t, node.Options{})
	fillCluster(t, n.Kafka)
	b := open(t, node.Service(t, "console", n.Kafka, quickConsole()...))
	b.visit("topics")
	b.see("orders.dead-letters")
	n.Kill()
	b.see("Showing the last known state.")
	b.see("orders.dead-letters")
	b.press("Overview")
	b.until("the health status", `document.querySelector('.health strong').textContent === 'The cluster is unreachable.'`)
	b.screenshot("down")
	b.checkNoErrors()
}

// checkNoErrors fails the test if a script in a record was executed or a page threw an exception.
func (b *tab) checkNoErrors() {
	b.t.Helper()
	if title, err := chromedp.Run(b.ctx, chromedp.Title()); err != nil || strings.Contains(title, "trapped") {
		b.t.Errorf("a script in a record was executed: %q %v", title, err)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.errors) > 0 {
		b.t.Errorf("uncaught exceptions: %s", b.errors)
	}
}

// screenshot saves screenshots for manual review if MOLDAU_SCREENSHOTS names a directory.
func (b *tab) screenshot(name string) {
	dir := os.Getenv("MOLDAU_SCREENSHOTS")
	if dir == "" {
		return
	}
	for _, width := range []int64{360, 1280, 2560} {
		for _, scheme := range []string{"light", "dark"} {
			if _, err := chromedp.Call(b.ctx, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: scheme}}}); err != nil {
				b.t.Fatal(err)
			}
			b.do(chromedp.EmulateViewport(width, 900))
			picture, err := chromedp.Run(b.ctx, chromedp.CaptureScreenshot())
			if err != nil {
				b.t.Fatal(err)
			}
			if err := os.WriteFile(filepath.Join(dir, fmt.Sprintf("%s-%d-%s.png", name, width, scheme)), picture, 0o644); err != nil {
				b.t.Fatal(err)
			}
		}
	}
	b.do(chromedp.EmulateViewport(1280, 900))
}

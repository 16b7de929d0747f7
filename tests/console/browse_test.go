package console

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/cdproto/browser"
	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
)

// clickDuring holds the mouse button on an element while meanwhile runs.
func (b *tab) clickDuring(text string, meanwhile func()) {
	b.t.Helper()
	spot := b.locate(text)
	event := input.DispatchMouseEventParams{Type: "mousePressed", X: spot[0], Y: spot[1], Button: "left", ClickCount: 1}
	b.sendMouse(event)
	meanwhile()
	b.hold()
	event.Type = "mouseReleased"
	b.sendMouse(event)
}

// seeKeys waits until the table of messages starts with some keys.
func (b *tab) seeKeys(keys string) {
	b.t.Helper()
	b.until("the keys "+keys, fmt.Sprintf(
		`[...document.querySelectorAll('.record td.key')]
			.map((e) => e.textContent + ' ').join('').startsWith(%q)`, keys+" "))
}

// exporter returns a function that exports the search as JSON lines, and returns the keys in the file.
func (b *tab) exporter() func() string {
	dir, done := b.t.TempDir(), make(chan string, 1)
	err := chromedp.ListenBrowser(b.ctx, func(event any) {
		e, ok := event.(*browser.EventDownloadProgress)
		if ok && e.State == browser.DownloadProgressStateCompleted {
			done <- e.GUID
		}
	})
	if err == nil {
		_, err = chromedp.CallBrowser(b.ctx, browser.SetDownloadBehavior, browser.SetDownloadBehaviorParams{
			Behavior: browser.SetDownloadBehaviorBehaviorAllowAndName, DownloadPath: dir, EventsEnabled: new(true),
		})
	}
	if err != nil {
		b.t.Fatal(err)
	}
	return func() string {
		b.t.Helper()
		b.click("Save or export")
		b.click("Export as JSON lines")
		var text []byte
		select {
		case name := <-done:
			text, err = os.ReadFile(filepath.Join(dir, name))
		case <-time.After(waitTimeout):
			err = context.DeadlineExceeded
		}
		var keys []string
		for line := range strings.Lines(string(text)) {
			var record struct{ Key string }
			err = json.Unmarshal([]byte(line), &record)
			keys = append(keys, record.Key)
		}
		if err != nil {
			b.fail(err)
		}
		return strings.Join(keys, " ")
	}
}

// numbered writes records whose keys and timestamps count up, to the partitions in turn.
func (l *ledger) numbered(topic string, partitions, from, to int) {
	l.Helper()
	var all []*kgo.Record
	for i := from; i < to; i++ {
		all = append(all, &kgo.Record{
			Topic: topic, Partition: int32(i % partitions), Timestamp: time.UnixMilli(int64(1_790_000_000_000 + i)),
			Key: fmt.Append(nil, i), Value: fmt.Appendf(nil, `{"Order total":%d,"note":"paid"}`, i),
		})
	}
	client := l.client(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	defer client.Close()
	l.must(client.ProduceSync(l.Context(), all...).FirstErr())
}

// TestBrowse checks that the Messages tab and its exports show what the user asked for, or say why not.
func TestBrowse(t *testing.T) {
	n := node.Start(t, node.Options{})
	registry := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		panic(http.ErrAbortHandler)
	}))
	defer registry.Close()
	settings := append(quickConsole(), "schema.registry.url="+registry.URL)
	l := newLedger(t, n.Kafka, node.Service(t, "console", n.Kafka, settings...))
	_, err := l.admin.CreateTopic(t.Context(), 3, 1, map[string]*string{"retention.ms": new("5400000")}, "short")
	l.must(err)
	_, err = l.admin.CreateTopics(t.Context(), 3, 1, map[string]*string{"retention.ms": new("-1")}, "orders", "tail")
	l.must(err)
	l.create("avro", "large")
	l.numbered("orders", 3, 0, 3600)
	l.write(l.plain, "avro", "\x00\x00\x00\x00\x01\x02\x04")
	l.write(l.plain, "large", strings.Repeat("x", 40_000)+"end")
	b := open(t, l.console)
	b.do(chromedp.EmulateViewport(1280, 900))
	export := b.exporter()

	b.visit("topics", "orders")
	b.seeKeys("3599 3598 3597")
	b.until("records first, and plain offsets", `((row) => row.getBoundingClientRect().top < 300 &&
		row.cells[2].textContent === '1199')(document.querySelector('.record tbody tr'))`)
	b.until("an icon for each page",
		`[...document.querySelectorAll('nav a.item')].every((e) => e.querySelector('svg *'))`)
	b.screenshot("browse")
	b.click("Oldest")
	b.seeKeys("0 1 2 3 4")
	b.fill("Filter", `value."Order total" > 3595`)
	got := export()
	if got != "3596 3597 3598 3599" {
		t.Errorf("the export of a typed filter has %.100s", got)
	}
	b.seeKeys(got)
	b.fill("Filter", `value."Order total" > 1,000`)
	b.click("Save or export")
	b.click("Export as CSV")
	b.see(`Nothing was exported: "1,000" at character 23 is not a plain number`)

	b.visit("topics", "avro")
	b.fill("Filter", "value.total > 1")
	b.click("Search")
	b.see("cannot be evaluated for 1 message, so matches may be missing.")
	b.see("The first is in partition 0, offset 0: the Schema Registry does not respond.")
	b.click("Save or export")
	b.click("Export as CSV")
	b.see("Nothing was exported: cannot evaluate the filter")
	b.click("Options")
	b.click("Topic actions")
	b.screenshot("undecided")

	b.visit("topics", "large")
	b.openRecord()
	b.until("a clipboard", `(navigator.clipboard.writeText = async (text) => (window.copied = text), true)`)
	b.click("Copy as JSON")
	b.until("the whole value", `JSON.parse(copied).value.text.endsWith('xend')`)

	b.visit("topics")
	b.see("1 hour 30 min")
	b.checkFormats()
	b.checkSparklines()
	b.checkRefreshIsStill()
	b.checkResultsAreStill()
	b.checkTailIsStill(l, export)
	b.checkNoErrors()
}

func (b *tab) checkFormats() {
	for call, want := range map[string]string{
		"retention('90061001')": "25 hours 1 min 1 s 1 ms", "retention('604800000')": "7 days",
		"duration(1999)": "1.9 s", "duration(215999999)": "2 days 11 hours", "duration(0)": "0 s",
		"rate(0.991)": "0.99", "rate(12.34)": "12", "bytes(999999)": "1 MB", "offset(1234567)": "1234567",
	} {
		script := "import('/format.js').then((format) => format." + call + ")"
		got, err := chromedp.Run(b.ctx, chromedp.Evaluate[string](script, chromedp.EvalAwaitPromise))
		if err != nil || got != want {
			b.t.Errorf("%s: got %q, want %q: %v", call, got, want, err)
		}
	}
}

// checkSparklines checks that a young series starts where its time is on the axis of an older one.
func (b *tab) checkSparklines() {
	path := evaluate[string](b, `import('/charts.js').then(({ sparkline }) => {
		const rows = [0, 50].map((t) => ({ line: [{ t, v: 1 }, { t: 100, v: 1 }] }));
		return sparkline(rows[1].line, 'accent', rows).firstChild.getAttribute('d');
	})`)
	if !strings.HasPrefix(path, "M48.0 ") {
		b.t.Errorf("the line %s does not start in the middle", path)
	}
}

// checkRefreshIsStill refreshes a view during a click, and while the user has opened, scrolled and selected its parts.
func (b *tab) checkRefreshIsStill() {
	b.do(chromedp.Evaluate[chromedp.Void](`(async () => {
		const { h, render, button } = await import('/dom.js'), { poll } = await import('/page.js');
		Object.assign(window, { loads: 0, clicks: 0 });
		const view = ({ n }) => [button('Polled', () => clicks++), h('p', { id: 'name' }, 'orders'), 'load ' + n,
			h('details', null, h('summary', null, n + ' more')),
			h('div', { class: 'table' }, h('div', { style: { width: '5000px' } }, 'wide'))];
		const streamed = h('div');
		window.redraw = () => render(streamed, button('Streamed', () => clicks++));
		window.polled = poll({ signal: new AbortController().signal }, async () => ({ n: ++loads }), view, 0);
		redraw();
		render(document.querySelector('#main'), streamed, polled.box);
	})()`, chromedp.EvalAwaitPromise))
	b.clickDuring("Polled", func() { b.until("a refresh", "(polled.refresh(), true)") })
	b.clickDuring("Streamed", func() { b.until("an update", "(redraw(), true)") })
	b.until("both clicks", "clicks === 2")
	b.see("load 2")
	b.until("use the view", `(document.querySelector('details').open = true,
		document.querySelector('.table').scrollLeft = 70,
		((text) => getSelection().setBaseAndExtent(text, 0, text, 5))(document.querySelector('#name').firstChild),
		polled.refresh(), true)`)
	b.see("load 3")
	b.until("the same state", `document.querySelector('details').open &&
		document.querySelector('.table').scrollLeft === 70 && String(getSelection()) === 'order'`)
}

// checkResultsAreStill adds rows to the result of a push query while the user reads earlier ones.
func (b *tab) checkResultsAreStill() {
	b.do(chromedp.Evaluate[chromedp.Void](`(async () => {
		const { resultTable } = await import('/sql-results.js');
		window.result = resultTable({ columns: ['N'], live: true });
		document.querySelector('#main').className = 'sql-results';
		document.querySelector('#main').replaceChildren(result.box);
		window.place = result.box.querySelector('button').getBoundingClientRect().top;
		for (let i = 0; i < 100; i++) result.add(['row' + i], false);
	})()`, chromedp.EvalAwaitPromise))
	b.see("100 rows")
	b.until("scroll down", `(document.querySelector('.table').scrollTop = 50, result.add(['late'], false), true)`)
	b.see("101 rows; paused while you read")
	b.until("the same rows and buttons", `document.querySelector('td').textContent === 'row99' &&
		place === result.box.querySelector('button').getBoundingClientRect().top`)
	b.until("scroll up", `(document.querySelector('.table').scrollTop = 0, true)`)
	b.see("late")
}

func (b *tab) checkTailIsStill(l *ledger, export func() string) {
	l.numbered("tail", 3, 0, 3)
	b.visit("topics", "tail")
	b.click("Live")
	b.see("Waiting for messages.")
	l.numbered("tail", 3, 3, 7)
	b.seeKeys("6 5 4 3")
	b.clickDuring("Stop", func() {
		l.numbered("tail", 3, 7, 8)
		b.see("5 received")
	})
	b.see("Stopped.")
	l.numbered("tail", 3, 8, 9)
	got := export()
	if got != "3 4 5 6 7" {
		l.Errorf("the export of a tail has %s", got)
	}
	b.click("Resume")
	b.seeKeys("8 7 6 5 4 3")
	b.openRecord()
	b.until("its place", `window.place = document.querySelector('tr.open').getBoundingClientRect().top`)
	l.numbered("tail", 3, 9, 3003)
	b.see("3,000 received, paused while you read.")
	b.until("the same place", `place === document.querySelector('tr.open').getBoundingClientRect().top`)
	b.screenshot("paused")
	b.click("Show new messages")
	b.see("3,000 received, showing the latest 2,000.")
}

// TestTailSurvivesRestarts stops a broker and replaces the console below a live tail.
func TestTailSurvivesRestarts(t *testing.T) {
	peer.Heavy(t)
	cluster := node.StartCluster(t)
	var target atomic.Pointer[url.URL]
	start := func() *node.ServiceProcess {
		console := node.StartService(t, "console", cluster.Seeds(), quickConsole()...)
		address, err := url.Parse(console.URL)
		if err != nil {
			t.Fatal(err)
		}
		target.Store(address)
		return console
	}
	console := start()
	proxy := httptest.NewServer(&httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) { r.SetURL(target.Load()) },
	})
	t.Cleanup(proxy.Close)
	l := newLedger(t, cluster.Seeds(), proxy.URL)
	_, err := l.admin.CreateTopic(t.Context(), 3, 1, map[string]*string{"retention.ms": new("-1")}, "tail")
	l.must(err)
	l.numbered("tail", 3, 0, 3)
	b := open(t, proxy.URL)
	b.visit("topics", "tail")
	b.click("Live")
	b.see("Waiting for messages.")
	l.numbered("tail", 3, 3, 6)
	b.seeKeys("5 4 3")

	leader, err := node.Leader(t.Context(), l.plain, "tail", 1)
	l.must(err)
	cluster.Kill(leader)
	b.see("Cannot read partition 1: ")
	l.numbered("tail", 1, 6, 7)
	b.seeKeys("6 5 4 3")
	b.screenshot("partition-offline")
	l.awaitAPI("/topics/tail/records?from=oldest", `"unread":[{"partitions":[1],"cause":"no leader is available"}]`)
	l.awaitAPI("/topics/tail/export?check=1", "cannot read partition 1: no leader is available")
	l.must(cluster.Restart(leader))
	l.numbered("tail", 3, 7, 8)
	b.seeKeys("7 6 5 4 3")
	b.until("no warning", `!document.body.innerText.includes('Cannot read')`)

	l.must(console.Process.Kill())
	b.see("Reconnecting…")
	l.numbered("tail", 3, 8, 11)
	start()
	b.see("Waiting for messages. 8 received.")
	b.seeKeys("10 9 8 7 6 5 4 3")

	b.do(chromedp.Evaluate[chromedp.Void](
		`window.old = true; setTimeout(() => dispatchEvent(new Event('signed-out'))); void 0`))
	b.until("the reload after the end of a session", "!window.old")
	b.seeKeys("10 9 8 7 6 5 4 3")

	_, err = l.admin.DeleteTopic(t.Context(), "tail")
	l.must(err)
	b.see("does not exist")
	b.checkNoErrors()
}

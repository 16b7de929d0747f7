package console

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
)

// pressSlowly clicks a button only if it is still in the page 100 ms after the mouse has gone down.
func (b *tab) pressSlowly(text string) {
	b.t.Helper()
	b.until("find "+text, fmt.Sprintf(`!!(window.held = [...document.querySelectorAll('.job button')].find(
		(e) => e.checkVisibility() && e.textContent === %q))`, text))
	b.until("hold "+text, `(setTimeout(() => window.held.isConnected && window.held.click(), 100), true)`)
}

// giveFile chooses a CSV file in the first file input, with the values below count.
func (b *tab) giveFile(count int) {
	b.t.Helper()
	b.until("choose the file", fmt.Sprintf(`(() => {
		const files = new DataTransfer(), input = document.querySelector('input[type=file]');
		files.items.add(new File(['value\n' + [...Array(%d).keys()].join('\n')], 'rows.csv'));
		input.files = files.files;
		return input.dispatchEvent(new Event('change', {bubbles: true}));
	})()`, count))
}

func TestJobsPage(t *testing.T) {
	peer.Heavy(t)
	brokers := startSmallNode(t)
	l := newLedger(t, brokers, node.Service(t, "console", brokers, quickConsole()...))
	l.create("orders", "orders.dlq", "rows")
	l.letters("orders.dlq", "orders", numbers(0, 2000))
	b := open(t, l.console)
	b.visit("topics", "orders.dlq")
	b.press("Redrive dead letters")
	b.see("2,000 would be sent to orders")
	b.fill("Rate limit", "10")
	b.press("Redrive")
	b.until("true progress", `((bar) => bar.value > 0 && bar.max === 2000)(document.querySelector('.job progress'))`)
	b.screenshot("job-dialog")
	b.visit("jobs")
	b.see("Running")
	b.pressSlowly("Stop")
	b.see("Stopped")
	b.pressSlowly("Continue")
	b.see("Running")

	const rows = 200_000
	b.visit("topics", "rows")
	b.press("Import messages")
	b.giveFile(rows)
	b.see("200,000 messages will be imported")
	b.press("Import")
	b.until("the first rows", `document.querySelector('.job progress').value > 0`)
	b.pressSlowly("Stop")
	b.see("Stopped")
	b.visit("jobs")
	b.see("Import of rows.csv into rows")
	b.screenshot("jobs")
	b.press("Continue")
	b.giveFile(rows)
	b.see("200,000 of 200,000")
	b.see("Done")
	b.pressSlowly("Dismiss")
	b.until("one job less", `document.querySelectorAll('.job').length === 1`)
	l.expectOnce("rows", kgo.ReadUncommitted(), numbers(0, rows))
	b.checkNoErrors()
}

// A sink's letters have no headers, and it reads two topics.
func TestRedriveSuggestsNoUncertainTopic(t *testing.T) {
	peer.Heavy(t)
	worker := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, `{"s":{"info":{"type":"sink","config":{"topics":"eu,us","errors.deadletterqueue.topic.name":"d"}}}}`)
	}))
	t.Cleanup(worker.Close)
	brokers := startSmallNode(t)
	l := newLedger(t, brokers, node.Service(t, "console", brokers, append(quickConsole(), "connect.url="+worker.URL)...))
	l.create("eu", "us", "d")
	l.write(l.plain, "d", "of us")
	b := open(t, l.console)
	b.visit("topics", "d")
	b.press("Redrive dead letters")
	b.see("can come from several topics")
	b.until("no suggestion", `!document.body.innerText.includes('Use eu') && document.querySelector('dialog .main').disabled`)
}

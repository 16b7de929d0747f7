package console

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/client/job"
	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
)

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
	l.create("orders", "orders.dlq")
	l.command("topic create rows --partitions 1 "+smallSteps, "")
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
	b.click("Stop")
	b.see("Stopped")
	b.click("Continue")
	b.see("Running")
	b.visit("groups")
	b.see("0 groups (1 internal hidden)")
	b.until("show them", `(document.querySelector('#main [type=checkbox]').click(), true)`)
	b.see("orders.dlq.moldau-job.")

	const rows = 200_000
	b.visit("topics", "rows")
	b.press("Import messages")
	b.giveFile(rows)
	b.see("200,000 messages will be imported")
	b.press("Import")
	b.until("the first rows", `document.querySelector('.job progress').value > 0`)
	b.click("Stop")
	b.see("Stopped")
	b.visit("jobs")
	b.see("Import of rows.csv into rows")
	b.screenshot("jobs")
	b.press("Continue")
	b.giveFile(rows)
	b.see("200,000 of 200,000")
	b.see("Done")
	b.click("Dismiss")
	b.until("one job less", `document.querySelectorAll('.job').length === 1`)
	l.expectOnce("rows", kgo.ReadUncommitted(), numbers(0, rows))
	b.checkNoErrors()
}

// A sink's letters have no headers, and it reads two topics.
func TestRedriveSuggestsNoUncertainTopic(t *testing.T) {
	peer.Heavy(t)
	worker := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, `{"s":{"info":{"type":"sink","config":
			{"topics":"eu,us","errors.deadletterqueue.topic.name":"d"}}}}`)
	}))
	t.Cleanup(worker.Close)
	brokers := startSmallNode(t)
	properties := append(quickConsole(), "connect.url="+worker.URL)
	l := newLedger(t, brokers, node.Service(t, "console", brokers, properties...))
	l.create("eu", "us", "d")
	l.write(l.plain, "d", "of us")
	b := open(t, l.console)
	b.visit("topics", "d")
	b.press("Redrive dead letters")
	b.see("can come from several topics")
	b.until("no suggestion", `!document.body.innerText.includes('Use eu')`)
	b.until("nothing to confirm", `document.querySelector('dialog .main').disabled`)
}

func TestJobsStartOnce(t *testing.T) {
	peer.Heavy(t)
	brokers := startSmallNode(t)
	l := newLedger(t, brokers, node.Service(t, "console", brokers, quickConsole()...))
	b := open(t, l.console)
	has := func(path, text string) bool { return strings.Contains(l.get(path), text) }
	hasThree := func(name string) bool { return has("/topics/"+name+"/records", `"found":3,`) }
	createQueue := func(name string, letters int) {
		l.create(name, name+".dlq")
		l.letters(name+".dlq", name, numbers(0, letters))
	}
	showJob := func(name string, letters int, want job.State) {
		createQueue(name, letters)
		l.post("/topics/"+name+".dlq/redrive?job=j", `{"rate":1}`)
		l.awaitJob("/topics/"+name+".dlq/jobs/j", want, 0)
		b.visit("jobs")
		b.see(name)
	}
	b.tryWrites([]writeCase{{
		name: "import", routes: []string{"POST /topics/{topic}/import"}, submit: "Import", applied: hasThree,
		open: func(b *tab, name string) {
			l.create(name)
			b.visit("topics", name)
			b.press("Import messages")
			b.giveFile(3)
			b.see("3 messages will be imported")
		},
		interfere: func(name string) { l.command("topic alter --config cleanup.policy=compact --yes "+name, "") },
		conflict:  "line 2 has no key",
	}, {
		name: "redrive", routes: []string{"POST /topics/{topic}/redrive"}, submit: "Redrive", applied: hasThree,
		open: func(b *tab, name string) {
			createQueue(name, 3)
			b.visit("topics", name+".dlq")
			b.press("Redrive dead letters")
			b.see("3 would be sent")
		},
		interfere: func(name string) { l.command("topic redrive "+name+".dlq", "3 sent") },
	}, {
		name: "dismiss", routes: []string{"DELETE /topics/{topic}/jobs/{job}"}, submit: "Dismiss",
		open:      func(_ *tab, name string) { showJob(name, 1, job.Done) },
		applied:   func(name string) bool { return !has("/jobs", name) },
		interfere: func(name string) { l.command("topic redrive "+name+".dlq", "0 sent") },
	}, {
		name: "stop", routes: []string{"POST /topics/{topic}/jobs/{job}/stop"}, submit: "Stop",
		open:      func(_ *tab, name string) { showJob(name, 1000, job.Running) },
		applied:   func(name string) bool { return has("/topics/"+name+".dlq/jobs/j", `"stopped"`) },
		interfere: func(name string) { l.letters(name+".dlq", name, []string{"late"}) },
	}})
}

package console

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// awaitRecord waits until the console has seen the first record of a topic.
func (o colleague) awaitRecord(topic string) {
	wait.Contains(o.b.t, waitTimeout, `"end":1`, func() string {
		_, body := o.call("GET /topics/NAME", topic)
		return body
	})
}

func TestSinkOffsets(t *testing.T) {
	t.Parallel()
	n := node.Start(t, node.Options{})
	o := newColleague(t, n.Kafka, "connect.url="+node.Service(t, "connect", n.Kafka))
	o.does(createTopic)("payroll")
	create := fmt.Sprintf(`POST /connect/connectors {"name":"NAME","initial_state":"STOPPED",`+
		`"config":{"connector.class":"file-sink","topics":"NAME","file":%q}}`, filepath.Join(t.TempDir(), "out"))
	o.does(createTopic, addRecord, create)("orders")
	o.awaitRecord("orders")
	b := o.b
	enter := func(topic, partition, offset string) {
		b.visit("connectors", "orders")
		b.press("Set offset")
		b.fill("Topic", topic)
		b.fill("Partition", partition)
		b.fill("Next offset", offset)
		b.click("Set offset")
	}
	for _, c := range []struct{ topic, partition, offset, want string }{
		{"orders", "0", "100000", "ends at offset 1"},
		{"payroll", "0", "0", "does not read the topic payroll"},
		{"orders", "1", "0", "has no partition 1"},
	} {
		enter(c.topic, c.partition, c.offset)
		b.see(c.want)
	}
	enter("orders", "0", "1")
	b.dialogClosed()
	b.see("offset 1")
	b.screenshot("sink-offsets")

	byPattern := strings.Replace(create, `"topics":"NAME"`, `"topics.regex":"ord.*"`, 1)
	o.does(byPattern)("pattern")
	for topic, want := range map[string]string{"payroll": "matches ord.*", "ordres": "or create the topic first"} {
		o.opens(o.does(), "connectors/NAME", "Set offset", "Topic", topic, "Partition", "0", "Next", "0")(b, "pattern")
		b.click("Set offset")
		b.see(want)
	}

	// The offsets come from the group's coordinator, which can be down while the worker runs.
	b.visit("connectors")
	evaluate[bool](b, `((real) => {
		const late = new Promise((done) => (window.failOffsets = done));
		const failure = () => Response.json({message: 'no coordinator'}, {status: 500});
		window.fetch = (url, options) => (url.endsWith('/offsets') ? late.then(failure) : real(url, options));
		return true;
	})(fetch)`)
	b.until("open the connector", `(document.querySelector('#main td a').click(), true)`)
	b.see("connector.class")
	evaluate[bool](b, "(failOffsets(), true)")
	b.see("The offsets are unknown")
	b.checkNoErrors()
}

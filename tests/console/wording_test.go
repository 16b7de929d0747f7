package console

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
)

// TestErrorsKeepTheirCause shows a trace whose cause follows a colon on the next line, and explains two more errors.
func TestErrorsKeepTheirCause(t *testing.T) {
	peer.Heavy(t)
	const config = `{"connector.class":"file-sink","topics":"orders"}`
	const status = `{"name":"s","type":"sink","connector":{"state":"RUNNING"},` +
		`"tasks":[{"id":0,"state":"FAILED","trace":"cannot write:\n\tthe disk is full\na\nb\nc"}]}`
	worker := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/connectors":
			fmt.Fprintf(w, `{"s":{"info":{"name":"s","type":"sink","config":%s},"status":%s}}`, config, status)
		case "/connectors/s/status":
			fmt.Fprint(w, status)
		case "/connectors/s/config":
			fmt.Fprint(w, config)
		default:
			http.NotFound(w, r)
		}
	}))
	t.Cleanup(worker.Close)
	o := newColleague(t, node.Start(t, node.Options{}).Kafka, "connect.url="+worker.URL, "moldau.console.sql.url=")
	o.does(`POST /topics {"name":"NAME","settings":{"cleanup.policy":"compact"}}`)("orders")
	b := o.b
	b.visit("flow")
	b.until("select the sink", `(document.querySelector('.vertex.failed').click(), true)`)
	b.see("cannot write: the disk is full")
	b.visit("connectors", "s")
	b.see("cannot write: the disk is full")

	o.opens(o.does(), "topics/NAME", "Delete all messages", "Type", "NAME")(b, "orders")
	b.click("Delete messages")
	b.see("set cleanup.policy to compact,delete first")
	evaluate[bool](b, `(window.fetch = () => Promise.reject(new TypeError('Failed to fetch')), true)`)
	b.click("Cancel")
	b.press("Topics")
	b.see("Cannot reach the console server. Check that it is running.")
	b.checkNoErrors()
}

// checkChartColors checks the charts of a cluster with several brokers and services.
func (b *tab) checkChartColors() {
	b.t.Helper()
	b.visit("overview")
	b.until("a service in two charts", `['cpu', 'memory'].every((id) => (
		document.querySelectorAll('[data-chart=' + id + '] .legend a').length > 3))`)
	charts := evaluate[[][][2]string](b, `[...document.querySelectorAll('[data-chart]')].map((chart) => (
		[...chart.querySelectorAll('.legend a')]
			.map((a) => [a.text, getComputedStyle(a.previousSibling).backgroundColor])))`)
	colors, names := map[string]string{}, map[string]string{}
	for _, lines := range charts {
		for i, line := range lines {
			name, color := line[0], line[1]
			if colors[name] != color && (colors[name] != "" || names[color] != "") {
				b.t.Errorf("%s has the color %s; the earlier lines have %v", name, color, colors)
			}
			colors[name], names[color] = color, name
			if i > 0 && strings.HasPrefix(name, "Broker") && !strings.HasPrefix(lines[i-1][0], "Broker") {
				b.t.Errorf("a service precedes a broker: %v", lines)
			}
		}
	}
}

// checkProfileWords checks the shares of a broker's profile, and the words for some labels and handlers.
func (b *tab) checkProfileWords() {
	b.t.Helper()
	b.visit("profiles")
	b.until("shares in an operator's words", `((text) => text && !/\b(seglog|shard|uplink)\b/.test(text))(
		document.querySelector('.shares').innerText)`)
	got := evaluate[string](b, `import('/profile-words.js').then(({ shareOf, withRequestTypes }) => {
		const { stacks, labelSets } = withRequestTypes({
			functions: ['produce', 'listOffsets'].map((name) => 'moldau/broker/request/api.(*Handler).' + name),
			labelSets: ['seglog', 'shard', 'uplink'].map((room) => ({ room })),
			stacks: [{ l: 0, f: [] }, { l: 1, f: [] }, { l: 2, f: [] }, { l: 1, f: [0] }, { l: 1, f: [1] }],
		});
		return stacks.map((stack) => shareOf(labelSets[stack.l]).name).join();
	})`)
	if got != "Disk,Partitions,Heartbeats,Produce requests,ListOffsets requests" {
		b.t.Errorf("the shares are %s", got)
	}
}

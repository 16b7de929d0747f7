package console

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/node"
)

// TestDialogs checks what all dialogs share, with the one that stays open after it has written.
func TestDialogs(t *testing.T) {
	n := node.Start(t, node.Options{})
	client, err := kgo.NewClient(kgo.SeedBrokers(n.Kafka))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	admin := kadm.NewClient(client)
	b := open(t, node.Service(t, "console", n.Kafka, quickConsole()...))
	compose := func(b *tab, name string) {
		_, err := admin.CreateTopic(t.Context(), 1, 1, nil, name)
		if err != nil {
			b.t.Fatal(err)
		}
		b.visit("topics", name)
		b.press("Produce message")
		b.fill("Value", "once")
		b.see("Topic " + name + " in this cluster")
	}
	b.tryWrites([]writeCase{{
		name: "produce", routes: []string{"POST /topics/{topic}/records"}, open: compose, submit: "Produce",
		applied: func(name string) bool {
			ends, _ := admin.ListEndOffsets(t.Context(), name)
			return ends[name][0].Offset == 1
		},
		interfere: func(name string) {
			retention := []kadm.AlterConfig{{Name: "retention.ms", Value: new("3600000")}}
			_, err := admin.AlterTopicConfigs(t.Context(), retention, name)
			if err != nil {
				b.t.Fatal(err)
			}
		},
	}})

	compose(b, "draft")
	for range 3 {
		b.escape()
	}
	b.see("Discard your input?")
	b.screenshot("discard")
	b.click("Keep editing")
	b.until("the input", `[...document.querySelectorAll('dialog[open] textarea')].some((e) => e.value === 'once')`)
	b.pressBack()
	b.see("Discard your input?")
	b.click("Keep editing")
	b.until("the same page and input", `location.pathname === '/topics/draft' &&
		[...document.querySelectorAll('dialog[open] textarea')].some((e) => e.value === 'once')`)
	b.escape()
	b.click("Discard")
	b.dialogClosed()
	b.click("Produce message")
	b.see("Topic draft in")
	b.escape()
	b.dialogClosed()
}

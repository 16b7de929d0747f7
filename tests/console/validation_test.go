package console

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
)

// TestValidationTab enables schema validation, and finds the client that violates it.
func TestValidationTab(t *testing.T) {
	peer.Heavy(t)
	n := node.Start(t, node.Options{})
	l := newLedger(t, n.Kafka, node.Service(t, "console", n.Kafka, quickConsole()...))
	l.cli("topic create orders -c moldau.schema.validation.mode=count")
	b := open(t, l.console)
	b.visit("topics", "orders", "validation")
	b.see("No schema violations")
	b.see("confluent.value.schema.validation")
	b.until("edit the property", `(document.querySelector('[data-key="set-confluent.value.schema.validation"]').click(), true)`)
	b.fill("Value", "true")
	b.press("Save")
	b.dialogClosed()
	l.write(l.client(kgo.ClientID(trap)), "orders", "plain", "text")
	for _, text := range []string{trap, "0 rejected, 2 accepted", "does not start with a schema ID"} {
		b.see(text)
	}
	b.review("validation")
	b.checkNoErrors()
}

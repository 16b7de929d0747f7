package console

import (
	"testing"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
)

// The settings form accepts units, and asks before a change deletes records.
func TestRetentionForm(t *testing.T) {
	peer.Heavy(t)
	n := node.Start(t, node.Options{})
	fillCluster(t, n.Kafka)
	b := open(t, node.Service(t, "console", n.Kafka, "schema.registry.url=", "connect.url=", "moldau.console.sql.url="))
	b.visit("topics", "archive", "settings")
	b.until("edit the retention", `(document.querySelector('[data-key="set-retention.ms"]').click(), true)`)
	b.fill("Value", "6 months")
	b.press("Save")
	b.see("must be a duration such as 7d")
	b.fill("Value", "7")
	b.see("unlimited → 7 milliseconds")
	b.fill("Value", "7 days")
	b.see("Deletes up to 1 of 1 messages in topic archive")
	b.screenshot("retention")
	b.press("Save")
	b.see("Lost messages cannot be recovered.")
	b.press("Cancel")
	b.dialogClosed()

	b.visit("topics", "archive", "settings")
	b.until("edit the retention", `(document.querySelector('[data-key="set-retention.ms"]').click(), true)`)
	b.fill("Value", "3d")
	b.see("unlimited → 3 days")
	b.press("Save")
	b.fill("Type", "archive")
	b.press("Change and lose data")
	b.dialogClosed()
	b.see("259200000")
	b.screenshot("settings")
	b.checkNoErrors()
}

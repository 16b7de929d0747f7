package console

import (
	"testing"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
)

// TestTableTab follows the table of a topic from its absence through a failure to its rows.
func TestTableTab(t *testing.T) {
	peer.Heavy(t)
	n := node.Start(t, node.Options{Flags: node.SetFlags("group.initial.rebalance.delay.ms=0")})
	worker := node.Service(t, "connect", n.Kafka, "moldau.tables.warehouse="+t.TempDir())
	l := newLedger(t, n.Kafka, node.Service(t, "console", n.Kafka, append(quickConsole(), "connect.url="+worker)...))
	l.cli("topic create orders -c moldau.table.commit.ms=100")
	l.write(l.client(), "orders", "plain", "text")
	b := open(t, l.console)
	b.visit("topics", "orders", "table")
	b.see("The topic has no table.")
	l.cli("topic alter orders -c moldau.table.enable=true -c moldau.table.partition.by=<b>(x")
	b.see(`invalid partition field "<b>(x"`)
	b.see("not created yet")
	l.cli("topic alter orders -c moldau.table.partition.by=none")
	b.until("two rows", `/topics.orders\s+running\s+2\s/.test(document.body.innerText)`)
	b.review("topic-table")
	b.visit("topics", "orders", "flow")
	b.see("moldau-table-orders")
	b.checkNoErrors()
}

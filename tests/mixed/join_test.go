package mixed

import (
	"syscall"
	"testing"

	"github.com/moldau/moldau/internal/testkit/ledger"
	"github.com/moldau/moldau/tests/framework/kafkajvm"
)

// TestJoin adds a broker to a secured Kafka node, and moves all partitions and coordinators to it and away again.
func TestJoin(t *testing.T) {
	c := newCluster(t, layout{Kafka: kafkajvm.LightServer(t), Roles: []string{combined, broker}, Secured: true})
	c.StartKafka(1)
	c.Join(2)
	c.awaitBrokers(1, 2)
	l := c.load(ledger.SmallRecords, ledger.Transactions, ledger.Offsets)
	for _, replicas := range [][]int32{{2, 1}, {1, 2}} {
		c.place(replicas...)
		c.verify(l)
	}
	l.Close()
	c.Stop(syscall.SIGTERM, c.Node(2))
	c.Fails(2, "belongs to a broker in an Apache Kafka cluster", "start", "--http", "", "--set",
		"moldau.mixed.cluster.enable=false")
}

package mixed

import (
	"syscall"
	"testing"

	"github.com/moldau/moldau/internal/testkit/ledger"
	"github.com/moldau/moldau/tests/framework/kafkajvm"
)

// eachVersion runs a test for each supported release of Kafka.
func eachVersion(t *testing.T, test func(*testing.T, kafkajvm.Jars)) {
	t.Run("4.3", func(t *testing.T) { test(t, kafkajvm.Server43(t)) })
	t.Run("4.4", func(t *testing.T) { test(t, kafkajvm.Server(t)) })
}

// toMoldau converts a Kafka broker in place.
func (c *cluster) toMoldau(id int32, signal syscall.Signal) {
	c.t.Helper()
	c.stop(signal, c.node(id))
	c.succeeds(id, "is imported", "import", "--mixed")
	c.startMoldau(id)
}

// toKafka converts a Moldau broker in place.
func (c *cluster) toKafka(id int32) {
	c.t.Helper()
	c.stop(syscall.SIGTERM, c.node(id))
	c.succeeds(id, "is exported", "export-to-kafka")
	c.startKafka(id)
}

// TestReplaceAllNodes follows the manual in a secured cluster under load. It converts
// each broker, takes one back to Kafka
// and converts it again after a crash, and then replaces the controller. No client restarts.
func TestReplaceAllNodes(t *testing.T) {
	eachVersion(t, func(t *testing.T, kafka kafkajvm.Jars) {
		c := newCluster(t, layout{kafka: kafka, roles: []string{controller, broker, broker, broker}, secured: true})
		c.startKafka(1, 2, 3, 4)
		c.awaitBrokers(2, 3, 4)
		l := c.load(ledger.All()...)
		c.succeeds(2, "can be imported", "import", "--mixed", "--check")
		c.fails(2, "stop this broker", "import", "--mixed")
		c.fails(1, "only a node with process.roles=broker", "import", "--mixed", "--check")

		for _, replicas := range [][]int32{{2, 3, 4}, {3, 4, 2}, {4, 2, 3}} {
			c.toMoldau(replicas[0], syscall.SIGTERM)
			c.place(replicas...)
			c.verify(l)
		}
		c.toKafka(2)
		c.place(2, 3, 4)
		c.verify(l)
		c.toMoldau(2, syscall.SIGKILL)
		c.awaitBrokers(2, 3, 4)
		c.place(2, 3, 4)
		c.verify(l)
		c.compareReplicas(l)

		c.fails(1, "Moldau broker 2 is in service", "import", "--check")
		c.stop(syscall.SIGTERM, c.members[1:]...)
		c.stop(syscall.SIGTERM, c.node(1))
		for _, m := range c.members {
			c.succeeds(m.id, "is imported", "import")
			c.startMoldau(m.id)
		}
		c.verify(l)
		c.create("synced", []int32{2, 3, 4}, "moldau.durability=sync")
	})
}

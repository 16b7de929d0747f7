package mixed

import (
	"syscall"
	"testing"

	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/testkit/ledger"
	"github.com/moldau/moldau/tests/framework/kafkajvm"
)

// eachVersion runs a test for each supported release of Kafka.
func eachVersion(t *testing.T, test func(*testing.T, kafkajvm.Jars)) {
	t.Run("4.3", func(t *testing.T) { test(t, kafkajvm.Server43(t)) })
	t.Run("4.4", func(t *testing.T) { test(t, kafkajvm.Server(t)) })
}

// TestReplaceAllNodes follows the manual in a secured cluster under load. It converts each broker, takes one back to
// Kafka and converts it again after a crash, and then replaces the controller. No client restarts.
func TestReplaceAllNodes(t *testing.T) {
	eachVersion(t, func(t *testing.T, kafka kafkajvm.Jars) {
		c := newCluster(t, layout{Kafka: kafka, Roles: []string{controller, broker, broker, broker}, Secured: true})
		c.StartKafka(1, 2, 3, 4)
		c.awaitBrokers(2, 3, 4)
		l := c.load(ledger.All()...)
		c.Succeeds(2, "can be imported", "import", "--mixed", "--check")
		c.Fails(2, "stop this broker", "import", "--mixed")
		c.Fails(1, "only a node with process.roles=broker", "import", "--mixed", "--check")

		for _, replicas := range [][]int32{{2, 3, 4}, {3, 4, 2}, {4, 2, 3}} {
			c.ToMoldau(replicas[0], syscall.SIGTERM)
			c.place(replicas...)
			c.verify(l)
			if replicas[0] == 2 {
				c.Fails(1, "broker 3 is registered as a Kafka broker", "import", "--check")
			}
		}
		c.ToKafka(2)
		c.place(2, 3, 4)
		c.verify(l)
		c.ToMoldau(2, syscall.SIGKILL)
		c.awaitBrokers(2, 3, 4)
		c.place(2, 3, 4)
		c.verify(l)
		c.compareReplicas(l)

		c.SwitchControllers(1)
		c.verify(l)
		client := c.newClient()
		defer client.Close()
		must(admin.NewClient(client, waitTimeout).Finalize(c.context(), admin.FinalizeOptions{}))
		c.expectDurability("sync", "__consumer_offsets")
		c.verify(l)
		c.create("synced", []int32{2, 3, 4}, "moldau.durability=sync")
	})
}

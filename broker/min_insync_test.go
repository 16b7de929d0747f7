package broker_test

import (
	"fmt"
	"testing"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/batch"
)

// A leader uses the same min.insync.replicas as the controller, even if its own properties have
// another value, as during a rolling change.
func TestMinInsyncOfProperties(t *testing.T) {
	c := newCluster(t)
	one := config.Property{Name: "controller.quorum.voters", Value: "1@n1:9093"}
	least := func(n int) config.Property { return config.Property{Name: "min.insync.replicas", Value: fmt.Sprint(n)} }
	c.begin(1, one, unannounced, least(2))
	for id := int32(2); id <= 3; id++ {
		c.begin(id, one, unannounced, least(int(id)-1), config.Property{Name: "process.roles", Value: "broker"},
			config.Property{Name: "listeners", Value: fmt.Sprintf("PLAINTEXT://n%d:9092", id)})
	}
	for _, n := range c.nodes {
		n.awaitReady()
	}
	c.createLedBy("t", []int32{2, 3})
	c.append("t", "a")
	c.stop(3)
	c.await("a smaller ISR", func() bool { return len(c.nodes[2].sees("t").ISR) == 1 })
	cl := c.nodes[2].client()
	defer cl.conn.Close()
	if got := cl.produce("t", 0, -1, records(t, batch.CodecNone, "b")); kafka.ErrorCode(got.ErrorCode) != kafka.ErrNotEnoughReplicas {
		t.Errorf("with one of two replicas that are needed: code %d, offset %d", got.ErrorCode, got.BaseOffset)
	}
	c.stopAll()
}

package broker_test

import (
	"strings"
	"testing"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/disk/memfs"
)

// A new node without an ID does not replace the offline broker that has the default ID. The error
// suggests a free ID, and the node's log directories work with that ID.
func TestDefaultIDInUse(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.begin(100, config.Property{Name: "process.roles", Value: "controller"}, config.Property{Name: "listeners", Value: "CONTROLLER://n100:9093"},
		config.Property{Name: "controller.quorum.voters", Value: "100@n100:9093"}).awaitReady()
	broker := []config.Property{{Name: "process.roles", Value: "broker"}, {Name: "listeners", Value: "PLAINTEXT://n1:9092"}, joins(controllerAddress(100))}
	first := c.begin(unnamed, broker...)
	first.awaitReady()
	first.client().createTopic("t", 1)
	if p := first.client().produce("t", 0, -1, records(t, batch.CodecNone, "x")); p.ErrorCode != 0 {
		t.Fatalf("produce: %d", p.ErrorCode)
	}
	c.stop(unnamed)
	old := c.disks[unnamed]
	c.disks[unnamed] = memfs.New()
	for range 2 { // also after a restart
		if err := <-c.begin(unnamed, broker...).ended; err == nil || !strings.Contains(err.Error(), "start this node with --node-id 2, which is free") {
			t.Fatalf("it ended: %v", err)
		}
	}
	c.disks[2] = c.disks[unnamed]
	c.begin(2, append(broker, config.Property{Name: "listeners", Value: "PLAINTEXT://n2:9092"})...).awaitReady()
	c.disks[unnamed] = old
	back := c.begin(unnamed, broker...)
	back.awaitReady()
	if p := back.client().produce("t", 0, -1, records(t, batch.CodecNone, "y")); p.ErrorCode != 0 || p.BaseOffset != 1 {
		t.Errorf("the first one is back: code %d, offset %d", p.ErrorCode, p.BaseOffset)
	}
	c.stopAll()
}

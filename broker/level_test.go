package broker_test

import (
	"testing"
	"time"

	"github.com/moldau/moldau/broker"
	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/disk/osfs"
)

// The node of version 0.1.0 returns as only a controller, so its broker keeps the old registration.
func TestNodeWaitsForOlderNodes(t *testing.T) {
	properties := append(firstDirectory(t),
		config.Property{Name: "process.roles", Value: "controller"},
		config.Property{Name: "controller.listener.names", Value: "CONTROLLER"},
		config.Property{Name: "listeners", Value: "CONTROLLER://n1:9093"})
	onVirtualClock(t, func(t *testing.T) {
		n := newNode(t, 1, broker.Config{Settings: nodeSettings(t, properties...), FS: osfs.New()})
		n.begin()
		time.Sleep(time.Minute) // virtual time
		select {
		case <-n.broker.Ready():
			t.Error("the node is ready below level 4")
		default:
		}
		if !n.events.has("waiting-for-cluster-level cluster_level=0 required=4 older_nodes=broker 1 remedy=") {
			t.Error("the node does not name the broker that it waits for")
		}
		n.stop()

		absent := config.Property{Name: "moldau.upgrade.absent.nodes", Value: "1"}
		n = startIncarnation(t, osfs.New(), 2, append(properties, absent)...)
		defer n.stop()
		if img := n.broker.Image(); img.Level() != metaimage.LevelOldest || img.Broker(1) == nil {
			t.Errorf("the level is %d, and the registration is %v", img.Level(), img.Broker(1))
		}
	})
}

package broker

import (
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/partition/relay"
)

// startRelay creates the store path of a broker that has a rack. Without a store, its probes fail with the
// remedy.
func (b *Broker) startRelay() {
	set := b.cfg.Settings
	if set.Rack == "" {
		return
	}
	b.relay = relay.New(relay.Config{
		NodeID: set.NodeID, ClusterID: b.identity.ClusterID, Rack: set.Rack, Store: b.tier.Store(),
		Clock: b.cfg.Clock, Incarnation: b.incarnation, Events: b.cfg.Events, Life: b.life,
		LagMax: set.ReplicaLagMax, Lifetime: b.cfg.Tuning.BundleLifetime,
	})
	if b.cfg.Store != nil {
		b.relay.StartSweeps()
	}
}

// useStorePath reports whether a local topic replicates through the store, and if so activates that path.
func (b *Broker) useStorePath(img *metaimage.Image, topic string) bool {
	if b.relay == nil || !relay.Selected(img, topic) {
		return false
	}
	b.relay.Activate()
	return true
}

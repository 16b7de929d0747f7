package broker

import (
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/partition/relay"
	"github.com/moldau/moldau/broker/partition/relay/bundle"
	"github.com/moldau/moldau/internal/protocol/clusterlevel"
)

// startRelay creates the store path of a broker that has a rack. Without a store, its probes fail with the
// remedy.
func (b *Broker) startRelay() {
	set := b.cfg.Settings
	if set.Rack == "" {
		return
	}
	cfg := relay.Config{
		NodeID: set.NodeID, ClusterID: b.identity.ClusterID, Rack: set.Rack, Store: b.tier.Store(),
		Clock: b.cfg.Clock, Incarnation: b.incarnation, Events: b.cfg.Events, Life: b.life,
		LagMax: set.ReplicaLagMax, Lifetime: b.cfg.Tuning.BundleLifetime, MemoryBytes: b.memory.bundles,
		Layout: b.bundleLayout, Brokers: b.registeredBrokers,
	}
	if b.cfg.BundleStore != nil {
		cfg.Store = b.cfg.BundleStore
		cfg.FormerStore = b.cfg.Store
	}
	b.relay = relay.New(cfg)
	if b.cfg.Store != nil {
		b.relay.StartSweeps()
	}
}

func (b *Broker) bundleLayout() bundle.Layout {
	if b.holder.Load().Level() >= clusterlevel.Version06 {
		return bundle.LayoutSections
	}
	return bundle.LayoutWhole
}

func (b *Broker) registeredBrokers() (ids []int32) {
	for id := range b.holder.Load().Brokers() {
		ids = append(ids, id)
	}
	return ids
}

// useStorePath reports whether a local topic replicates through the store, and if so activates that path.
func (b *Broker) useStorePath(img *metaimage.Image, topic string) bool {
	if b.relay == nil || !relay.Selected(img, topic) {
		return false
	}
	b.relay.Activate()
	return true
}

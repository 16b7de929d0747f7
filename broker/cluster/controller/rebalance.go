package controller

import (
	"slices"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/leaderracks"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/internal/simhook/bound"
)

// rebalanceChangesMax is the maximum number of leaderships that one check moves. The rest wait for
// the next check.
const rebalanceChangesMax = 1000

// rebalance periodically moves leadership back to preferred replicas.
func (m *Machine) rebalance(t Times) []metarecord.Record {
	if m.cfg.RebalanceInterval <= 0 || t.Mono < m.nextRebalance {
		return nil
	}
	m.nextRebalance = t.Mono.Add(m.cfg.RebalanceInterval)
	x := m.newBuilder()
	for _, topic := range m.img.Topics() {
		racks := leaderracks.Of(m.img, topic.Name)
		for _, p := range topic.Partitions() {
			if len(x.records) >= bound.Of("controller.rebalance-changes", rebalanceChangesMax, 1, 2) {
				return x.records
			}
			if p.Leader == racks.Preferred(m.img, p.Replicas) {
				continue
			}
			c := x.newChange(topic, p)
			preferred := c.preferred()
			if m.stalledReplica(p, preferred) || x.slow(preferred) {
				continue
			}
			if i, ok := m.sessions.find(preferred); ok && m.sessions.list[i].isCorrupt(kafka.TopicPartition{Topic: topic.ID, Partition: p.ID}, t.Mono) {
				continue
			}
			x.electPreferred(c)
		}
	}
	return x.records
}

// stalledReplica reports whether a replica's directory is not accepting appends.
func (m *Machine) stalledReplica(p *metaimage.Partition, broker int32) bool {
	i, ok := m.sessions.find(broker)
	return ok && slices.Contains(m.sessions.list[i].stalled, p.DirectoryOf(broker))
}

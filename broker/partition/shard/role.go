package shard

import (
	"slices"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/mixed"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/internal/protocol/clusterlevel"
)

func (m *Manager) role(img *metaimage.Image, topic string, p *metaimage.Partition) replica.Role {
	r := replica.Role{
		Leader: p.Leader, LeaderEpoch: p.LeaderEpoch, PartitionEpoch: p.PartitionEpoch,
		ISR: p.ISR, ELR: p.ELR, Replicas: p.Replicas, MinISR: p.MinInsync(m.topic(img, topic).Replica.MinISR),
		Recovering: p.Recovery == metaimage.Recovering, BrokerEpoch: m.cfg.BrokerEpoch(),
		Tiered: m.topic(img, topic).Settings.Tiered, Root: p.Root, Mirror: m.mirrorRole(img, topic, p.ID),
	}
	r.PlannedLeader = p.PlannedLeader
	r.DeletedBelow, r.DeletedEpoch = p.DeletedBelow, p.DeletedEpoch
	r.RecordsDeletions = img.Level() >= clusterlevel.Version06 && mayMissDeletion(img, p)
	r.CopiesCompacted = slices.Contains(p.Adding, m.cfg.NodeID)
	r.BrokerEpochs, r.Addable = make([]int64, len(p.Replicas)), make([]bool, len(p.Replicas))
	for i, id := range p.Replicas {
		r.BrokerEpochs[i] = -1
		if b := img.Broker(id); b != nil {
			r.BrokerEpochs[i], r.Addable[i] = b.BrokerEpoch, b.Available() && b.Online(p.DirectoryOf(id))
			if b.Demoted() && p.CanSpare(id, r.MinISR) {
				r.Addable[i] = false
			}
		}
	}
	for _, d := range p.Doubtful {
		r.Doubted = append(r.Doubted, d.BrokerID)
	}
	if mixed.Active(m.cfg.Mixed, img) {
		adaptToKafka(&r, img, new(m.topic(img, topic)))
	}
	return r
}

// mayMissDeletion reports whether a copy of the partition may be outside the ISR. A stopped broker may still
// have a replica that was removed, and keeps it if the partition is assigned to it again.
func mayMissDeletion(img *metaimage.Image, p *metaimage.Partition) bool {
	for _, b := range img.Brokers() {
		if !b.Available() {
			return true
		}
	}
	return len(p.ISR) < len(p.Replicas)
}

// applyBrokers reapplies the roles of replicas whose partitions are unchanged, after a change of a
// broker or of the cluster level.
func (m *Manager) applyBrokers(img *metaimage.Image, d *metaimage.Delta) {
	if len(d.Brokers) == 0 && !d.Features {
		return
	}
	given := make(map[kafka.TopicPartition]bool, len(d.Partitions))
	for _, id := range d.Partitions {
		given[id] = true
	}
	for _, h := range m.InOrder() {
		p := img.Partition(h.ID)
		if p == nil || given[h.ID] {
			continue
		}
		h.shard.in.Put(&roles{h: h, role: m.role(img, h.Topic, p)})
	}
}

// liftStanding resets a doubtful or damaged standing to intact once the image shows that the
// replica leads or is in the ISR, without a mark (rule S5). That also ends the first copy of a log.
func (m *Manager) liftStanding(h *Handle, p *metaimage.Partition) {
	_, doubted := p.DoubtOf(m.cfg.NodeID)
	doubted = doubted || (m.cfg.Mixed && p.Recovery == metaimage.Recovering) // the replica may be held (rule K3)
	if h.standing == seglog.Intact && !h.copying || doubted || p.Leader != m.cfg.NodeID && !p.InISR(m.cfg.NodeID) {
		return
	}
	h.standing, h.copying = seglog.Intact, false
	m.lifted[h.Dir()] = append(m.lifted[h.Dir()], h.Partition())
}

// recordLifted clears on disk the standings that the image has lifted.
func (m *Manager) recordLifted() {
	for _, dir := range m.cfg.Dirs {
		if parts := m.lifted[dir]; len(parts) > 0 {
			dir.LiftStandings(parts)
		}
	}
	clear(m.lifted)
}

package replica

import (
	"slices"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/internal/simhook/probe"
)

// Inspect describes the replica to a simulator.
func (r *Replica) Inspect() probe.State {
	next := r.log.Next()
	var rewind *probe.Rewind
	if m := r.role.Mirror; m != nil && m.Rewind != nil {
		rewind = &probe.Rewind{Offset: m.Rewind.Offset, Epoch: m.Rewind.Epoch}
	}
	return probe.State{
		Marks: probe.Marks{
			Leader: r.role.Leader, LeaderEpoch: r.role.LeaderEpoch, PartitionEpoch: r.role.PartitionEpoch,
			Leading: r.leading(), Recovering: r.role.Recovering, Truncating: r.truncating(), Offline: r.offline(), ReadOnly: r.readOnly(),
			Start: r.log.LogStart(), LastStable: r.lastStable(), HighWatermark: r.hw, Durable: r.committable(), Written: r.leo,
			Next: next, LastEpoch: r.log.EpochBefore(next),
		},
		ISR: r.role.ISR, Replicas: r.role.Replicas, BrokerEpochs: r.role.BrokerEpochs, BrokerEpoch: r.role.BrokerEpoch,
		Addable: r.role.Addable, ProducersMax: r.log.Producers().Max(), ProducerExpirationMs: r.cfg.Log.ProducerExpirationMs,
		Synced: r.cfg.Durability != kafka.DurabilityOS, Tiered: r.tiered(), Mirrored: r.role.Mirror != nil, Rewind: rewind,
	}
}

// InspectFollowers describes the followers to a simulator. It returns false unless the replica leads
// and has durable records above its high watermark.
func (r *Replica) InspectFollowers(now Times) (list []probe.Follower, ok bool) {
	if !r.leading() || r.hw >= r.committable() {
		return nil, false
	}
	for i := range r.followers {
		f := &r.followers[i]
		list = append(list, probe.Follower{
			Node: f.broker, Durable: f.durable, Doubted: slices.Contains(r.role.Doubted, f.broker),
			Joining: slices.Contains(r.isr.adding, f.broker) || r.aboutToJoin(now, f),
		})
	}
	return list, true
}

// InspectProducers describes producer state to a simulator.
func InspectProducers(entries []seglog.ProducerEntry) (list []probe.Producer) {
	for _, e := range entries {
		p := probe.Producer{ID: e.ProducerID, Epoch: e.Epoch, CoordinatorEpoch: e.CoordinatorEpoch, OpenSince: e.FirstTxnOffset}
		for _, b := range e.Earlier {
			p.Batches = append(p.Batches, probe.Batch{First: b.LastOffset - int64(b.OffsetDelta), Last: b.LastOffset, LastSequence: b.LastSequence})
		}
		if e.LastOffset >= 0 {
			p.Batches = append(p.Batches, probe.Batch{First: e.LastOffset - int64(e.OffsetDelta), Last: e.LastOffset, LastSequence: e.LastSequence})
		}
		list = append(list, p)
	}
	return list
}

// InspectEpochs describes leader epochs to a simulator.
func InspectEpochs(entries []seglog.EpochStart) (list []probe.Epoch) {
	for _, e := range entries {
		list = append(list, probe.Epoch{Epoch: e.Epoch, Start: e.Offset})
	}
	return list
}

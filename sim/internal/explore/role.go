package explore

import (
	"slices"

	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/internal/simhook/guard"
)

// role returns the role of the broker that is registered with the given epoch.
func (c *control) role(epoch int64) replica.Role {
	p := c.part
	r := replica.Role{
		Leader: p.Leader, LeaderEpoch: p.LeaderEpoch, PartitionEpoch: p.PartitionEpoch, ISR: p.ISR, ELR: p.ELR, Replicas: p.Replicas,
		Recovering: p.Recovery == metaimage.Recovering, BrokerEpoch: epoch, MinISR: c.minISR(),
	}
	for _, id := range p.Replicas {
		b := c.img.Broker(id)
		spared := b.Demoted() && p.CanSpare(id, r.MinISR)
		r.BrokerEpochs, r.Addable = append(r.BrokerEpochs, b.BrokerEpoch), append(r.Addable, b.Available() && !spared)
	}
	for _, d := range p.Doubtful {
		r.Doubted = append(r.Doubted, d.BrokerID)
	}
	return r
}

// relevantRole returns the part of a role that a broker's replica uses. A follower needs only the
// leader, and whether it is itself in the ISR, in the ELR or marked. Anything else would
// distinguish states that have the same future. A test compares this with replicas that receive the
// full role. A broker without a replica receives an empty role.
func (w *World) relevantRole(r replica.Role, id int32) replica.Role {
	if !slices.Contains(r.Replicas, id) {
		return replica.Role{Leader: metaimage.NoLeader, LeaderEpoch: replica.NoEpoch, PartitionEpoch: -1}
	}
	if w.Verbose || w.Out.Out(guard.C2Bump) {
		return r
	}
	if r.Leader == id {
		r.ELR = nil
		for i, b := range r.Replicas {
			r.Addable[i] = r.Addable[i] || slices.Contains(r.ISR, b)
		}
		return r
	}
	own := func(ids []int32) []int32 {
		if slices.Contains(ids, id) {
			return []int32{id}
		}
		return nil
	}
	epoch := r.BrokerEpochs[slices.Index(r.Replicas, id)]
	return replica.Role{
		Leader: r.Leader, LeaderEpoch: r.LeaderEpoch, PartitionEpoch: r.LeaderEpoch * epochSpan, Recovering: r.Recovering,
		ISR: own(r.ISR), ELR: own(r.ELR), Doubted: own(r.Doubted),
		Replicas: []int32{id}, BrokerEpoch: r.BrokerEpoch, BrokerEpochs: []int64{epoch},
	}
}

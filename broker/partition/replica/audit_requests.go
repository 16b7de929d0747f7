package replica

import (
	"slices"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/internal/base/invariant"
)

// This file checks the effects of requests and role changes on a leader.

// auditAppend checks that a batch with acks=all is appended only if the ISR has its minimum size. next is the
// log end offset before the request.
func (r *Replica) auditAppend(acks int8, next int64) {
	invariant.Expect(r.log.Next() == next || r.role.Mirror != nil || r.leading() && (acks != AcksAll || len(r.role.ISR) >= r.role.MinISR), "replica: an append ignores the role or min.insync.replicas")
}

// auditDeletion checks that DeleteRecords has moved the log start offset from start only as KIP-107 allows.
func (r *Replica) auditDeletion(offset, start int64) {
	now := r.log.LogStart()
	invariant.Expect(now == start || r.leading() && (r.cfg.Log.Delete || !r.cfg.Log.Compact) && now > start && (now == offset || offset == -1 && now == r.hw),
		"replica: a deletion has a wrong effect")
}

// auditFollowerFetch checks the order of the validations of a follower's fetch: the leader epoch, the
// assignment, the log start offset, and then divergence.
func (r *Replica) auditFollowerFetch(p Position, f Fetch, a *FetchAnswer) {
	var ok bool
	switch code := r.roleError(p.LeaderEpoch, true); {
	case code != kafka.ErrNone:
		ok = a.Code == code
	case !slices.Contains(r.role.Replicas, p.Broker):
		ok = a.Code != kafka.ErrNone
	case slices.Contains(r.recopying, p.Broker):
		ok = a.Diverging == EpochEnd{Epoch: f.LastFetchedEpoch}
	case f.Offset < r.log.LogStart():
		ok = a.Code == kafka.ErrOffsetOutOfRange
	case a.Code != kafka.ErrNone, a.Diverging.Epoch >= 0:
		ok = a.Available == 0
	default:
		ok = f.Offset <= r.log.Next() && (a.Available > 0) == (f.Offset < r.leo) && a.HighWatermark == r.hw && a.LogStart == r.log.LogStart()
	}
	invariant.Expect(ok, "replica: a follower's fetch has a wrong result")
}

// auditRoleChange checks what a leader keeps when its role changes. A new leader epoch voids the followers'
// positions, and only a new partition epoch voids a proposal. A new ISR member gets the full lag time.
func (r *Replica) auditRoleChange(was Role, followers []follower, isr isrChange, now Times) {
	if !r.leading() {
		return
	}
	newEpoch := r.role.LeaderEpoch != was.LeaderEpoch
	invariant.Expect(!newEpoch || r.epochStart == r.log.Next(), "replica: a leader epoch does not start at the log end offset")
	if newEpoch || r.role.PartitionEpoch != was.PartitionEpoch {
		invariant.Expect(r.isr.attempt > isr.attempt || r.isr.attempt == isr.attempt && !r.isr.inFlight && len(r.isr.adding) == 0, "replica: a proposal outlives its partition epoch")
	} else {
		invariant.Expect(len(r.isr.adding) >= len(isr.adding) && (r.isr.inFlight || !isr.inFlight), "replica: a pending proposal is forgotten")
	}
	for _, f := range r.followers {
		i := slices.IndexFunc(followers, func(old follower) bool { return old.broker == f.broker && old.epoch == f.epoch })
		switch {
		case newEpoch || i < 0:
			invariant.Expect(f.durable == -1 && f.leo == -1 && (f.caughtUp == now.Mono) == f.member, "replica: a follower's state outlives its epoch")
		case f.member && !followers[i].member:
			invariant.Expect(f.caughtUp == now.Mono, "replica: a new ISR member is already lagging")
		default:
			invariant.Expect(f.durable == followers[i].durable && f.caughtUp == followers[i].caughtUp, "replica: a change of the metadata resets a follower's state")
		}
	}
}

// auditGrowth checks that the lag of a follower that had the whole log, up to leo, starts with the next write.
func (r *Replica) auditGrowth(leo int64, now Times) {
	for _, f := range r.followers {
		invariant.Expect(!r.leading() || r.leo <= leo || f.durable < leo || f.caughtUp == now.Mono, "replica: the idle time of a log counts as a follower's lag")
	}
}

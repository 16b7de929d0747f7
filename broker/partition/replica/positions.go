package replica

import (
	"math"
	"slices"
	"time"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/invariant"
	"github.com/moldau/moldau/internal/simhook/guard"
)

// This file applies rule L4: what a leader may believe about the logs of its followers.

// follower is the leader's state for one follower. All of it comes from positions that the follower
// sent in this leader epoch and under its current broker epoch (rule L4).
type follower struct {
	broker   int32
	epoch    int64 // broker epoch in the image; -1 while the broker is not registered
	leo      int64 // the latest LEO; -1 if unknown, as are the next two fields
	durable  int64 // the greatest D
	logStart int64 // the greatest durable log start offset
	// caughtUp is the last time at which D reached a former LEO of the leader. target was the
	// leader's LEO at targetAt, and D has not reached it yet.
	caughtUp clock.Mono
	target   int64
	targetAt clock.Mono
	heardAt  clock.Mono // when its last position arrived; valid if durable is known
	member   bool       // in the committed ISR
	complete bool       // it has been in the committed ISR or in the ELR
}

// renewFollowers updates the followers to match the image. A replica that joins the ISR gets a fresh lag
// timer, because a timer that ran while it was offline would remove it again immediately.
func (r *Replica) renewFollowers(now Times) {
	followers := make([]follower, 0, max(len(r.role.Replicas)-1, 0))
	for _, b := range r.role.Replicas {
		if b == r.cfg.NodeID {
			continue
		}
		f := r.renewFollower(now, b)
		member := r.inISR(b)
		if member && !f.member {
			f.catchUp(now)
		}
		f.member = member
		if member || slices.Contains(r.role.ELR, b) {
			f.complete = true
			r.endRecopy(b) // it may have joined under another leader, in images that this broker has skipped
		}
		followers = append(followers, f)
	}
	r.followers = followers
}

// renewFollower returns the state of a follower under the image's broker epoch. A new incarnation starts
// with no known position, and with half the allowed lag: it does not lag yet, but is not about to join.
func (r *Replica) renewFollower(now Times, broker int32) follower {
	epoch := r.role.epochOf(broker)
	fresh := follower{
		broker: broker, epoch: epoch, leo: -1, durable: -1, logStart: -1,
		caughtUp: now.Mono.Add(-r.cfg.LagMax / 2), target: math.MaxInt64,
	}
	known := r.follower(broker)
	if known == nil {
		return fresh
	}
	// A broker that has restarted may have lost its disk, so its old position proves nothing.
	if r.enforces(guard.L4Forget) && known.epoch != epoch {
		return fresh
	}
	kept := *known
	kept.epoch = epoch
	return kept
}

func (r *Replica) follower(broker int32) *follower {
	for i := range r.followers {
		if r.followers[i].broker == broker {
			return &r.followers[i]
		}
	}
	return nil
}

// has reports whether a follower has proved that its log contains offset. ISR membership does not
// prove this, because a former leader may have deleted more records than this leader.
func (r *Replica) has(broker int32, offset int64) bool {
	f := r.follower(broker)
	return f != nil && f.logStart <= offset && offset <= f.leo
}

// DurableReport records a position that a follower reports between fetches.
func (r *Replica) DurableReport(now Times, p Position, ready *Ready) {
	if invariant.Enabled {
		defer r.auditStep(r.view(ready), 0, ready)
	}
	if r.leading() && r.follower(p.Broker) != nil {
		r.recordReport(now, p, ready)
	}
}

// recordReport records the D of a position.
func (r *Replica) recordReport(now Times, p Position, ready *Ready) {
	// A follower reports its D before it has learned that its log diverges. Its synced records may
	// then not be the leader's.
	if r.enforces(guard.L4Report) && !r.onLog(p.Durable, p.DurableEpoch) {
		return
	}
	if slices.Contains(r.recopying, p.Broker) {
		return // it must not join the ISR with this log
	}
	p.LEO = -1 // it was not validated
	if f := r.follower(p.Broker); f.member {
		p.LEO = max(f.leo, p.Durable) // a member with a stream sends no requests
	}
	r.recordPosition(now, &p, ready)
}

// recordRequest records the position in a follower's fetch.
func (r *Replica) recordRequest(now Times, p Position, ready *Ready) {
	if r.enforces(guard.L4Position) {
		// A follower with a diverging log has other records than the leader at the same offsets.
		if !r.onLog(p.LEO, p.LastEpoch) {
			return
		}
		// D may come from a DurableReport about records that the follower has since truncated.
		if !r.onLog(p.Durable, p.DurableEpoch) {
			p.Durable = -1
		}
	}
	p.Durable = min(p.Durable, p.LEO)
	r.recordPosition(now, &p, ready)
}

// onLog reports whether a log that ends at offset, and whose last batch has the given epoch, is a
// prefix of this log. A log without batches is a prefix.
func (r *Replica) onLog(offset int64, epoch int32) bool {
	switch start := r.log.LogStart(); {
	case offset < start || offset > r.leo:
		return false
	case epoch == NoEpoch:
		return true
	case offset == start && r.log.KnowsEpoch(epoch):
		return true // an epoch may begin there
	}
	return r.log.EpochBefore(offset) == epoch
}

// recordPosition records a follower position that is on this log, unless it is from another epoch.
func (r *Replica) recordPosition(now Times, p *Position, ready *Ready) {
	f := r.follower(p.Broker)
	if invariant.Enabled {
		defer r.auditPosition(*f, *p, now)
	}
	// Since an earlier leader epoch, the follower may have truncated its log for another leader.
	if r.enforces(guard.L4LeaderEpoch) && p.LeaderEpoch != r.role.LeaderEpoch {
		return
	}
	// A delayed message of an earlier incarnation describes a disk that may be lost.
	if r.enforces(guard.L4BrokerEpoch) && (p.BrokerEpoch != f.epoch || f.epoch < 0) {
		return
	}
	if p.LEO >= 0 {
		f.leo = p.LEO
	}
	f.durable = max(f.durable, r.storedBy(p))
	f.logStart = max(f.logStart, p.LogStart)
	f.heardAt = now.Mono
	f.measureLag(now, r.leo)
	r.advance(now, ready)
	r.propose(now, ready)
}

// storedBy returns the offset below which a position proves that the follower has stored the records.
func (r *Replica) storedBy(p *Position) int64 {
	// A power loss removes what the follower has written and not synced.
	if r.enforces(guard.L4Durable) {
		return p.Durable
	}
	return max(p.Durable, p.LEO)
}

// measureLag updates the lag timer after a position has arrived. leo is the leader's LEO. Under a steady
// load a follower is never level with the leader, so it is enough to reach an earlier LEO.
func (f *follower) measureLag(now Times, leo int64) {
	if f.durable >= leo {
		f.catchUp(now)
		return
	}
	if f.durable >= f.target {
		f.caughtUp = max(f.caughtUp, f.targetAt)
		f.target = math.MaxInt64
	}
	if f.target == math.MaxInt64 {
		f.target = leo
		f.targetAt = now.Mono
	}
}

// catchUp restarts the lag timer.
func (f *follower) catchUp(now Times) {
	f.caughtUp = now.Mono
	f.target = math.MaxInt64
}

// markCaughtUp is called before LEO advances. It records that each follower that has the whole log
// was caught up until now.
func (r *Replica) markCaughtUp(now Times) {
	for i := range r.followers {
		if f := &r.followers[i]; f.durable >= r.leo {
			f.caughtUp = now.Mono
		}
	}
}

// lags reports whether a follower's D has failed to reach a former LEO of the leader within the
// allowed lag. Appends wait for the follower until the image shows its removal. LagMax includes the
// time that this takes.
func (r *Replica) lags(now Times, f *follower) bool {
	return f.durable < r.leo && now.Mono.Sub(f.caughtUp) > r.cfg.LagMax-r.cfg.LagMax/removalShare+r.furtherLag(f)
}

// furtherLag returns the time by which a follower may exceed LagMax.
func (r *Replica) furtherLag(f *follower) time.Duration {
	if len(r.role.ISR) == r.role.MinISR && r.inISR(f.broker) {
		return r.cfg.NeededLag
	}
	return 0
}

// Followers returns the leader's state of each follower, in the order of Replicas. It returns nil
// if the replica is not the leader.
func (r *Replica) Followers() []FollowerState {
	if !r.leading() {
		return nil
	}
	list := make([]FollowerState, len(r.followers))
	for i, f := range r.followers {
		list[i] = FollowerState{Broker: f.broker, LEO: f.leo, Durable: f.durable, LogStart: f.logStart, InISR: r.inISR(f.broker)}
	}
	return list
}

// catchUpSince returns Status.CatchUpSince.
func (r *Replica) catchUpSince() clock.Mono {
	since := clock.Mono(math.MaxInt64)
	for i := range r.followers {
		if f := &r.followers[i]; r.leading() && !f.member && f.durable < r.leo {
			since = min(since, f.caughtUp)
		}
	}
	return since
}

// awaited returns Status.Awaited and Status.AwaitedSince.
func (r *Replica) awaited() (broker int32, since clock.Mono) {
	broker = -1
	for i := range r.followers {
		f := &r.followers[i]
		delaysCommit := r.leading() && f.member && f.durable < r.leo
		if delaysCommit && (broker < 0 || f.caughtUp < since) {
			broker = f.broker
			since = f.caughtUp
		}
	}
	return broker, since
}

// catchUpBytes returns Status.CatchUpBytes.
func (r *Replica) catchUpBytes() (bytes int64) {
	for i := range r.followers {
		f := &r.followers[i]
		if from := max(f.leo, r.log.LogStart()); r.leading() && !f.member && from < r.leo {
			bytes += r.log.BytesBetween(from, r.leo)
		}
	}
	return bytes
}

package replica

import (
	"math"
	"slices"
	"time"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/simhook/mark"
)

// This file applies rule L8: a planned change of the leader loses no record.

const (
	// DrainMax is how long a leader stops writes while its successor catches up.
	DrainMax = 2 * time.Second
	// nearlyCaughtUp is the lag below which a planned leader is expected to catch up within DrainMax.
	nearlyCaughtUp = DrainMax / 2
	// drainBackoffMax limits the pause between two attempts, which starts at DrainMax and doubles.
	drainBackoffMax = time.Minute
)

// handOver is a leader's state for a planned change. It lasts for one leader epoch.
type handOver struct {
	// exposed is the end of the last batch that a change of the leader could lose, or make its producer repeat.
	exposed int64
	// exposedAll is like exposed for acks=all. Such a batch is repeated unless the change follows its commit.
	exposedAll int64
	// acknowledged is the end of the last batch that was acknowledged.
	acknowledged int64
	// successorsEnd is the lowest D of the replicas that can take over. It is valid while handsOver holds.
	successorsEnd int64
	attempt       drainAttempt
}

// drainAttempt is the state of the attempts to hand over.
type drainAttempt struct {
	draining bool
	// until is the end of the drain, or otherwise of the backoff.
	until   clock.Mono
	backoff time.Duration
}

// Exposed reports whether a change of the leader could lose the batch, or make its producer repeat it.
// The caller keeps such batches back while the replica is Draining, except for those with acks=0, whose
// producers would not retry them. An idempotent producer with acks=all needs no pause.
func (p *Produce) Exposed() bool {
	if p.Coordinator || p.Mirror != nil || p.Batch.Transactional {
		return false
	}
	return p.Batch.ProducerID < 0 || p.Acks != AcksAll
}

// Draining reports whether the leader has stopped writes for a planned change.
func (r *Replica) Draining() bool { return r.leading() && r.handOver.attempt.draining }

// Drained reports whether each replica that can take over has all exposed batches, and those are acknowledged.
func (r *Replica) Drained() bool {
	if !r.handsOver() || len(r.followers) == 0 {
		return true
	}
	if min(r.handOver.exposedAll, r.log.Next()) > r.hw && !r.belowMinISR() {
		return false
	}
	return r.exposedEnd() <= max(r.hw, min(r.committable(), r.handOver.successorsEnd))
}

// CompleteMembers returns the followers in the ISR that have all acknowledged records. During a shutdown, they
// keep that property. If some also have the batches that wait for a commit, the others are too slow to lead.
func (r *Replica) CompleteMembers() []int32 {
	caughtUp := r.membersAt(max(r.exposedEnd(), r.handOver.acknowledged))
	if len(caughtUp) > 0 {
		return caughtUp
	}
	return r.membersAt(r.handOver.acknowledged)
}

// membersAt returns the followers in the ISR whose D has reached end.
func (r *Replica) membersAt(end int64) (brokers []int32) {
	for i := range r.followers {
		if f := &r.followers[i]; f.member && f.durable >= end {
			brokers = append(brokers, f.broker)
		}
	}
	return brokers
}

// Leave prepares the replica for the controlled shutdown of its broker. Further calls have no effect.
func (r *Replica) Leave(now Times, ready *Ready) {
	if r.shuttingDown {
		return
	}
	r.shuttingDown = true
	if r.leading() {
		hasSuccessor := len(r.role.ISR)+len(r.role.ELR) > 1
		r.handOver.attempt = drainAttempt{draining: hasSuccessor, until: now.Mono.Add(DrainMax)}
		r.advance(now, ready)
	}
}

// noteExposed records the end of an exposed batch. A drain ignores acks=0, because it might otherwise never end.
func (r *Replica) noteExposed(acks int8, end int64) {
	if acks != AcksNone || !r.Draining() {
		r.handOver.exposed = end
	}
	if acks == AcksAll {
		r.handOver.exposedAll = end
	}
}

// handsOver reports whether this replica leads, and a change of the leader is planned.
func (r *Replica) handsOver() bool {
	return (r.shuttingDown || len(r.role.PlannedLeader) > 0) && r.leading()
}

// mayBeReplaced reports whether the controller can complete the planned change at any time. Even acks=1
// then waits for the successors, so that writes can resume while no controller responds.
func (r *Replica) mayBeReplaced() bool { return r.shuttingDown || r.isr.handOverOffered }

// exposedEnd is like handOver.exposed, but excludes batches that a full disk has rolled back.
func (r *Replica) exposedEnd() int64 { return min(r.handOver.exposed, r.log.Next()) }

// stepHandOver starts and ends the drain, and tells the controller when the planned leader has caught up.
func (r *Replica) stepHandOver(now Times, ready *Ready) {
	a := &r.handOver.attempt
	if !r.handsOver() {
		*a = drainAttempt{}
		return
	}
	r.handOver.successorsEnd = r.successorsEnd(now)
	if r.shuttingDown {
		a.draining = a.draining && now.Mono < a.until
		return
	}
	switch {
	case now.Mono < a.until:
	case a.draining:
		mark.Hit("replica.handover-postponed")
		backoff := min(max(2*a.backoff, DrainMax), drainBackoffMax)
		*a = drainAttempt{until: now.Mono.Add(backoff), backoff: backoff}
		ready.Events = append(ready.Events, HandOverPostponed{r.source(), r.role.PlannedLeader[0], backoff})
	case r.plannedLeaderIsClose(now):
		*a = drainAttempt{draining: true, until: now.Mono.Add(DrainMax), backoff: a.backoff}
	}
	if a.draining && now.Mono >= r.isr.offerAt && r.Drained() {
		r.isr.handOverOffered = true
		r.isr.offerAt = now.Mono.Add(ProposalRetry)
		ready.Proposals = append(ready.Proposals, Proposal{
			Kind: ProposeHandOver, ID: r.cfg.ID, LeaderEpoch: r.role.LeaderEpoch, PartitionEpoch: r.role.PartitionEpoch,
		})
	}
}

// successorsEnd returns the lowest D of the replicas that can take over. In a shutdown, the controller
// chooses any member of the ISR or the ELR, and may wait for a follower to join the ISR.
func (r *Replica) successorsEnd(now Times) int64 {
	end := int64(math.MaxInt64)
	for i := range r.followers {
		f := &r.followers[i]
		electable := r.inMaximalISR(f.broker) || r.aboutToJoin(now, f) || slices.Contains(r.role.ELR, f.broker)
		if (r.shuttingDown && electable) || slices.Contains(r.role.PlannedLeader, f.broker) {
			end = min(end, f.durable)
		}
	}
	return end
}

// plannedLeaderIsClose reports whether a drain is likely to succeed.
func (r *Replica) plannedLeaderIsClose(now Times) bool {
	f := r.follower(r.role.PlannedLeader[0])
	return f != nil && (r.Drained() || now.Mono.Sub(f.caughtUp) <= nearlyCaughtUp)
}

// lacksAcknowledged reports whether a follower must not join the ISR, because the shutdown could elect it
// without records that were acknowledged with acks=1.
func (r *Replica) lacksAcknowledged(f *follower) bool {
	return r.shuttingDown && f.durable < r.handOver.acknowledged
}

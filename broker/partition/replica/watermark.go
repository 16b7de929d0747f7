package replica

import (
	"math"
	"slices"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/internal/base/invariant"
	"github.com/moldau/moldau/internal/simhook/guard"
)

// This file applies the rules L3 and F5: a record is committed when every replica that a clean
// election can choose has stored it.

// committable returns D, which is one past the last offset that this replica may report as stored.
func (r *Replica) committable() int64 {
	// With durability sync, a power loss on all nodes must not lose an acknowledged record (P1, P5).
	if r.cfg.Durability != kafka.DurabilityOS && r.enforces(guard.P5Disk) {
		return r.durable
	}
	if r.flushes.points.Len() > 0 {
		return min(r.leo, r.flushes.points.Front().from)
	}
	return r.leo
}

// advance moves the high watermark and acknowledges the requests that waited for it. It never lowers
// the high watermark: only a truncation does.
func (r *Replica) advance(now Times, ready *Ready) {
	end := r.committedEnd(now)
	if end > r.hw {
		r.hw = end
		r.log.Producers().HighWatermark(end)
		ready.Advanced = true
	}
	if r.hw > r.leo { // not a Check, whose arguments would be allocated
		invariant.Unreachable("%s: high watermark %d above LEO %d", r.cfg.ID, r.hw, r.leo)
	}
	r.stepHandOver(now, ready)
	r.release(ready)
}

// committedEnd returns the offset below which the replica knows its records to be committed, or -1.
func (r *Replica) committedEnd(now Times) int64 {
	if r.leading() {
		return r.isrEnd(now)
	}
	// A follower outside the ISR may not have all committed records yet.
	return min(r.leaderHW, r.leo)
}

// isrEnd returns the lowest D of the leader, of the maximal ISR and of the followers that are about to
// join. It returns -1 if the high watermark must stand still.
func (r *Replica) isrEnd(now Times) int64 {
	// A replica that leaves an ISR below its minimum stays eligible to lead (KIP-966), so it must not
	// miss a commit.
	if r.enforces(guard.L3MinISR) && r.belowMinISR() {
		return -1
	}
	if !r.knowsISR() {
		return -1
	}
	end := r.leo
	// Followers fetch what is only written, so they can sync it first. The leader can be elected again
	// after a power loss, and must then have every committed record.
	if r.enforces(guard.L3Own) {
		end = r.committable()
	}
	for i := range r.followers {
		end = min(end, r.commitLimit(now, &r.followers[i]))
	}
	return end
}

// commitLimit returns the offset up to which one follower lets the high watermark advance. It is -1 for
// a member whose D is unknown.
func (r *Replica) commitLimit(now Times, f *follower) int64 {
	if !r.inMaximalISR(f.broker) {
		if r.aboutToJoin(now, f) {
			return f.durable
		}
		return math.MaxInt64
	}
	// An election among marked members compares the log ends that they registered with. A later commit
	// would make that comparison wrong.
	if r.enforces(guard.L3Marks) && slices.Contains(r.role.Doubted, f.broker) {
		return -1
	}
	return f.durable
}

// belowMinISR reports whether the committed ISR is smaller than min.insync.replicas.
func (r *Replica) belowMinISR() bool { return len(r.role.ISR) < r.role.MinISR }

// inMaximalISR reports whether the controller may have a follower in the ISR now. The leader's image
// can be older than the controller's decision on a proposal.
func (r *Replica) inMaximalISR(broker int32) bool {
	if !r.inISR(broker) {
		// The controller may already have added the follower, and could then elect it.
		return r.enforces(guard.L3Pending) && slices.Contains(r.isr.adding, broker)
	}
	// The controller may reject a removal, and could then elect the member.
	if r.enforces(guard.L3Removal) {
		return true
	}
	return !slices.Contains(r.isr.removing, broker)
}

// knowsISR reports whether all ISR members are in Replicas, as they must be.
func (r *Replica) knowsISR() bool {
	for _, b := range r.role.ISR {
		if b != r.cfg.NodeID && r.follower(b) == nil {
			return false
		}
	}
	return true
}

// aboutToJoin reports whether a follower outside the ISR is about to join it. As in Kafka, the high
// watermark waits for such a follower. Otherwise, on a log with continuous writes, the high
// watermark would always be ahead of the position that the follower reports.
func (r *Replica) aboutToJoin(now Times, f *follower) bool {
	if r.cfg.ArrivalMax == 0 || f.durable < 0 || !r.addable(f.broker) {
		return false
	}
	return now.Mono.Sub(f.caughtUp) < r.cfg.ArrivalMax || r.onlySyncs(now, f)
}

// onlySyncs reports whether a follower has fetched all committed records, and lags only by its syncs. It
// may lag by more than ArrivalMax, because a slow disk would otherwise stay out of the ISR under load.
func (r *Replica) onlySyncs(now Times, f *follower) bool {
	return f.leo >= r.hw && r.heardRecently(now, f) && now.Mono.Sub(f.caughtUp) < r.cfg.LagMax/syncingShare
}

// lastStable returns the last stable offset.
func (r *Replica) lastStable() int64 {
	if first := r.log.Producers().FirstUnstable(); first >= 0 {
		return min(max(first, r.log.LogStart(), r.logStart()), r.hw) // records of an open transaction may have been deleted
	}
	return r.hw
}

package replica

import (
	"cmp"
	"time"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/invariant"
)

// idleAfter is how long a log must go without appends before the replica drops the positions of
// recent batches and frees the memory of its queues.
const idleAfter = time.Minute

// timers holds the times of the periodic work.
type timers struct {
	started       bool // the times below are set
	nextRetention clock.Mono
	nextProducers clock.Mono
	nextIdleCheck clock.Mono
	producersNext int64 // Next at the last check for idle producers; a producer that appended since is not idle
	idleNext      int64 // Next at the last check for an idle log
	retentionSoon bool  // segments may be deletable before nextRetention
}

// Tick performs timed work: retention, producer expiration, and retrying appends after the disk was
// full. It is cheap when nothing is due.
func (r *Replica) Tick(now Times, ready *Ready) {
	if invariant.Enabled {
		defer r.auditStep(r.view(ready), 0, ready)
		defer r.auditTick(now)
	}
	if r.offline() {
		return
	}
	if !r.timers.started {
		r.schedule(now)
	}
	if r.logState == logFull && now.Mono >= r.space.resumeAt {
		r.resume(ready)
	}
	r.rewind(now, ready)
	r.followDeletion(now, ready)
	r.followRoot(ready)
	r.isr.deletionProposed = 0
	if now.Mono >= r.timers.nextRetention || r.timers.retentionSoon {
		r.timers.nextRetention = now.Mono.Add(r.cfg.RetentionCheck)
		r.applyRetention(now, ready)
	}
	if now.Mono >= r.timers.nextProducers {
		r.timers.nextProducers = now.Mono.Add(cmp.Or(r.cfg.ProducerCheck, ProducerCheck))
		r.expireRejections(now)
		r.expireProducers(now, ready)
	}
	if now.Mono >= r.timers.nextIdleCheck {
		r.timers.nextIdleCheck = now.Mono.Add(idleAfter)
		if r.timers.idleNext == r.log.Next() {
			r.trimMemory()
		}
		r.timers.idleNext = r.log.Next()
		r.expireRejections(now)
	}
	r.flushDue(now, ready)
	r.flushOwed(now, ready)
	if r.leading() {
		r.advance(now, ready) // a follower that held back the high watermark may have failed to join the ISR
	}
	r.propose(now, ready)
}

// RestsUntil returns the time before which Tick has no work, unless another step comes first. Call it after
// a Tick. It returns 0 unless the replica is in the ordinary state of a partition without traffic.
func (r *Replica) RestsUntil() clock.Mono {
	flushes := r.cfg.Durability == kafka.DurabilityOS && r.unflushed() > 0
	switch {
	case !r.settled(), r.timers.retentionSoon, flushes, r.owesSync():
		return 0
	case r.tiered(), r.role.Mirror != nil:
		return 0
	case r.state != roleFollower && !r.leadsQuietly():
		return 0
	}
	return min(r.timers.nextRetention, r.timers.nextProducers, r.timers.nextIdleCheck)
}

// leadsQuietly reports whether a leader has committed its whole log on all replicas, and has nothing to propose.
func (r *Replica) leadsQuietly() bool {
	switch {
	case !r.leading(), r.handsOver(), r.hw < r.leo:
		return false
	case r.role.Recovering, len(r.role.Doubted) > 0:
		return false
	case r.isr.renew, r.isr.unsure, r.deletes.Len() > 0:
		return false
	}
	for i := range r.followers {
		if f := &r.followers[i]; !r.inISR(f.broker) || f.durable < r.leo {
			return false
		}
	}
	return true
}

// expireProducers removes producers that have been idle for too long and have appended nothing
// since the last check. It also removes them from the disk worker, which persists producer state.
// It does nothing on a full disk, where the worker accepts no operations.
func (r *Replica) expireProducers(now Times, ready *Ready) {
	end := r.timers.producersNext
	r.timers.producersNext = r.log.Next()
	if now.Astray || r.logState == logFull {
		return
	}
	if wall := now.Wall - r.cfg.Log.ProducerExpirationMs; r.log.Producers().Expire(wall, end) > 0 {
		ready.Ops = append(ready.Ops, seglog.Op{Kind: seglog.OpExpire, Wall: wall, Offset: end})
	}
}

// trimMemory frees memory that only a busy log needs.
func (r *Replica) trimMemory() {
	r.log.Forget()
	for i := range r.waits {
		if q := &r.waits[i].ring; q.Len() == 0 {
			q.Reset()
		}
	}
}

// schedule starts the intervals at now.
func (r *Replica) schedule(now Times) {
	r.timers.started = true
	r.timers.nextRetention = now.Mono.Add(r.cfg.RetentionCheck)
	r.timers.nextProducers, r.timers.producersNext = now.Mono.Add(cmp.Or(r.cfg.ProducerCheck, ProducerCheck)), r.log.Next()
	r.timers.nextIdleCheck = now.Mono.Add(idleAfter)
}

// applyRetention deletes expired segments. Only the leader decides what has expired. A follower
// deletes the segments below the log start offset that it received (rule L7).
func (r *Replica) applyRetention(now Times, ready *Ready) {
	if !r.writable() {
		return
	}
	x, soon := r.expired(now), r.timers.retentionSoon
	r.timers.retentionSoon = soon && len(x.Bases) == 0 && r.log.Outstanding() > 0
	if len(x.Bases) > 0 {
		r.raiseLogStart(x.LogStart, len(x.Bases), ready)
		r.deleteSegments(x.Bases, ready)
	}
	// A follower does not fetch until the roll is written, or while the disk is full. It therefore
	// does not roll every time the log start offset moves, nor immediately after it resumes.
	if x.Roll && (r.leading() || !soon) {
		op := r.log.Roll(now.Wall)
		ready.Ops = append(ready.Ops, op)
		r.rolled(op.Append.Roll, op.Append.Segment, ready)
		r.timers.retentionSoon = true
	}
}

// CloseActive closes the active segment, now or with the next append, so that it can be compacted.
func (r *Replica) CloseActive(now Times, ready *Ready) {
	if invariant.Enabled {
		defer r.auditStep(r.view(ready), 0, ready)
	}
	segments := r.log.Segments()
	switch {
	case !r.writable(), segments[len(segments)-1].Size == 0:
	case r.log.Outstanding() > 0:
		r.log.CloseActive()
	default:
		op := r.log.Roll(now.Wall)
		ready.Ops = append(ready.Ops, op)
		r.rolled(op.Append.Roll, op.Append.Segment, ready)
	}
}

// expired returns the segments that may be deleted.
func (r *Replica) expired(now Times) seglog.Expiry {
	switch {
	case r.leading() && r.tiered():
		return r.expiredLocally(now, r.keepFrom)
	case !r.leading():
		return r.log.BelowStart()
	case now.Astray: // nothing expires by age; size limits and the log start offset still apply
		return r.log.Expired(0, r.hw)
	}
	return r.log.Expired(now.Wall, r.hw)
}

func (r *Replica) deleteSegments(bases []int64, ready *Ready) {
	ready.Ops = append(ready.Ops, r.log.Delete(bases))
	if r.log.Outstanding() > 0 {
		r.deleted = append(r.deleted, deletion{bases: bases, before: r.log.Next()})
	}
}

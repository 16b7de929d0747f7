package replica

import (
	"fmt"
	"math"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/internal/base/invariant"
	"github.com/moldau/moldau/internal/simhook/bound"
	"github.com/moldau/moldau/internal/simhook/guard"
	"github.com/moldau/moldau/internal/simhook/mark"
)

// deleteWait is a DeleteRecords request that waits until the log start offset is durable.
type deleteWait struct {
	offset int64
	token  uint64
}

// deletion is an operation that deletes segments. The disk worker drops it if an earlier append
// fails, which cannot happen once all offsets below the field before are written.
type deletion struct {
	bases  []int64
	before int64
}

// DeleteRecords raises the log start offset to offset, or to the high watermark if offset is -1.
// The Ack follows when the log start offset is durable on the whole ISR and the ISR has its minimum
// size (rule L7). The Ack's LogStart is the low watermark.
func (r *Replica) DeleteRecords(offset int64, token uint64, ready *Ready) {
	if invariant.Enabled {
		defer r.auditStep(r.view(ready), 1, ready)
		defer r.auditDeletion(offset, r.log.LogStart())
	}
	if code := r.checkRole(NoEpoch, true); code != kafka.ErrNone {
		r.reject(token, code, fmt.Sprintf("broker %d is not the leader of the partition", r.cfg.NodeID), ready)
		return
	}
	if offset == -1 {
		offset = r.hw
	}
	switch {
	case r.cfg.Log.Compact && !r.cfg.Log.Delete:
		r.reject(token, kafka.ErrPolicyViolation, "cannot delete records from a topic with cleanup.policy=compact", ready)
	case r.readOnly():
		r.reject(token, kafka.ErrPolicyViolation, "cannot delete records from a mirror topic: delete them from its source", ready)
	case offset < 0 || offset > r.hw:
		r.reject(token, kafka.ErrOffsetOutOfRange, fmt.Sprintf("offset %d is out of range: the high watermark is %d", offset, r.hw), ready)
	case r.deletes.Len() >= bound.Of("replica.deletes-waiting", DeletesWaitingMax, 1, 2):
		r.reject(token, kafka.ErrRequestTimedOut, "too many deletions are in progress", ready)
	default:
		if r.tiered() { // the log start offset moves when the root's start does
			r.wantStart, ready.Tier = max(r.wantStart, offset), true
		} else {
			r.raiseLogStart(offset, 0, ready)
		}
		*r.deletes.Push() = deleteWait{offset: offset, token: token}
		r.releaseDeletes(ready)
	}
}

// ForgetDelete cancels the wait of a DeleteRecords request, which then gets no Ack.
func (r *Replica) ForgetDelete(token uint64) {
	for n := r.deletes.Len(); n > 0; n-- {
		w := *r.deletes.Front()
		r.deletes.PopFront()
		if w.token != token {
			*r.deletes.Push() = w
		}
	}
}

// raiseLogStart advances the log start offset and has the disk worker make it durable.
// segments is the number of segments that are deleted with it.
func (r *Replica) raiseLogStart(offset int64, segments int, ready *Ready) {
	from := r.log.LogStart()
	if !r.log.SetLogStart(offset) {
		return
	}
	ready.Ops = append(ready.Ops, seglog.Op{Kind: seglog.OpLogStart, Offset: offset})
	moved := LogStartMoved{Source: r.source(), From: from, To: offset, Segments: segments}
	if root := r.tieredRoot(); root != nil && offset > root.Start {
		ready.Events = append(ready.Events, localStartMoved{moved})
	} else {
		ready.Events = append(ready.Events, moved)
	}
	ready.Advanced = true
}

// releaseDeletes acknowledges the deletions that are complete.
func (r *Replica) releaseDeletes(ready *Ready) {
	if r.deletes.Len() == 0 || !r.leading() {
		return
	}
	// While the ISR is too small, a replica outside it can be elected, and would undo the deletion (P4).
	if r.enforces(guard.L7MinISR) && r.belowMinISR() {
		return
	}
	start := r.minDurableStart()
	if r.tiered() {
		start = min(start, r.committedStart())
	} else if start > r.recordedStart() {
		r.proposeDeletion(start, ready)
		start = r.recordedStart()
	}
	for n := r.deletes.Len(); n > 0; n-- {
		w := *r.deletes.Front()
		r.deletes.PopFront()
		if w.offset > start {
			*r.deletes.Push() = w
			continue
		}
		ready.Acks = append(ready.Acks, Ack{
			Token: w.token, BaseOffset: -1, LastOffset: -1, LogAppendTime: -1, LogStart: start,
		})
	}
}

// minDurableStart returns the lowest durable log start offset in the maximal ISR, or -1 if any is
// unknown.
func (r *Replica) minDurableStart() int64 {
	start := r.startDurable
	if !r.knowsISR() {
		return -1
	}
	// Any member can be elected, and then serves records from its own log start offset (P4).
	if r.enforces(guard.L7Whole) {
		for i := range r.followers {
			if f := &r.followers[i]; r.inMaximalISR(f.broker) {
				start = min(start, f.logStart)
			}
		}
	}
	return start
}

// recordedStart returns the offset up to which a deletion is safe from unclean elections. A replica outside
// the ISR may not know the deletion, so the metadata must have it.
func (r *Replica) recordedStart() int64 {
	if !r.role.RecordsDeletions {
		return math.MaxInt64
	}
	return r.role.DeletedBelow
}

// proposeDeletion asks the controller to record a deletion. Tick makes it repeat the request.
func (r *Replica) proposeDeletion(offset int64, ready *Ready) {
	if offset > r.isr.deletionProposed {
		r.isr.deletionProposed = offset
		ready.Proposals = append(ready.Proposals, Proposal{
			Kind: ProposeDeletion, ID: r.cfg.ID, LeaderEpoch: r.role.LeaderEpoch, DeletedBelow: offset,
		})
	}
}

// missedDeletion returns the offset below which the metadata shows the records as deleted, if the log starts
// below it. Records that were written after the deletion are not affected.
func (r *Replica) missedDeletion() (end int64, missed bool) {
	end = r.role.DeletedBelow
	if end <= r.log.LogStart() || r.tiered() || r.readOnly() {
		return 0, false
	}
	for _, e := range r.log.Epochs().Entries() {
		if e.Epoch > r.role.DeletedEpoch && e.Offset < r.log.Next() {
			end = min(end, e.Offset)
		}
	}
	return end, end > r.log.LogStart()
}

// followDeletion applies a missed deletion to the log of an elected replica, which then leads.
func (r *Replica) followDeletion(now Times, ready *Ready) {
	if r.state != roleElected || !r.settled() {
		return
	}
	switch end, missed := r.missedDeletion(); {
	case !missed:
	case end > r.leo:
		r.restart(now, end, nil, ready)
	default:
		mark.Hit("replica.elected-behind-deletion")
		r.raiseLogStart(end, 0, ready)
		r.hw = max(r.hw, end) // only committed records are deleted
		r.log.Producers().HighWatermark(r.hw)
		r.takeRole(now, false, ready)
	}
}

package replica

import (
	"fmt"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/invariant"
	"github.com/moldau/moldau/internal/simhook/guard"
)

// Done applies a completion from the disk worker.
func (r *Replica) Done(now Times, d seglog.Done, ready *Ready) {
	if invariant.Enabled {
		defer r.auditStep(r.view(ready), 0, ready)
		defer r.auditGrowth(r.leo, now)
	}
	if r.offline() {
		return
	}
	switch d.Kind {
	case seglog.Written:
		r.written(now, d.UpTo, ready)
		r.log.Written(d.UpTo)
		ready.Follow = ready.Follow || r.mayRequest()
	case seglog.Durable:
		r.synced(now, d.UpTo, ready)
	case seglog.LogStarted:
		r.logStarted(d.UpTo, ready)
	case seglog.Truncated:
		r.truncated(now, d, ready)
	case seglog.Exchanged:
		r.log.Exchanged(*d.Last, d.UpTo)
		if d.Copied {
			r.logCopied(d.UpTo)
		}
	case seglog.Failed:
		r.failed(now, d, ready)
		return
	default:
		invariant.Unreachable("%s: unexpected completion of kind %d", r.cfg.ID, d.Kind)
	}
	r.advance(now, ready)
}

// written advances LEO.
func (r *Replica) written(now Times, upTo int64, ready *Ready) {
	if r.truncating() {
		return // reported by a sync that started before the truncation (rule F3)
	}
	if upTo > r.log.Next() {
		invariant.Unreachable("%s: written up to %d of %d", r.cfg.ID, upTo, r.log.Next())
	}
	if upTo > r.leo {
		if r.space.reported {
			r.space.reported = false
			ready.Events = append(ready.Events, AppendsResumed{Source: r.source(), Offset: r.leo})
		}
		r.markCaughtUp(now)
		r.leo = upTo
		// Consumers wait for the high watermark, only followers for the LEO.
		ready.Advanced = ready.Advanced || (r.leading() && len(r.role.Replicas) > 1)
		if r.Streaming() && r.cfg.Durability == kafka.DurabilityOS {
			ready.Reports = true // D has moved, and no request will carry it
		}
		if r.leo > r.fetchFrom { // the leader does not send this log start offset again
			r.raiseLogStart(r.fetchFrom, 0, ready)
		}
	}
	for len(r.deleted) > 0 && r.deleted[0].before <= upTo {
		r.deleted = r.deleted[1:]
	}
}

// synced advances D.
func (r *Replica) synced(now Times, upTo int64, ready *Ready) {
	r.written(now, upTo, ready)
	// Suppose that a sync up to offset 10 completes during a truncation to 7. The next records at the
	// offsets 7 to 9 would count as durable without a sync.
	if r.enforces(guard.F3Sync) && r.truncating() {
		upTo = min(upTo, r.leo)
	} else {
		r.log.Durable(upTo)
		ready.Follow = ready.Follow || r.mayRequest()
	}
	if upTo > r.durable {
		r.durable = upTo
		ready.Reports = ready.Reports || r.following()
	}
	r.flushesDone()
}

// logStarted records that the log start offset is on disk.
func (r *Replica) logStarted(offset int64, ready *Ready) {
	if offset > r.startDurable && offset <= r.log.LogStart() {
		r.startDurable = offset
		ready.Reports = ready.Reports || r.following()
	}
}

// failed handles a failed write. Only a lack of space is temporary.
func (r *Replica) failed(now Times, d seglog.Done, ready *Ready) {
	reason := fmt.Sprintf("write at offset %d failed", d.UpTo)
	if d.Err != nil {
		reason += ": " + d.Err.Error()
	}
	if d.Class != seglog.ClassNoSpace {
		r.stop(reason, ready)
		return
	}
	r.rollBack(now, d.UpTo, reason, ready)
	r.advance(now, ready)
}

// spaceState belongs to a log whose disk is or was full.
type spaceState struct {
	resumeAt clock.Mono // when logFull ends
	reported bool       // AppendsRefused was emitted and AppendsResumed was not
}

// rollBack enters logFull. It undoes the appends from an offset on. No other replica has them, because a
// leader sends only written batches.
func (r *Replica) rollBack(now Times, from int64, reason string, ready *Ready) {
	invariant.Check(from >= r.leo && r.logState == logReady, "%s: failed at %d with LEO %d in log state %d", r.cfg.ID, from, r.leo, r.logState)
	r.logState = logFull
	r.space.resumeAt = now.Mono.Add(FullRetry)
	r.log.Void(from)
	r.endStream(ready)
	r.timers.producersNext = min(r.timers.producersNext, from)
	r.discardFlushes(from)
	ready.Follow = true
	r.failWaits(from, kafka.ErrKafkaStorageError, reason, ready)
	if !r.space.reported {
		r.space.reported = true
		ready.Events = append(ready.Events, AppendsRefused{Source: r.source(), Offset: from, Reason: reason})
	}
	if r.leading() {
		r.log.AssignEpoch(r.role.LeaderEpoch)
		r.epochStart = min(r.epochStart, from)
		return
	}
	r.log.DropEmptyEpochs()
	if r.state == roleElected { // the records that it waited to rewind may be gone
		r.takeRole(now, false, ready)
	}
}

// resume leaves logFull and accepts appends again, starting at Next. It reissues the operations that
// were dropped with the failed append.
func (r *Replica) resume(ready *Ready) {
	r.logState = logReady
	r.timers.retentionSoon = true // retention may free space
	ready.Ops = append(ready.Ops, seglog.Op{Kind: seglog.OpResume, Offset: r.log.Next()})
	if start := r.log.LogStart(); start > r.startDurable {
		ready.Ops = append(ready.Ops, seglog.Op{Kind: seglog.OpLogStart, Offset: start})
	}
	for _, x := range r.deleted {
		ready.Ops = append(ready.Ops, seglog.Op{Kind: seglog.OpDeleteSegments, Bases: x.bases})
	}
	ready.Follow = ready.Follow || r.following()
}

package replica

import (
	"fmt"

	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/internal/simhook/guard"
	"github.com/moldau/moldau/internal/simhook/mark"
)

// This file applies the rules F1 and F3: when a log loses records, and what holds until that is durable.

// diverged truncates the log where it diverges from the leader's. That is the end offset that the
// leader returned, or the local end of that epoch if it is lower (rule F1).
func (r *Replica) diverged(now Times, d EpochEnd, ready *Ready) {
	to := d.Offset
	if epoch, end := r.log.EpochEnd(d.Epoch, r.leo); epoch >= 0 {
		to = min(to, end)
	}
	empty := r.leo == r.log.LogStart() // except for deleted records, which may belong to another history
	switch {
	case to < 0, to >= r.leo && !empty:
		ready.Backoff = true
		ready.Events = append(ready.Events, AnswerRefused{
			Source: r.source(), Leader: r.role.Leader, Epoch: r.role.LeaderEpoch, Offset: r.leo,
			Reason: fmt.Sprintf("diverging at epoch %d, offset %d", d.Epoch, d.Offset),
		})
	case !r.mayTruncate(to):
		r.stop(fmt.Sprintf("the leader's log ends at offset %d of epoch %d, below the high watermark %d", to, d.Epoch, r.hw), ready)
	default:
		mark.Hit("replica.diverged")
		r.truncateOrRestart(now, min(to, r.leo), ready)
	}
}

// mayTruncate reports whether the log may be truncated to offset to. If not, the replica goes offline
// and keeps its records.
func (r *Replica) mayTruncate(to int64) bool {
	if to >= r.hw {
		return true
	}
	// Only an unclean election removes committed records. A replica outside the ISR and ELR may have been
	// offline during such an election, and no guarantee depends on its records.
	if r.enforces(guard.F1Committed) {
		return r.role.Recovering || !r.inISROrELR()
	}
	return true
}

// truncateOrRestart truncates the log to offset to. If no records remain, it restarts the log so
// that deleted batches do not precede the new ones.
func (r *Replica) truncateOrRestart(now Times, to int64, ready *Ready) {
	if to <= r.log.LogStart() {
		mark.Hit("replica.truncated-to-nothing")
		r.restart(now, to, r.log.Producers().Below(to), ready)
		if to > 0 && !r.inISROrELR() {
			r.start = startUnverified
		}
		return
	}
	r.truncate(to, ready)
}

// truncate starts a truncation. Offsets above the truncation point are no longer served or
// reported. They are reused only when the truncation is durable (rule F3).
func (r *Replica) truncate(to int64, ready *Ready) {
	ready.Events = append(ready.Events, LogTruncated{r.describeCut(to)})
	ready.Ops = append(ready.Ops, seglog.Op{Kind: seglog.OpTruncate, Offset: to})
	r.setTruncating(to, min(r.durable, to), min(r.hw, to), ready)
}

// restart discards the log and restarts it, empty, at offset. A log that ends below the leader's
// log start offset loses nothing, because the leader has deleted all of its records. producers is
// the producer state below offset, which is retained. The high watermark moves only when the
// restart completes, because a crash could restore the old log, to which the new value does not
// apply.
func (r *Replica) restart(now Times, offset int64, producers []seglog.ProducerEntry, ready *Ready) {
	ready.Events = append(ready.Events, LogRestarted{r.describeCut(offset)})
	r.start = startVerified
	r.outdated = false
	r.beginAt(now, offset, producers, ready)
}

// restartUnverified is like restart if the leader has not supplied the producer state below offset. The
// next fetch requests it; see needsRestart.
func (r *Replica) restartUnverified(now Times, offset int64, producers []seglog.ProducerEntry, ready *Ready) {
	r.restart(now, offset, producers, ready)
	if offset > 0 {
		r.start = startUnverified
	}
}

// beginAt makes the disk worker replace the log with an empty log that begins at offset.
func (r *Replica) beginAt(now Times, offset int64, producers []seglog.ProducerEntry, ready *Ready) {
	op := r.log.RestartAt(now.Wall, offset, producers)
	op.Electable = r.inISROrELR()
	ready.Ops = append(ready.Ops, op)
	r.deleted = nil
	r.setTruncating(offset, offset, min(r.hw, offset), ready)
}

// setTruncating enters logTruncating, with the offsets that apply until the disk worker is done.
func (r *Replica) setTruncating(leo, durable, hw int64, ready *Ready) {
	r.logState = logTruncating
	r.forgetLeader(ready)
	r.offsets = offsets{hw: hw, durable: durable, leo: leo, startDurable: r.startDurable}
	r.log.Producers().HighWatermark(hw)
	ready.Advanced = true
	ready.Follow = true
}

// truncated leaves logTruncating. The replica resumes at the truncation point, as a follower or as the
// leader.
func (r *Replica) truncated(now Times, d seglog.Done, ready *Ready) {
	if d.Last != nil && d.UpTo <= r.log.LogStart() { // the batch that contained the offset was the first, and was removed whole
		mark.Hit("replica.first-batch-truncated")
		r.truncateOrRestart(now, r.log.LogStart(), ready)
		return
	}
	if d.Last != nil {
		r.log.Truncated(d.UpTo, *d.Last)
		r.log.Producers().Restore(d.Producers)
		r.startDurable = min(r.startDurable, d.UpTo)
		r.hw = min(r.hw, d.UpTo)
	} else { // the log has restarted
		r.startDurable = d.UpTo
		r.hw = d.UpTo
	}
	r.logState = logReady
	r.discardFlushes(d.UpTo)
	r.timers.producersNext = min(r.timers.producersNext, d.UpTo)
	r.leo = d.UpTo
	// The next records at the freed offsets are not durable until their own sync.
	if r.enforces(guard.F3Sync) {
		r.durable = min(r.durable, d.UpTo)
	}
	r.log.Producers().HighWatermark(r.hw)
	ready.Advanced = true
	r.log.DropEmptyEpochs()
	r.takeRole(now, false, ready)
	ready.Follow = true
	r.propose(now, ready)
}

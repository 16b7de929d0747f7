package replica

import (
	"fmt"
	"math"
	"slices"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/internal/base/invariant"
	"github.com/moldau/moldau/internal/simhook/guard"
	"github.com/moldau/moldau/internal/simhook/mark"
)

// followerState is what a replica knows about the log of its leader. It is valid for one leader epoch,
// and until the next truncation.
type followerState struct {
	leaderHW  int64 // the leader's last high watermark, or -1
	fetchFrom int64 // fetch offset of an empty log, if above its end; see beginBelow
	// stream is the number of the request whose stream the replica accepts, or noStream. A failed
	// write also ends it.
	stream uint64
}

// forgetLeader discards what the replica knows about its leader's log. The next leader's log may diverge
// from this log below the old high watermark, and its batches may begin at other offsets.
func (r *Replica) forgetLeader(ready *Ready) {
	r.endStream(ready)
	r.leaderHW = -1
	r.fetchFrom = 0
}

// follow starts a leader epoch in which this replica does not lead.
func (r *Replica) follow(now Times, ready *Ready) {
	r.forgetLeader(ready)
	r.followers = nil
	if r.role.Leader != r.cfg.NodeID {
		r.recopying = nil // the followers notice the change of leader
	}
	if r.emptyAboveZero() && !r.inISROrELR() {
		r.start = startUnverified
	}
	r.log.DropEmptyEpochs()
	ready.Follow = true
	// The records above a follower's high watermark may be committed, because it learns of commits
	// late. It therefore keeps them until the leader reports a divergence.
	if r.enforces(guard.F1Diverge) {
		return
	}
	if r.mayRequest() && r.hw < r.leo {
		r.truncateOrRestart(now, r.hw, ready)
	}
}

// emptyAboveZero reports whether the log has no records, although the partition has had some.
func (r *Replica) emptyAboveZero() bool { return r.leo > 0 && r.leo == r.log.LogStart() }

// mayRequest reports whether the replica may send a fetch. The response may require a truncation, so
// the log must be settled.
func (r *Replica) mayRequest() bool { return r.following() && r.settled() }

// NextAsk returns the next fetch. It returns false if there is no leader to fetch from, or if the
// log is offline, is full, has outstanding appends or is being truncated.
func (r *Replica) NextAsk() (Ask, bool) {
	if !r.mayRequest() {
		return Ask{}, false
	}
	ask := r.ask()
	if r.queries() {
		ask.Offset, ask.LastEpoch = queryOffset, r.role.LeaderEpoch
	}
	return ask, true
}

func (r *Replica) ask() Ask {
	durable, start := r.reportable()
	if r.needsRestart() {
		start = -1
	}
	return Ask{
		Leader: r.role.Leader, LeaderEpoch: r.role.LeaderEpoch, Offset: max(r.leo, r.fetchFrom), LastEpoch: r.log.EpochBefore(r.leo),
		Durable: durable, DurableEpoch: r.log.EpochBefore(durable), LogStart: start,
		HighWatermark: r.hw, Incarnation: r.cfg.Incarnation,
	}
}

// needsRestart reports whether the log is empty and has no record of what preceded its start:
// neither whether those records match the leader's, nor their producers. This happens if the log
// restarted without instructions from the leader, or if a crash preceded the first batch. The
// leader then makes the follower restart the log and supplies the producer state.
func (r *Replica) needsRestart() bool {
	return r.start == startUnverified && r.emptyAboveZero() && r.log.EpochBefore(r.leo) == NoEpoch
}

// Report returns the position for a DurableReport. The caller fills in Broker and BrokerEpoch.
// Report returns false if there is nothing to report to a leader.
func (r *Replica) Report() (Position, bool) {
	if !r.following() || r.truncating() || r.start == startUnverified {
		return Position{}, false
	}
	durable, start := r.reportable()
	return Position{
		Broker: r.cfg.NodeID, BrokerEpoch: -1, LeaderEpoch: r.role.LeaderEpoch,
		LEO: r.leo, LastEpoch: r.log.EpochBefore(r.leo),
		Durable: durable, DurableEpoch: r.log.EpochBefore(durable), LogStart: start,
	}, true
}

// reportable returns the durable end and the durable log start offset that the follower may report.
//
// A log with an unverified start reports nothing, so that it cannot join the ISR while records may
// be missing. A log that begins below its log start offset (see beginBelow) also reports nothing,
// so that it cannot expose deleted records. Its durable end is then -1, because 0 is enough
// to join the ISR of a new leader.
func (r *Replica) reportable() (durable, start int64) {
	if r.start == startUnverified || r.startDurable < r.fetchFrom {
		return -1, 0
	}
	return r.committable(), r.startDurable
}

// Fetched applies a fetch response. It drops a response that does not continue the log as it is now
// (rule F2).
func (r *Replica) Fetched(now Times, a Answer, ready *Ready) {
	if invariant.Enabled {
		defer r.auditStep(r.view(ready), 0, ready)
	}
	if a.Step.Follows() {
		r.continueStream(now, &a, ready)
		return
	}
	applied := r.takeResponse(now, a, ready)
	if a.Step == StreamFirst {
		r.startStream(a.Request, applied, ready)
	}
}

// takeResponse acts on the response to a request. It reports whether it has applied the response's batches
// and offsets.
func (r *Replica) takeResponse(now Times, a Answer, ready *Ready) (applied bool) {
	if r.role.isKafka(a.Ask.Leader) && r.takeKafkaResponse(now, &a, ready) {
		return false
	}
	if !r.awaits(&a) {
		mark.Hit("replica.stale-fetch-response")
		a.Data.Release()
		return false
	}
	switch {
	case a.Code == kafka.ErrOffsetOutOfRange && r.restartsAt(a.LogStart):
		mark.Hit("replica.restart-at-leader-start")
		a.Data.Release()
		r.restart(now, a.LogStart, a.Producers, ready)
	case a.Code != kafka.ErrNone:
		a.Data.Release()
		ready.Backoff = true
	case r.outdated && r.hasRemovals(&a):
		mark.Hit("replica.restart-outdated-copy")
		a.Data.Release()
		r.restartUnverified(now, a.LogStart, nil, ready)
	case r.start == startUnverified && a.LogStart < r.log.LogStart():
		mark.Hit("replica.restart-below-own-start")
		a.Data.Release()
		r.restartUnverified(now, a.LogStart, r.log.Producers().Below(a.LogStart), ready)
	case a.Diverging.Epoch >= 0:
		a.Data.Release()
		// The leader's high watermark describes the leader's records, and this log has others.
		if !r.enforces(guard.F5Diverging) {
			r.leaderHW = a.HighWatermark
			r.advance(now, ready)
		}
		r.diverged(now, a.Diverging, ready)
	default:
		if r.start == startUnverified { // the leader has deleted the records that are missing here
			r.start = startVerified
			ready.Reports = true
		}
		if !r.beginBelow(now, &a, ready) {
			applied = r.applyResponse(now, &a, ready)
		}
	}
	r.advance(now, ready)
	return applied
}

// awaits reports whether a response belongs to the request that the replica would send now.
func (r *Replica) awaits(a *Answer) bool {
	// The leader does not send these offsets again, and they do not depend on a new segment.
	offsetsDuringRoll := a.onlyOffsets() && r.rolling()
	if !r.mayRequest() && !offsetsDuringRoll {
		return false
	}
	if !r.sameLeader(&a.Ask) {
		return false
	}
	// A delayed response can report a divergence in records that this log has since replaced.
	if r.enforces(guard.F2Position) {
		return a.Ask.Offset == max(r.leo, r.fetchFrom) && a.Ask.LastEpoch == r.log.EpochBefore(r.leo)
	}
	return true
}

// sameLeader reports whether this instance of the replica sent a request in the current leader epoch.
func (r *Replica) sameLeader(was *Ask) bool {
	// A replica that was closed and opened again may have another log with the same end.
	if r.enforces(guard.F2Incarnation) && was.Incarnation != r.cfg.Incarnation {
		return false
	}
	// A former leader could make this log lose records that the current leader has committed.
	if r.enforces(guard.F2LeaderEpoch) {
		return was.Leader == r.role.Leader && was.LeaderEpoch == r.role.LeaderEpoch
	}
	return true
}

// restartsAt reports whether OFFSET_OUT_OF_RANGE means that the log must restart at the leader's log
// start offset. Otherwise the follower backs off and repeats its request.
func (r *Replica) restartsAt(leaderStart int64) bool {
	switch {
	case leaderStart < 0:
		return false
	case leaderStart > r.leo: // the leader has deleted all of these records, and more
		return true
	case leaderStart == r.leo && r.log.EpochBefore(r.leo) != NoEpoch: // they may belong to another history
		return true
	}
	return r.needsRestart()
}

// rolling reports whether a follower that may not fetch waits only for a new, empty segment.
func (r *Replica) rolling() bool {
	return r.following() && r.writable() && r.start == startVerified && r.log.Next() == r.leo
}

// onlyOffsets reports whether a response has nothing but the high watermark and the log start offset.
func (a *Answer) onlyOffsets() bool {
	return a.Code == kafka.ErrNone && a.Diverging.Epoch < 0 && len(a.Batches) == 0
}

// hasRemovals reports whether a response has a batch from which the cleaner has removed records. Such a
// batch is below the leader's high watermark or from an earlier leader epoch. A follower that is missing it
// cannot be joining the ISR, so it may discard its log (rule L5).
func (r *Replica) hasRemovals(a *Answer) bool {
	return slices.ContainsFunc(a.Batches, func(b seglog.Batch) bool {
		return b.Compacted && (b.LastOffset() < a.HighWatermark || b.LeaderEpoch < r.role.LeaderEpoch)
	})
}

// beginBelow restarts an empty log at the base offset of the first batch from the leader. That
// offset is below the log's end if records were deleted up to the middle of the batch, because the
// leader sends the whole batch. The follower must then fetch the batch again, from an offset inside
// it. The log start offset is restored as soon as the batch is written.
func (r *Replica) beginBelow(now Times, a *Answer, ready *Ready) bool {
	if len(a.Batches) == 0 || r.leo != r.log.LogStart() {
		return false
	}
	first, end := &a.Batches[0], max(r.leo, r.fetchFrom) // another leader's batch may begin at a different offset
	if first.BaseOffset < 0 || first.BaseOffset == r.leo || first.BaseOffset > end || first.LastOffset() < end {
		return false
	}
	a.Data.Release()
	r.beginAt(now, first.BaseOffset, r.log.Producers().Below(first.BaseOffset), ready)
	mark.Hit("replica.begin-inside-batch")
	r.fetchFrom = end
	return true
}

// applyResponse appends the batches of a response and adopts the leader's log start offset and high
// watermark (rules L7, F5). It returns false, and changes nothing, if the batches do not fit the log.
func (r *Replica) applyResponse(now Times, a *Answer, ready *Ready) bool {
	if err := r.appendFetched(now, a, ready); err != nil {
		mark.Hit("replica.fetched-batches-rejected")
		a.Data.Release()
		ready.Backoff = true
		ready.Events = append(ready.Events, AnswerRefused{
			Source: r.source(), Leader: a.Ask.Leader, Epoch: a.Ask.LeaderEpoch, Offset: a.Ask.Offset, Reason: err.Error(),
		})
		return false
	}
	if a.LogStart > r.log.LogStart() {
		r.raiseLogStart(min(a.LogStart, r.leo), 0, ready)
		r.timers.retentionSoon = true
	}
	r.leaderHW = a.HighWatermark
	return true
}

// appendFetched appends the batches of a response.
func (r *Replica) appendFetched(now Times, a *Answer, ready *Ready) error {
	if len(a.Batches) == 0 {
		a.Data.Release()
		return nil
	}
	if len(a.Batches) > seglog.OutstandingMax {
		return fmt.Errorf("response has %d batches, the maximum is %d", len(a.Batches), seglog.OutstandingMax)
	}
	epochMax := int32(math.MaxInt32)
	// A leader has no batch of a later epoch. The checksum does not cover the epoch, and a corrupt one
	// would make this log reject all later batches.
	if r.enforces(guard.F2Epochs) {
		epochMax = a.Ask.LeaderEpoch
	}
	op, err := r.log.AppendFollower(now.Wall, epochMax, a.Batches, a.Data)
	if err != nil {
		return err
	}
	r.appended(now, op, ready)
	return nil
}

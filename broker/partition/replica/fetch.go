package replica

import (
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/internal/base/invariant"
)

// Fetch returns what a consumer may read now. For an offset between the high watermark and LEO, a
// leader returns no records and a follower (KIP-392) returns OFFSET_NOT_AVAILABLE. For an offset
// beyond LEO, both return OFFSET_OUT_OF_RANGE (rule L6). A consumer that sends no leader epoch may
// take a follower for the leader and reset its position, so it gets NOT_LEADER_OR_FOLLOWER instead.
// That also applies below the follower's start, which is only a local start if its metadata misses the first root.
// A rack-aware consumer gets OFFSET_OUT_OF_RANGE there, because librdkafka stays with its follower after the other error.
// NOT_LEADER_OR_FOLLOWER also goes to any consumer of an elected replica that does not lead yet: its log may not continue the tier (rule T3).
func (r *Replica) Fetch(f Fetch) (answer FetchAnswer) {
	if r.restoring() {
		return fetchError(kafka.ErrOffsetNotAvailable)
	}
	if invariant.Enabled {
		defer r.auditFetch(f, &answer)
	}
	if code := r.checkRole(f.CurrentLeaderEpoch, f.LeaderOnly || r.state != roleFollower); code != kafka.ErrNone {
		return fetchError(code)
	}
	a := FetchAnswer{
		HighWatermark: r.hw, LastStable: r.lastStable(), LogStart: r.logStart(),
		Diverging: EpochEnd{Epoch: NoEpoch, Offset: -1},
	}
	if f.LastFetchedEpoch != NoEpoch {
		epoch, end := r.allEpochs().EndOffset(f.LastFetchedEpoch, r.leo)
		if epoch < 0 {
			return fetchError(kafka.ErrOffsetOutOfRange)
		}
		if epoch < f.LastFetchedEpoch || end < f.Offset {
			a.Diverging.Epoch, a.Diverging.Offset = epoch, end
			return a
		}
	}
	mayMistakeRole := !r.leading() && f.CurrentLeaderEpoch == NoEpoch
	switch {
	case mayMistakeRole && f.Offset > r.leo:
		return fetchError(kafka.ErrNotLeaderOrFollower)
	case mayMistakeRole && f.Offset < a.LogStart && !f.RackAware:
		return fetchError(kafka.ErrNotLeaderOrFollower)
	case f.Offset < a.LogStart || f.Offset > r.leo:
		rejected := fetchError(kafka.ErrOffsetOutOfRange)
		if !r.leading() { // the consumer uses these offsets to decide whether to wait or to fetch from the leader
			rejected.LogStart = a.LogStart
		}
		return rejected
	case f.Offset > r.hw && !r.leading():
		return fetchError(kafka.ErrOffsetNotAvailable)
	case f.ReadCommitted && r.truncating(): // the truncation may reopen transactions
		return fetchError(kafka.ErrOffsetNotAvailable)
	}
	upTo := a.HighWatermark
	if f.ReadCommitted {
		upTo = a.LastStable
	}
	if f.Offset < r.log.LogStart() {
		r.planRemote(&a, &f, upTo)
		return a
	}
	r.plan(&a, &f, upTo)
	segments := r.log.Segments()
	a.Backlog = a.Available > 0 && f.Offset < segments[len(segments)-1].Base
	a.Aborted = f.ReadCommitted && a.Available > 0
	a.Elsewhere = f.Elsewhere && r.has(f.Nearest, f.Offset)
	return a
}

// EndsWait reports whether the fetch must complete now, regardless of its minimum size.
func (a *FetchAnswer) EndsWait() bool {
	return a.Code != kafka.ErrNone || a.Diverging.Epoch >= 0 || a.Backlog
}

func fetchError(code kafka.ErrorCode) FetchAnswer {
	return FetchAnswer{
		Code: code, HighWatermark: -1, LastStable: -1, LogStart: -1, Diverging: EpochEnd{Epoch: NoEpoch, Offset: -1},
	}
}

// EpochEnd implements OffsetForLeaderEpoch (KIP-101, KIP-279). It returns the end offset of the
// log's greatest epoch that is at most epoch.
func (r *Replica) EpochEnd(currentLeaderEpoch, epoch int32) EpochEnd {
	if code := r.checkRole(currentLeaderEpoch, true); code != kafka.ErrNone {
		return EpochEnd{Code: code, Epoch: NoEpoch, Offset: -1}
	}
	e, end := r.allEpochs().EndOffset(epoch, r.leo)
	return EpochEnd{Epoch: e, Offset: end}
}

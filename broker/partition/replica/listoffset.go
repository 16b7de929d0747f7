package replica

import (
	"slices"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/internal/base/invariant"
	"github.com/moldau/moldau/internal/simhook/guard"
)

// ListOffset returns the offset for a timestamp, or the search that finds it. Only the leader
// serves requests other than debug requests. A leader does not know the latest offset until the
// high watermark reaches the start of its epoch (rule L6, KIP-207).
func (r *Replica) ListOffset(q ListOffset) (answer ListOffsetAnswer) {
	searches := q.Timestamp >= 0 || q.Timestamp == TimestampMax
	if r.restoring() || (searches && r.leading() && r.awaitsRebuild()) {
		return ListOffsetAnswer{Code: kafka.ErrOffsetNotAvailable, Offset: -1, Timestamp: -1, LeaderEpoch: NoEpoch}
	}
	if invariant.Enabled {
		defer r.auditListOffset(q, &answer)
	}
	none := ListOffsetAnswer{Offset: -1, Timestamp: -1, LeaderEpoch: NoEpoch}
	if none.Code = r.checkRole(q.CurrentLeaderEpoch, !q.Debug); none.Code != kafka.ErrNone {
		return none
	}
	upTo := r.hw
	switch {
	case q.Debug:
		upTo = r.leo
	case q.ReadCommitted:
		upTo = r.lastStable()
	}
	unsettled := kafka.ErrNone
	// The previous leader may have returned any offset up to the start of this epoch. The latest offset
	// must not go back (KIP-207).
	if r.enforces(guard.L6Latest) && !q.Debug && r.hw < r.epochStart {
		unsettled = kafka.ErrOffsetNotAvailable
	}
	switch q.Timestamp {
	case TimestampLatest:
		if none.Code = unsettled; none.Code != kafka.ErrNone {
			return none
		}
		return ListOffsetAnswer{Offset: upTo, Timestamp: -1, LeaderEpoch: r.role.LeaderEpoch}
	case TimestampEarliest:
		return r.listed(r.logStart())
	case TimestampEarliestLocal:
		return r.listed(max(r.logStart(), r.log.LogStart()))
	case TimestampLatestTiered, TimestampEarliestPendingUpload:
		root := r.tieredRoot()
		switch {
		case root == nil || root.Empty():
			if q.Timestamp == TimestampEarliestPendingUpload && r.tiered() {
				return r.listed(r.logStart())
			}
			return none
		case q.Timestamp == TimestampLatestTiered:
			return r.listed(root.End - 1)
		}
		return r.listed(root.End)
	}
	if q.Timestamp < 0 && q.Timestamp != TimestampMax {
		none.Code = kafka.ErrInvalidRequest
		return none
	}
	return r.searchTime(q.Timestamp, upTo, unsettled)
}

// listed returns the result for an offset that needs no search.
func (r *Replica) listed(offset int64) ListOffsetAnswer {
	return ListOffsetAnswer{Offset: offset, Timestamp: -1, LeaderEpoch: r.allEpochs().EpochOf(offset)}
}

// searchTime returns the search for a timestamp, or the final result if no segment can contain it.
// The search starts at the first segment with a timestamp at least that late.
func (r *Replica) searchTime(timestamp, upTo int64, unsettled kafka.ErrorCode) ListOffsetAnswer {
	a := ListOffsetAnswer{Code: unsettled, Offset: -1, Timestamp: -1, LeaderEpoch: NoEpoch}
	segments := r.log.Segments()
	first := slices.IndexFunc(segments, func(s seglog.Segment) bool { return s.MaxTimestamp >= max(timestamp, 0) })
	from, localStart, remote := r.logStart(), int64(-1), r.tieredRoot()
	if remote != nil {
		if localStart = r.log.LogStart(); from >= localStart || remote.Empty() || remote.MaxTimestamp < max(timestamp, 0) {
			remote = nil
		}
	}
	if remote == nil {
		if first < 0 {
			return a
		}
		from = max(from, r.log.LogStart(), segments[first].Base)
	}
	if from >= upTo {
		return a
	}
	if timestamp == TimestampMax && unsettled != kafka.ErrNone {
		return a // the greatest timestamp may be in a record that is not yet known to be committed
	}
	a.Code, a.Searches = kafka.ErrNone, true
	a.Search = TimeSearch{Timestamp: timestamp, Max: timestamp == TimestampMax, From: from, UpTo: upTo, NotFound: unsettled, Remote: remote, LocalStart: localStart}
	return a
}

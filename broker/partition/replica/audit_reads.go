package replica

import (
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/internal/base/invariant"
)

// This file checks the responses to readers against KIP-207, KIP-320, KIP-392 and KIP-595.

// roleError returns the error that KIP-320 requires for a request with a leader epoch.
func (r *Replica) roleError(epoch int32, leaderOnly bool) kafka.ErrorCode {
	switch {
	case r.offline():
		return kafka.ErrKafkaStorageError
	case epoch > r.role.LeaderEpoch:
		return kafka.ErrUnknownLeaderEpoch
	case epoch != NoEpoch && epoch != r.role.LeaderEpoch:
		return kafka.ErrFencedLeaderEpoch
	case leaderOnly && !r.leading():
		return kafka.ErrNotLeaderOrFollower
	}
	return kafka.ErrNone
}

// visibleEnd returns the offset below which a consumer may read.
func (r *Replica) visibleEnd(readCommitted bool) int64 {
	if readCommitted {
		return r.lastStable()
	}
	return r.hw
}

func (r *Replica) auditFetch(f Fetch, a *FetchAnswer) {
	want, diverges := r.roleError(f.CurrentLeaderEpoch, f.LeaderOnly || r.role.Leader == -1 || r.role.Leader == r.cfg.NodeID), false
	if want == kafka.ErrNone && f.LastFetchedEpoch != NoEpoch {
		epoch, end := r.allEpochs().EndOffset(f.LastFetchedEpoch, r.leo)
		if diverges = epoch >= 0 && (epoch < f.LastFetchedEpoch || end < f.Offset); epoch < 0 {
			want = kafka.ErrOffsetOutOfRange
		}
	}
	switch {
	case want != kafka.ErrNone, diverges:
	case !r.leading() && (f.Offset < r.logStart() && !f.RackAware || f.Offset > r.leo) && f.CurrentLeaderEpoch == NoEpoch:
		want = kafka.ErrNotLeaderOrFollower
	case f.Offset < r.logStart(), f.Offset > r.leo:
		want = kafka.ErrOffsetOutOfRange
		invariant.Expect(r.leading() == (a.LogStart == -1), "replica: only a follower returns its log start offset with OFFSET_OUT_OF_RANGE")
	case !r.leading() && f.Offset > r.hw, f.ReadCommitted && r.truncating():
		want = kafka.ErrOffsetNotAvailable
	case f.Offset < r.log.LogStart():
		invariant.Expect(a.Available == 0 && (a.Remote == nil || a.Plan.From == f.Offset && a.Plan.UpTo <= r.visibleEnd(f.ReadCommitted)), "replica: a remote read is wrong")
		return
	default:
		end, nearest := r.visibleEnd(f.ReadCommitted), r.follower(f.Nearest)
		invariant.Expect(a.HighWatermark == r.hw && a.LogStart == r.logStart() && (a.Available > 0) == (f.Offset < end) && a.Aborted == (f.ReadCommitted && f.Offset < end) &&
			(f.Offset >= end || a.Plan.From == f.Offset && a.Plan.UpTo == end), "replica: a fetch has a wrong range")
		invariant.Expect(a.Elsewhere == (f.Elsewhere && nearest != nil && nearest.logStart <= f.Offset && f.Offset <= nearest.leo), "replica: the preferred read replica is wrong")
	}
	invariant.Expect(a.Code == want && (a.Diverging.Epoch >= 0) == diverges, "replica: a fetch has a wrong result")
}

func (r *Replica) auditListOffset(q ListOffset, a *ListOffsetAnswer) {
	if want := r.roleError(q.CurrentLeaderEpoch, !q.Debug); want != kafka.ErrNone {
		invariant.Expect(a.Code == want && !a.Searches, "replica: ListOffsets ignores the role")
		return
	}
	end, settled, root := r.visibleEnd(q.ReadCommitted), q.Debug || r.hw >= r.epochStart, r.tieredRoot()
	if q.Debug {
		end = r.leo
	}
	var ok bool
	switch uploaded := root != nil && !root.Empty(); {
	case q.Timestamp == TimestampLatest:
		ok = settled && a.Code == kafka.ErrNone && a.Offset == end && a.LeaderEpoch == r.role.LeaderEpoch || !settled && a.Code == kafka.ErrOffsetNotAvailable
	case q.Timestamp == TimestampEarliest, q.Timestamp == TimestampEarliestPendingUpload && !uploaded && r.tiered():
		ok = a.Offset == r.logStart()
	case q.Timestamp == TimestampEarliestLocal:
		ok = a.Offset == max(r.logStart(), r.log.LogStart())
	case q.Timestamp == TimestampLatestTiered:
		ok = uploaded && a.Offset == root.End-1 || !uploaded && a.Offset == -1
	case q.Timestamp == TimestampEarliestPendingUpload:
		ok = uploaded && a.Offset == root.End || !uploaded && a.Offset == -1
	case q.Timestamp < 0 && q.Timestamp != TimestampMax:
		ok = a.Code == kafka.ErrInvalidRequest
	case a.Searches:
		s := &a.Search
		ok = r.logStart() <= s.From && s.From < end && s.UpTo == end && (s.NotFound == kafka.ErrNone) == settled && (settled || !s.Max) && (s.Remote != nil) == (s.From < r.log.LogStart())
	default:
		ok = a.Offset == -1 && (a.Code == kafka.ErrNone) == settled
	}
	invariant.Expect(ok, "replica: ListOffsets has a wrong result")
}

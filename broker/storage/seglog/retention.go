package seglog

import (
	"cmp"
	"math"
	"slices"

	"github.com/moldau/moldau/internal/base/invariant"
)

// Expiry lists the segments that retention may delete.
type Expiry struct {
	Bases    []int64 // base offsets of the segments, oldest first
	LogStart int64   // log start offset after the deletion
	// Roll is set if all segments have expired, including the active segment, and nothing is
	// Outstanding. The active segment must be rolled before it can be deleted. Call Roll, and call
	// Expired again once the roll is written.
	Roll bool
}

// Expired applies retention at the wall time nowWall. It returns whole segments, oldest first, that
// end at or below the high watermark hw and that are below the log start offset, exceed the size
// limit or exceed the time limit. Unless the cleanup policy includes delete, it returns only
// segments below the log start offset.
func (l *Log) Expired(nowWall, hw int64) Expiry {
	if !l.cfg.Delete {
		return l.expired(nowWall, hw, -1, -1, nil)
	}
	return l.expired(nowWall, hw, l.cfg.RetentionMs, l.cfg.RetentionBytes, l.largestTimestamp)
}

// ExpiredLocally is like Expired for a tiered log. It applies the local retention limits to the
// segments that end at or below upTo, and measures their age from LocalTimestamp.
func (l *Log) ExpiredLocally(nowWall, upTo, retentionMs, retentionBytes int64) Expiry {
	return l.expired(nowWall, upTo, retentionMs, retentionBytes, l.LocalTimestamp)
}

// LocalTimestamp returns the wall time from which a tiered log measures the age of segment n, for
// uploads and the local retention. It is the largest timestamp, but not later than the last append.
// A record with a future timestamp would otherwise keep all later segments on the disk.
func (l *Log) LocalTimestamp(n int) int64 {
	s := &l.segments[n]
	appended := max(s.Created, l.appended)
	if n < len(l.segments)-1 {
		appended = l.segments[n+1].Created
	}
	if s.MaxTimestamp < 0 {
		return appended
	}
	return min(s.MaxTimestamp, appended)
}

// Epochs returns the leader epochs from the log start offset on.
func (l *Log) Epochs() EpochCache { return l.epochs }

// ReadableSize estimates the size of the records from the log start offset on. It assumes that the
// records of a segment have equal sizes.
func (l *Log) ReadableSize() int64 {
	size := l.Size()
	for n := 0; n < len(l.segments) && l.segments[n].Base < l.logStart; n++ {
		s, end := &l.segments[n], l.segmentEnd(n)
		if end > s.Base {
			size -= int64(float64(s.Size) * (float64(min(l.logStart, end)-s.Base) / float64(end-s.Base)))
		}
	}
	return size
}

// BelowStart is like Expired for a replica that does not apply retention itself. It returns only
// segments below the log start offset.
func (l *Log) BelowStart() Expiry { return l.expired(0, l.logStart, -1, -1, nil) }

// expired implements Expired. A limit of -1 does not apply. timestamp returns the time from which
// retentionMs is measured for a segment.
func (l *Log) expired(nowWall, hw, retentionMs, retentionBytes int64, timestamp func(n int) int64) Expiry {
	x := Expiry{LogStart: l.logStart}
	surplus := int64(0) // bytes above the size limit
	if retentionBytes >= 0 {
		surplus = l.Size() - retentionBytes
	}
	n, keep := 0, int64(math.MaxInt64)
	if l.undo.Len() > 0 {
		keep = l.undo.Front().segment.Base // a failed append makes it active again
	}
	for ; n < len(l.segments); n++ {
		s, end, active := &l.segments[n], l.segmentEnd(n), n == len(l.segments)-1
		if end > hw || s.Base >= keep || s.Size == 0 && active {
			break
		}
		oversize := retentionBytes >= 0 && surplus >= s.Size
		old := retentionMs >= 0 && nowWall-timestamp(n) > retentionMs
		if !oversize && !old && end > l.logStart {
			break
		}
		surplus -= s.Size
		x.LogStart = max(x.LogStart, end)
	}
	if n == len(l.segments) {
		n, x.Roll = n-1, true
		x.LogStart = max(l.logStart, l.segments[n].Base)
	}
	for i := range n {
		x.Bases = append(x.Bases, l.segments[i].Base)
	}
	return x
}

// largestTimestamp returns the timestamp that time-based retention uses for segment n. A segment
// without record timestamps uses the creation time of the next segment, which was created after the
// last write. The active segment has no successor and uses its own creation time, which at worst
// rolls it too early.
func (l *Log) largestTimestamp(n int) int64 {
	s := &l.segments[n]
	switch {
	case s.MaxTimestamp >= 0:
		return s.MaxTimestamp
	case n < len(l.segments)-1:
		return l.segments[n+1].Created
	}
	return s.Created
}

// Delete removes the segments that Expired or BelowStart returned, and returns the operation. The
// caller must already have raised the log start offset to Expiry.LogStart.
func (l *Log) Delete(bases []int64) Op {
	n := len(bases)
	invariant.Check(n < len(l.segments) && l.segments[n].Base <= l.logStart, "delete %d of %d segments, log start %d",
		n, len(l.segments), l.logStart)
	for i, base := range bases {
		invariant.Check(l.segments[i].Base == base, "segment %d is not the oldest", base)
	}
	l.segments = slices.Clone(l.segments[n:])
	return Op{Kind: OpDeleteSegments, Bases: bases}
}

// Exchanged records that the cleaner replaced the segments from now.Base up to next with the
// segment now. Segments that Delete has already removed do not come back, except as part of a
// segment that was merged with others.
func (l *Log) Exchanged(now Segment, next int64) {
	i, _ := slices.BinarySearchFunc(l.segments, now.Base, compareBase)
	k, _ := slices.BinarySearchFunc(l.segments, next, compareBase)
	if i == k || k == len(l.segments) {
		return // the segments were deleted, or the log was truncated in the meantime
	}
	l.segments = slices.Concat(l.segments[:i], []Segment{now}, l.segments[k:])
	l.tail.dropBelow(next)
}

func compareBase(s Segment, base int64) int { return cmp.Compare(s.Base, base) }

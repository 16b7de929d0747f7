package logdir

import (
	"sync/atomic"

	"github.com/moldau/moldau/broker/storage/seglog"
)

// readEndsLen is the number of readers at different offsets of a partition that can continue
// without an index search.
const readEndsLen = 4

// readEnds caches where the last reads of a partition ended, because a consumer's next read usually
// starts there.
type readEnds [readEndsLen]atomic.Pointer[readEnd]

type readEnd struct {
	next int64 // offset
	at   seglog.Position
	s    *segment
	cuts int64 // the partition's truncation count; a later truncation invalidates the position
	// The size and the end offset of the rest of an extent whose reader has stopped early, or 0.
	unusedBytes, unusedUpTo int64
}

func (r *readEnds) slot(offset int64) *atomic.Pointer[readEnd] {
	const golden = 0x9e3779b97f4a7c15 // spreads evenly spaced offsets
	return &r[uint64(offset)*golden>>32%readEndsLen]
}

// note records where a read ended.
func (r *readEnds) note(e *Extent) {
	if e.Len > 0 && e.Next >= 0 {
		r.noteAt(e, e.Len, e.Next)
	}
}

func (r *readEnds) noteAt(e *Extent, n, next int64) {
	at := seglog.Position{Segment: e.s.base, Byte: e.Off + n}
	end := &readEnd{next: next, at: at, s: e.s, cuts: e.cuts}
	if e.Next > next {
		end.unusedBytes = e.Len - n
		end.unusedUpTo = e.Next
	}
	r.slot(next).Store(end)
}

// StopsAt records that the reader uses only the first n bytes, and that the batch after them begins at the
// offset next. A read from there needs no search. The extent must still be as Read returned it.
func (e *Extent) StopsAt(n, next int64) {
	if e.s != nil {
		e.s.p.ends.noteAt(e, n, next)
	}
}

// clear forgets all positions.
func (r *readEnds) clear() {
	for i := range r {
		r[i].Store(nil)
	}
}

// find returns the position in s at which a read from offset starts, if an earlier read ended
// there.
func (r *readEnds) find(s *segment, offset, cuts int64) seglog.Position {
	if end := r.slot(offset).Load(); end != nil && end.next == offset && end.s == s && end.cuts == cuts {
		return end.at
	}
	return seglog.Unknown()
}

// shorten ends a read where the extent of the preceding read ended, which needs no search either. It keeps
// at least half of the bytes that the plan allows.
func (r *readEnds) shorten(plan *seglog.ReadPlan, s *segment, cuts int64) {
	end := r.slot(plan.From).Load()
	if end == nil || end.next != plan.From || end.s != s || end.cuts != cuts {
		return
	}
	if end.unusedBytes > int64(plan.MaxBytes/2) && end.unusedUpTo < plan.UpTo {
		plan.UpTo = end.unusedUpTo
		plan.End = seglog.Position{Segment: s.base, Byte: end.at.Byte + end.unusedBytes}
	}
}

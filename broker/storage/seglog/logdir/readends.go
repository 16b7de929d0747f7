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
}

func (r *readEnds) slot(offset int64) *atomic.Pointer[readEnd] {
	const golden = 0x9e3779b97f4a7c15 // spreads evenly spaced offsets
	return &r[uint64(offset)*golden>>32%readEndsLen]
}

// note records where a read ended.
func (r *readEnds) note(e *Extent) {
	if e.Len > 0 && e.Next >= 0 {
		r.slot(e.Next).Store(&readEnd{next: e.Next, at: seglog.Position{Segment: e.s.base, Byte: e.Off + e.Len}, s: e.s, cuts: e.cuts})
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

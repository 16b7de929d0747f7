package seglog

import (
	"sort"

	"github.com/moldau/moldau/internal/base/ring"
	"github.com/moldau/moldau/internal/simhook/bound"
)

// tailLenMax is the number of recent batches whose positions are cached, so that readers at the end
// of the log need no index lookup.
const tailLenMax = 128

// tailEntry is the location of a batch.
type tailEntry struct {
	first, last       int64
	segment, position int64
	size              int64
}

// tail holds the newest batches, ascending and contiguous.
type tail struct {
	entries ring.Ring[tailEntry]
}

func (t *tail) push(e tailEntry) {
	if t.entries.Len() == bound.Of("log.tail", tailLenMax, 1, 4) {
		t.entries.PopFront()
	}
	*t.entries.Push() = e
}

func (t *tail) truncate(from int64) {
	for t.entries.Len() > 0 && t.entries.Back().last >= from {
		t.entries.PopBack()
	}
}

// dropBelow drops the batches below offset, whose positions have changed.
func (t *tail) dropBelow(offset int64) {
	for t.entries.Len() > 0 && t.entries.Front().first < offset {
		t.entries.PopFront()
	}
}

// find returns the batch that contains offset.
func (t *tail) find(offset int64) (tailEntry, bool) {
	n := t.entries.Len()
	if n == 0 || offset < t.entries.Front().first || offset > t.entries.Back().last {
		return tailEntry{}, false
	}
	if back := t.entries.Back(); offset >= back.first {
		return *back, true
	}
	i := sort.Search(n, func(i int) bool { return t.entries.At(i).last >= offset })
	return *t.entries.At(i), true
}

// Forget drops the cached batch positions and frees the memory reserved for future batches. Call it
// for an idle log.
func (l *Log) Forget() {
	l.tail = tail{}
	if l.undo.Len() == 0 {
		l.undo.Reset()
	}
}

// StartOf returns the position of the batch that contains offset, if the position is cached or a
// segment starts there.
func (l *Log) StartOf(offset int64) Position {
	if e, ok := l.tail.find(offset); ok {
		return Position{Segment: e.segment, Byte: e.position}
	}
	if s := &l.segments[l.segmentAt(offset)]; s.Base == offset && offset < l.next {
		return Position{Segment: s.Base}
	}
	return Unknown()
}

// EndOf returns the position after the batch that ends just below offset, if the position is cached
// or a segment ends there.
func (l *Log) EndOf(offset int64) Position {
	if e, ok := l.tail.find(offset - 1); ok {
		if e.last != offset-1 {
			return Unknown()
		}
		return Position{Segment: e.segment, Byte: e.position + e.size}
	}
	i := l.segmentAt(offset - 1)
	if s := &l.segments[i]; offset > s.Base && offset == l.segmentEnd(i) {
		return Position{Segment: s.Base, Byte: s.Size}
	}
	return Unknown()
}

// segmentEnd returns one past the last offset of segment i.
func (l *Log) segmentEnd(i int) int64 {
	if i+1 < len(l.segments) {
		return l.segments[i+1].Base
	}
	return l.next
}

// BytesBetween returns the number of bytes from the batch that contains from up to the offset upTo.
// The result is exact for cached batches and otherwise estimated from segment sizes. It is at least
// 1 if from < upTo.
func (l *Log) BytesBetween(from, upTo int64) int64 {
	if from >= upTo {
		return 0
	}
	i, j := l.segmentAt(from), l.segmentAt(upTo-1)
	n := l.byteOf(j, upTo, true) - l.byteOf(i, from, false)
	for ; i < j; i++ {
		n += l.segments[i].Size
	}
	return max(n, 1)
}

// byteOf returns the position in segment i at which the batch that contains offset starts. If end
// is set, it returns the position at which the batch just below offset ends.
func (l *Log) byteOf(i int, offset int64, end bool) int64 {
	s := &l.segments[i]
	if end {
		if e, ok := l.tail.find(offset - 1); ok {
			return e.position + e.size
		}
	} else if e, ok := l.tail.find(offset); ok {
		return e.position
	}
	last, size := l.segmentEnd(i), s.Size
	if t := &l.tail.entries; t.Len() > 0 && t.Front().segment == s.Base {
		last, size = t.Front().first, t.Front().position
	}
	if offset <= s.Base || last <= s.Base {
		return 0
	}
	if offset >= last {
		return size
	}
	return int64(float64(size) * (float64(offset-s.Base) / float64(last-s.Base)))
}

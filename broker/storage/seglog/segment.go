package seglog

import (
	"math"

	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/internal/simhook/mark"
)

// EmptySegment returns an empty segment at base, created at the wall time nowWall (ms).
func EmptySegment(base, nowWall int64) Segment {
	return Segment{
		Base: base, MaxTimestamp: -1, MaxTimestampOffset: -1, FirstTimestamp: -1, Created: nowWall, IndexedTimestamp: -1,
	}
}

// addIndexed accounts for one batch at the end of the segment and returns its index entries. As in
// Kafka, entries are due when more than interval bytes were appended since the last entry, not
// counting this batch. A time entry is due only if the largest timestamp has increased.
func (s *Segment) addIndexed(b *Batch, interval int64) (index IndexEntry, hasIndex bool, tm TimeEntry, hasTime bool) {
	s.noteTime(b)
	if s.SinceIndex > interval {
		index, hasIndex = IndexEntry{Offset: b.LastOffset(), Position: s.Size}, true
		s.IndexEntries++
		s.SinceIndex = 0
		tm, hasTime = s.timeEntry()
	}
	s.Size += b.Size
	s.SinceIndex += b.Size
	return index, hasIndex, tm, hasTime
}

// AddBatch accounts for a batch at the segment's end. It leaves the index entries to the caller.
func (s *Segment) AddBatch(h *batch.Header) {
	if s.Size == 0 && h.Count > 0 {
		s.FirstTimestamp = h.MaxTimestamp
	}
	if h.MaxTimestamp > s.MaxTimestamp && h.Count > 0 {
		s.MaxTimestamp, s.MaxTimestampOffset = h.MaxTimestamp, h.LastOffset()
	}
	s.Size += int64(h.Size())
	s.SinceIndex += int64(h.Size())
}

// noteTime records the timestamp of the batch at the end of the segment.
func (s *Segment) noteTime(b *Batch) {
	if b.Empty {
		return
	}
	if s.Size == 0 {
		s.FirstTimestamp = b.MaxTimestamp
	}
	if b.MaxTimestamp > s.MaxTimestamp {
		s.MaxTimestamp, s.MaxTimestampOffset = b.MaxTimestamp, b.LastOffset()
	}
}

// timeEntry returns the next time index entry if the largest timestamp has increased since the last
// entry.
func (s *Segment) timeEntry() (TimeEntry, bool) {
	if s.MaxTimestamp <= s.IndexedTimestamp {
		return TimeEntry{Offset: -1}, false
	}
	s.IndexedTimestamp = s.MaxTimestamp
	s.TimeEntries++
	return TimeEntry{Timestamp: s.MaxTimestamp, Offset: s.MaxTimestampOffset}, true
}

// full reports whether an append needs a new segment. The append has size bytes, ends at offset
// last and has the largest timestamp maxTimestamp.
func (s *Segment) full(cfg *Config, nowWall, size, last, maxTimestamp int64) bool {
	if last-s.Base > math.MaxInt32 {
		mark.Hit("log.roll-at-relative-offset")
		return true
	}
	if s.Size == 0 {
		return false
	}
	age := nowWall - s.Created
	switch {
	case s.FirstTimestamp > nowWall: // a future timestamp must not keep the segment open
		age = max(age, maxTimestamp-s.FirstTimestamp)
	case s.FirstTimestamp >= 0:
		age = maxTimestamp - s.FirstTimestamp
	}
	return s.Size > cfg.SegmentBytes-size ||
		age > cfg.SegmentMs-cfg.jitter(s.Base) ||
		s.IndexEntries >= cfg.IndexBytes/IndexEntryLen ||
		s.TimeEntries >= cfg.IndexBytes/TimeEntryLen-1 // the last entry is reserved for the roll
}

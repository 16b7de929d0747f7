package segfile

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/seglog"
)

// CutPoint describes the segment as it will be after a truncation to offset. A batch that contains
// offset is removed entirely, so end, the new log end offset, may be lower than offset. nowWall is
// used for Segment.Created. ErrCorrupt means that the batches do not show which data remains or
// where it ends.
func (r *Reader) CutPoint(offset, nowWall int64) (end int64, last seglog.Segment, err error) {
	entry, err := r.indexed(offset)
	if err != nil {
		return 0, last, err
	}
	position, head, err := r.findFrom(entry, offset)
	if err != nil {
		return 0, last, err
	}
	staying := NewReader(r.fsys, r.seg, r.index, r.f, position)
	staying.holes, staying.skipHoles = r.holes, r.skipHoles
	last, end, err = staying.Summarize(nowWall)
	if err == nil && end != offset {
		err = holds(&r.headers, position, head, end, offset)
	}
	return end, last, err
}

// holds checks that the batch at position follows the offset end and contains offset. That is
// always true unless a header is corrupt.
func holds(h *headers, position int64, head batch.Header, end, offset int64) error {
	if end > offset || position >= h.size || !seglog.Follows(end, head.BaseOffset, head.LastOffset()) || head.LastOffset() < offset {
		return fmt.Errorf("%w: %s: the batches below position %d end at offset %d, and no later batch contains offset %d", ErrCorrupt, h.f.Name(), position, end, offset)
	}
	buf := make([]byte, head.Size()) // the batch ends within the segment
	if _, err := h.f.ReadAt(buf, position); err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	again, err := batch.ParseHeader(buf)
	if err == nil {
		err = batch.CheckCRC(buf)
	}
	if err == nil && again != head {
		err = errors.New("two reads differ")
	}
	if err != nil {
		return fmt.Errorf("%w: %s, position %d: %w", ErrCorrupt, h.f.Name(), position, err)
	}
	return nil
}

// Summarize describes the Reader's bytes as a segment and returns the offset after them. It relies
// mostly on the indexes, and reads all headers if the indexes are wrong.
func (r *Reader) Summarize(nowWall int64) (last seglog.Segment, next int64, err error) {
	last, err = r.IndexedPart(nowWall)
	if err == nil {
		err = r.addRest(&last)
	}
	if errors.Is(err, ErrCorrupt) {
		r.entry, last = seglog.IndexEntry{}, seglog.EmptySegment(r.base, nowWall)
		err = r.addRest(&last)
	}
	if err != nil {
		return last, r.next, err
	}
	return last, r.next, r.countBelow(&last)
}

// IndexedPart describes the segment up to a late entry of the time index, reading only a few
// headers. The first timestamp comes from the first batch. The largest timestamp comes from that
// entry, and is checked against its batch. Later entries of the offset index prove nothing, because
// a power loss may have removed their time entries. Without entries, the result is an empty segment.
func (r *Reader) IndexedPart(nowWall int64) (seglog.Segment, error) {
	info := seglog.EmptySegment(r.base, nowWall)
	entry, err := r.indexedBelow(r.size - 1)
	if err != nil || entry.Position == 0 {
		return info, err
	}
	latest, ok, err := r.skippableTime(func(e seglog.TimeEntry) bool { return e.Offset <= entry.Offset })
	if err != nil || !ok {
		return info, err
	}
	first, err := r.read(0)
	if err != nil {
		return info, err
	}
	if r.entry, err = r.indexed(latest.Offset); err != nil {
		return info, err
	}
	entry = r.entry
	_, head, err := r.find(entry.Position, latest.Offset)
	if err != nil {
		return info, err
	}
	if head.LastOffset() != latest.Offset || head.MaxTimestamp != latest.Timestamp {
		return info, fmt.Errorf("%w: %s: no batch has the timestamp %d at offset %d", ErrCorrupt, r.f.Name(), latest.Timestamp, latest.Offset)
	}
	if r.entry = entry; entry.Position == 0 {
		return info, nil
	}
	info.Size, info.FirstTimestamp = entry.Position, first.MaxTimestamp
	info.MaxTimestamp, info.MaxTimestampOffset = latest.Timestamp, latest.Offset
	return info, nil
}

// addRest adds to info the batches after those that it already describes.
func (h *headers) addRest(info *seglog.Segment) error {
	for info.Size < h.size {
		head, err := h.read(info.Size)
		if err != nil {
			return err
		}
		info.AddBatch(&head)
	}
	return nil
}

// countBelow counts the index entries that remain when the segment is truncated to the size in
// info.
func (r *Reader) countBelow(info *seglog.Segment) error {
	fsys, x := r.fsys, r.index
	x.mu.RLock()
	offsets, times, offsetsIn, timesIn := slices.Clone(x.offsets), slices.Clone(x.times), x.offsetsIn, x.timesIn
	x.mu.RUnlock()
	var last seglog.IndexEntry
	stays := func(e seglog.IndexEntry) bool { return e.Position < info.Size }
	_, _, err := searchFile(fsys, r.seg.Name(seglog.IndexSuffix), offsetsIn, seglog.IndexEntryLen, func(n int, at func(int) []byte) (bool, bool) {
		info.IndexEntries, last = front(n, func(i int) seglog.IndexEntry { return seglog.IndexEntryAt(at(i), r.base, 0) }, stays)
		return true, true
	})
	if err != nil {
		return err
	}
	if n, e := front(len(offsets), func(i int) seglog.IndexEntry { return offsets[i] }, stays); n > 0 {
		info.IndexEntries, last = info.IndexEntries+n, e
	}
	info.SinceIndex = info.Size - last.Position
	timeStays := func(e seglog.TimeEntry) bool {
		return e.Timestamp <= info.MaxTimestamp && e.Offset <= info.MaxTimestampOffset
	}
	_, _, err = searchFile(fsys, r.seg.Name(seglog.TimeIndexSuffix), timesIn, seglog.TimeEntryLen, func(n int, at func(int) []byte) (bool, bool) {
		n, e := front(n, func(i int) seglog.TimeEntry { return seglog.TimeEntryAt(at(i), r.base, 0) }, timeStays)
		if n > 0 {
			info.TimeEntries, info.IndexedTimestamp = n, e.Timestamp
		}
		return true, true
	})
	if n, e := front(len(times), func(i int) seglog.TimeEntry { return times[i] }, timeStays); n > 0 {
		info.TimeEntries, info.IndexedTimestamp = info.TimeEntries+n, e.Timestamp
	}
	return err
}

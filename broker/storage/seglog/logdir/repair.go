package logdir

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/segfile"
	"github.com/moldau/moldau/disk/vfs"
)

// ErrNotPatched means that a hole cannot be filled in place. Its segment must be rewritten.
var ErrNotPatched = errors.New("the hole cannot be filled in place")

// Batches returns verified batches as they are stored, starting with the batch that contains from.
// They are at least one batch, and otherwise at most maxBytes. The error is a *HoleError if from is
// in a hole, and ErrOutOfRange if the log does not have from.
func (v *CleanView) Batches(from int64, maxBytes int) (b []byte, err error) {
	b, err = v.batches(from, maxBytes)
	if known := new(HoleError); errors.Is(err, ErrCorrupt) && !errors.As(err, &known) {
		v.p.IsolateAt(from)
		b, err = v.batches(from, maxBytes)
	}
	if v.p.cuts.Load() != v.Cuts {
		return nil, ErrChanged
	}
	return b, err
}

func (v *CleanView) batches(from int64, maxBytes int) ([]byte, error) {
	if from >= v.End || from < v.Segments[0].Base {
		return nil, v.p.wrapRead(fmt.Errorf("offset %d: %w", from, ErrOutOfRange))
	}
	e, err := v.p.Read(seglog.ReadPlan{From: from, UpTo: v.End, MaxBytes: maxBytes, AtLeastOne: true, Start: seglog.Unknown(), End: seglog.Unknown()})
	if e != nil {
		defer e.Release()
		b := make([]byte, e.Len)
		n, failed := e.File.ReadAt(b, e.Off)
		if b = v.Valid(b[:n], from); len(b) > 0 {
			return b, nil
		}
		err = cmp.Or(failed, io.ErrUnexpectedEOF)
	}
	if errors.Is(err, ErrCorrupt) || v.p.d.Err() != nil {
		return nil, err
	}
	// A short or unreadable file may also be a hole.
	return nil, v.p.wrapRead(errors.Join(fmt.Errorf("%w: no valid batch contains offset %d", ErrCorrupt, from), err))
}

// Valid returns the longest prefix of batches that can stand in this log at the offset from. The
// first batch contains from, the offsets are contiguous, the checksums are correct, and the leader
// epochs are those of this log. The batches therefore hold this log's records (rule P3).
func (v *CleanView) Valid(batches []byte, from int64) []byte {
	size := 0
	for next := from; next < v.End; {
		h, b, _, err := batch.Next(batches[size:])
		if err != nil || batch.CheckCRC(b) != nil || !v.hasEpoch(&h) {
			break
		}
		if size == 0 && h.BaseOffset >= 0 && h.BaseOffset < from && h.LastOffset() >= from {
			next = h.BaseOffset
		}
		if !seglog.Follows(next, h.BaseOffset, h.LastOffset()) {
			break
		}
		size, next = size+len(b), h.NextOffset()
	}
	return batches[:size]
}

// Patch overwrites a hole of segment i with batches that Valid has accepted, and syncs the file. It
// changes no byte outside the hole, so a crash at any point loses nothing. It also works on the
// active segment.
//
// Patch returns ErrNotPatched unless the batches are provably the ones that the hole held. A replica
// that has compacted the same offsets differently could otherwise revive a deleted key.
func (v *CleanView) Patch(i int, hole Hole, batches []byte) (err error) {
	if int64(len(batches)) != hole.Size {
		return ErrNotPatched
	}
	d, s := v.p.d, v.segs[i]
	if err := v.onLane(i, s.dropTail); err != nil { // a segment with a hole gets no new tail
		return err
	}
	// A descriptor of its own keeps this sync from consuming an error that the committer must see.
	f, err := d.files.Open(s.Name(seglog.LogSuffix))
	if err != nil {
		return v.unlessChanged(i, err)
	}
	defer func() { err = cmp.Or(err, f.Close()) }()
	stored := make([]byte, hole.Size)
	if segfile.ReadSalvaging(f, stored, hole.Position) != nil {
		clear(stored)
	}
	if !original(batches, stored, hole) {
		return ErrNotPatched
	}
	err = v.onLane(i, func() error { // no truncation can start between the check and the write
		if _, err := f.WriteAt(batches, hole.Position); err != nil {
			return fmt.Errorf("%w: %w", ErrNotPatched, err)
		}
		return nil
	})
	if err != nil {
		return err
	}
	// This sync guarantees that the batches are durable before the record of the hole is removed.
	err = f.Sync()
	if vfs.IsFull(err) { // the hole stays, and the segment's own descriptor reports the failure too
		return fmt.Errorf("%w: %w", ErrNotPatched, err)
	}
	if err != nil {
		d.fail(err)
		return err
	}
	if segfile.ReadSalvaging(f, stored, hole.Position) != nil || !slices.Equal(stored, batches) {
		return fmt.Errorf("%w: %s does not return the bytes that were written at position %d", ErrNotPatched, f.Name(), hole.Position)
	}
	return v.onLane(i, func() error {
		s.dropHoles(func(h Hole) bool { return h == hole })
		v.p.corruption.repairs.Add(1)
		return nil
	})
}

// original reports whether batches, which have the size of a hole, are the batches that the hole
// held. stored is the corrupt content. A batch that compaction has not changed is the same on all
// replicas, and would be smaller here if this replica had compacted it. Any other batch must share
// its checksum with the corrupt content.
func original(batches, stored []byte, hole Hole) bool {
	next := hole.From
	for len(batches) > 0 {
		h, b, rest, err := batch.Next(batches)
		if err != nil || h.BaseOffset != next || !h.Unchanged() && !h.SharesChecksum(stored[:len(b)]) {
			return false
		}
		batches, stored, next = rest, stored[len(b):], h.NextOffset()
	}
	return next == hole.To
}

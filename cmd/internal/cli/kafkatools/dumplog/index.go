package dumplog

import (
	"fmt"
	"path/filepath"
	"slices"

	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/internal/client/admin"
)

// indexBytesMax limits the size of an index or a producer snapshot.
const indexBytesMax = 1 << 30

func readAll(path string) ([]byte, error) {
	f, err := Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	if f.size > indexBytesMax {
		return nil, fmt.Errorf("cannot read %s: the file is larger than 1 GiB", path)
	}
	b := make([]byte, f.size)
	if _, err := f.file.ReadAt(b, 0); err != nil {
		return nil, fmt.Errorf("cannot read %s: %w", path, admin.Cause(err))
	}
	return b, nil
}

// index prints an offset index or a time index. stem is the segment's path without ".log".
func (d *dumper) index(path, stem string, base int64) error {
	b, err := readAll(path)
	if err != nil {
		return err
	}
	log, err := Open(stem + ".log")
	if err != nil {
		return err
	}
	defer log.Close()
	size, dump := seglog.IndexEntryLen, d.offsets
	if filepath.Ext(path) == ".timeindex" {
		size, dump = seglog.TimeEntryLen, d.times
	} else if len(b) < size {
		d.printf("%s is empty.\n", path)
		return nil
	}
	if !d.Has("index-sanity-check") {
		return dump(path, b[:len(b)-len(b)%size], base, log)
	}
	if len(b)%size != 0 {
		return fmt.Errorf("%s is corrupt: its size of %d bytes is not a multiple of %d", path, len(b), size)
	}
	if last := len(b)/size - 1; last >= 0 && !isSane(b, size, base, last) {
		return fmt.Errorf("%s is corrupt: its last entry precedes its first entry or the segment's base offset", path)
	}
	d.printf("%s passed sanity check.\n", path)
	return nil
}

func isSane(b []byte, size int, base int64, last int) bool {
	if size == seglog.IndexEntryLen {
		return seglog.IndexEntryAt(b, base, last).Offset >= base
	}
	e := seglog.TimeEntryAt(b, base, last)
	return e.Offset >= base && e.Timestamp >= seglog.TimeEntryAt(b, base, 0).Timestamp
}

func (d *dumper) offsets(path string, b []byte, base int64, log *File) error {
	var mismatches []string
	for i := range len(b) / seglog.IndexEntryLen {
		e := seglog.IndexEntryAt(b, base, i)
		if i > 0 && e.Offset == base { // the rest is preallocated
			break
		}
		h, found, err := log.Batch(e.Position)
		if err != nil {
			return err
		}
		if found == nil {
			return fmt.Errorf("%s refers to position %d, where its segment has no batch", path, e.Position)
		}
		if h.LastOffset() != e.Offset {
			mismatches = append(mismatches, fmt.Sprintf("  Index offset: %d, log offset: %d", e.Offset, h.LastOffset()))
		}
		if !d.Has("verify-index-only") {
			d.printf("offset: %d position: %d\n", e.Offset, e.Position)
		}
	}
	slices.Reverse(mismatches)
	d.report("Mismatches in :", path, mismatches)
	return nil
}

// times prints a time index. It reads the segment once, because the entries are in offset order.
func (d *dumper) times(path string, b []byte, base int64, log *File) error {
	var mismatches, unordered, missing []string
	at, previous := int64(0), batch.NoTimestamp
	for i := range len(b) / seglog.TimeEntryLen {
		e := seglog.TimeEntryAt(b, base, i)
		if i > 0 && e.Offset == base { // the rest is preallocated
			break
		}
		h, found, err := log.Batch(at)
		for found != nil && h.LastOffset() < e.Offset {
			at += int64(len(found))
			h, found, err = log.Batch(at)
		}
		switch {
		case err != nil:
			return err
		case found == nil:
			missing = append(missing, fmt.Sprintf("Indexed offset: %d, found log offset: -1", e.Offset))
		case h.LastOffset() != e.Offset:
			missing = append(missing, fmt.Sprintf("Indexed offset: %d, found log offset: %d", e.Offset, h.LastOffset()))
		case h.MaxTimestamp != e.Timestamp:
			mismatches = append(mismatches, fmt.Sprintf("  Index timestamp: %d, log timestamp: %d", e.Timestamp, h.MaxTimestamp))
		case previous >= e.Timestamp:
			unordered = append(unordered, fmt.Sprintf("  Index timestamp: %d, Previously indexed timestamp: %d", e.Timestamp, previous))
		}
		if previous = e.Timestamp; !d.Has("verify-index-only") {
			d.printf("timestamp: %d offset: %d\n", e.Timestamp, e.Offset)
		}
	}
	d.report("Found timestamp mismatch in :", path, mismatches)
	d.report("Found out of order timestamp in :", path, unordered)
	d.report("The following indexed offsets are not found in :", path, missing)
	return nil
}

func (d *dumper) transactions(path string) error {
	b, err := readAll(path)
	if err != nil {
		return err
	}
	aborted, err := seglog.ParseTxnIndex(b)
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	for _, t := range aborted {
		d.printf("version: 0 producerId: %d firstOffset: %d lastOffset: %d lastStableOffset: %d\n", t.ProducerID, t.FirstOffset, t.LastOffset, t.LastStableOffset)
	}
	return nil
}

func (d *dumper) producers(path string) error {
	b, err := readAll(path)
	if err != nil {
		return err
	}
	entries, err := seglog.DecodeSnapshot(b)
	if err != nil {
		d.Warnf("%v", err) // Kafka's tool continues with the next file
	}
	for _, e := range entries {
		d.printf("producerId: %d producerEpoch: %d coordinatorEpoch: %d currentTxnFirstOffset: %s lastTimestamp: %d",
			e.ProducerID, e.Epoch, e.CoordinatorEpoch, optionalLong(e.FirstTxnOffset, e.FirstTxnOffset >= 0), e.Timestamp)
		if e.LastOffset >= 0 {
			first := (e.LastSequence - e.OffsetDelta) & (1<<31 - 1) // sequence numbers wrap around
			d.printf(" firstSequence: %d lastSequence: %d lastOffset: %d offsetDelta: %d timestamp: %d", first, e.LastSequence, e.LastOffset, e.OffsetDelta, e.Timestamp)
		}
		d.printf("\n")
	}
	return nil
}

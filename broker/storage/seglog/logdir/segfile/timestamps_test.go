package segfile

import (
	"testing"

	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/disk/memfs"
)

// firstSegment is a segment at offset 0 without index files.
type firstSegment struct{ Segment }

func (firstSegment) Base() int64               { return 0 }
func (firstSegment) Name(suffix string) string { return "/0" + suffix }

func marker(t *testing.T, offset, timestamp int64) []byte {
	b, err := batch.EncodeControl(batch.BuilderOptions{BaseOffset: offset, Control: true}, timestamp, batch.Control{Type: batch.ControlCommit, EndTxn: &batch.EndTxnMarker{}})
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func readerOf(t *testing.T, raw []byte, index *Index) Reader {
	fsys := memfs.New()
	f, err := fsys.Create("/0.log")
	if err == nil {
		_, err = f.WriteAt(raw, 0)
	}
	if err != nil {
		t.Fatal(err)
	}
	return NewReader(fsys, firstSegment{}, index, f, int64(len(raw)))
}

// indexedReader returns a segment with one batch for each timestamp, a complete offset index, and a time index.
func indexedReader(t *testing.T, timestamps []int64, times ...seglog.TimeEntry) *Reader {
	var raw []byte
	var offsets []seglog.IndexEntry
	for offset, timestamp := range timestamps {
		offsets = append(offsets, seglog.IndexEntry{Offset: int64(offset), Position: int64(len(raw))})
		raw = append(raw, marker(t, int64(offset), timestamp)...)
	}
	index := &Index{}
	index.Add(offsets[1:], times)
	return new(readerOf(t, raw, index))
}

// TestSearchIgnoresACorruptTimeEntry checks that wrong offsets in the time index hide no record. The correct entries are
// 50 at offset 0 and 100 at offset 1, and a power loss has removed the entry for 300.
func TestSearchIgnoresACorruptTimeEntry(t *testing.T) {
	for _, corrupt := range [][2]int64{{0, 4}, {3, 1}, {0, 5}, {0, 9}, {4, 5}} {
		open := func() *Reader {
			return indexedReader(t, []int64{50, 100, 300, 50, 100, 200}, seglog.TimeEntry{Timestamp: 50, Offset: corrupt[0]}, seglog.TimeEntry{Timestamp: 100, Offset: corrupt[1]})
		}
		got, err := open().FirstSince(150, 0, 10)
		if err != nil || got.Offset != 2 {
			t.Errorf("with the offsets %v, the first record since 150 is %+v, %v; want offset 2", corrupt, got, err)
		}
		got, err = open().Latest(-1, 0, 10)
		if err != nil || got.Offset != 2 {
			t.Errorf("with the offsets %v, the latest record is %+v, %v; want offset 2", corrupt, got, err)
		}
		info, _, err := open().Summarize(0)
		if err != nil || info.MaxTimestamp != 300 {
			t.Errorf("with the offsets %v, the largest timestamp is %d, %v; want 300", corrupt, info.MaxTimestamp, err)
		}
	}
}

// TestLatestIgnoresEntriesBeyondItsRange checks that only an entry in the range can vouch for the one before it.
// The first entry belongs to offset 0.
func TestLatestIgnoresEntriesBeyondItsRange(t *testing.T) {
	r := indexedReader(t, []int64{50, 70, 50, 100}, seglog.TimeEntry{Timestamp: 50, Offset: 2}, seglog.TimeEntry{Timestamp: 100, Offset: 3})
	got, err := r.Latest(-1, 0, 3)
	if err != nil || got.Offset != 1 {
		t.Errorf("got %+v, %v; want offset 1", got, err)
	}
}

// TestLatestSkipsEmptiedBatches checks the search for the largest timestamp after the cleaner has emptied
// the last batch of a producer. That batch keeps the timestamp of its removed records.
func TestLatestSkipsEmptiedBatches(t *testing.T) {
	removed, err := batch.ParseHeader(marker(t, 1, 200))
	if err != nil {
		t.Fatal(err)
	}
	r := readerOf(t, batch.AppendEmptied(marker(t, 0, 100), removed), &Index{})
	if got, err := r.Latest(-1, 0, 2); err != nil || got.Offset != 0 || got.Timestamp != 100 {
		t.Errorf("got %+v, %v; want offset 0 with timestamp 100", got, err)
	}
}

package segfile

import (
	"slices"
	"testing"

	"github.com/moldau/moldau/broker/batch"
	"github.com/moldau/moldau/broker/seglog"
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

// TestSearchIgnoresACorruptTimeEntry checks that an entry that its batch does not confirm hides no record.
func TestSearchIgnoresACorruptTimeEntry(t *testing.T) {
	raw := slices.Concat(marker(t, 0, 100), marker(t, 1, 300), marker(t, 2, 200))
	for _, corrupt := range []seglog.TimeEntry{{Timestamp: 100, Offset: 2}, {Timestamp: 100, Offset: 9}} {
		index := &Index{}
		index.Add([]seglog.IndexEntry{{Offset: 2, Position: int64(len(raw) / 3 * 2)}}, []seglog.TimeEntry{corrupt})
		r := readerOf(t, raw, index)
		got, err := r.FirstSince(150, 0, 10)
		if err != nil || got.Offset != 1 {
			t.Errorf("with %+v, the first record since 150 is %+v, %v; want offset 1", corrupt, got, err)
		}
		r = readerOf(t, raw, index)
		got, err = r.Latest(-1, 0, 10)
		if err != nil || got.Offset != 1 {
			t.Errorf("with %+v, the latest record is %+v, %v; want offset 1", corrupt, got, err)
		}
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

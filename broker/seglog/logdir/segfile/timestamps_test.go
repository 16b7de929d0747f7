package segfile

import (
	"testing"

	"github.com/moldau/moldau/broker/batch"
	"github.com/moldau/moldau/disk/memfs"
)

// firstSegment is a segment at offset 0 without index files.
type firstSegment struct{ Segment }

func (firstSegment) Base() int64               { return 0 }
func (firstSegment) Name(suffix string) string { return "/0" + suffix }

// TestLatestSkipsEmptiedBatches checks the search for the largest timestamp after the cleaner has emptied
// the last batch of a producer. That batch keeps the timestamp of its removed records.
func TestLatestSkipsEmptiedBatches(t *testing.T) {
	encode := func(offset, timestamp int64) []byte {
		b, err := batch.EncodeControl(batch.BuilderOptions{BaseOffset: offset, Control: true}, timestamp, batch.Control{Type: batch.ControlCommit, EndTxn: &batch.EndTxnMarker{}})
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	removed, err := batch.ParseHeader(encode(1, 200))
	if err != nil {
		t.Fatal(err)
	}
	raw, fsys := batch.AppendEmptied(encode(0, 100), removed), memfs.New()
	f, err := fsys.Create("/0.log")
	if err == nil {
		_, err = f.WriteAt(raw, 0)
	}
	if err != nil {
		t.Fatal(err)
	}
	r := NewReader(fsys, firstSegment{}, &Index{}, f, int64(len(raw)))
	if got, err := r.Latest(-1, 0, 2); err != nil || got.Offset != 0 || got.Timestamp != 100 {
		t.Errorf("got %+v, %v; want offset 0 with timestamp 100", got, err)
	}
}

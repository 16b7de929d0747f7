package logdir

import (
	"testing"

	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/disk/memfs"
)

// TestMissingFirstSegment removes the first segment's file without deleting its records. The rest
// begins above the log start offset, so neither this recovery nor the next may consider the replica
// complete.
func TestMissingFirstSegment(t *testing.T) {
	w, l := fewSegments(t, memfs.New(), false)
	first := l.p.segments()[0].Name(seglog.LogSuffix)
	second := l.p.segments()[1].base
	w.checkpoint(true)
	if err := w.d.Close(false, 0); err != nil {
		t.Fatal(err)
	}
	if err := w.fs.Remove(first); err != nil {
		t.Fatal(err)
	}
	for start := range 3 {
		next, states := reopen(t, w)
		w = next
		st := states[l.id]
		if standing(st) != seglog.Damaged || st.LogStart != second {
			t.Errorf("start %d: %s, log start %d, the second segment begins at %d: %+v", start+1, standing(st), st.LogStart, second, st.Evidence)
		}
		if err := w.d.Close(false, 0); err != nil {
			t.Fatal(err)
		}
	}
}

package compact

import (
	"math"
	"strings"
	"testing"

	"github.com/moldau/moldau/broker/storage/batch"
)

// dead measures the log with NewDead at the time now, with a delete retention of 50 ms.
func (w *written) dead(now int64) *Dead {
	w.t.Helper()
	d := NewDead(NewKeys(1<<16, 0.9), w.codecs, w.aborted, now, w.retention)
	for _, b := range w.batches {
		if err := d.Batch(header(w.t, b), b); err != nil {
			w.t.Fatal(err)
		}
	}
	return d
}

// TestDead checks that the estimate matches the size that a cleaning removes.
func TestDead(t *testing.T) {
	long, by := strings.Repeat("x", 4000), &batch.Producer{ID: 7}
	for _, c := range []struct {
		what        string
		write       func(w *written)
		now         int64
		least, most int64 // dead
		young       bool
	}{
		{"a large record and a small one of the same key", func(w *written) { w.put(batch.BuilderOptions{}, "k="+long, "a=1", "b=1", "k=1") }, 120, 4000, 4100, false},
		{"the small one comes first", func(w *written) { w.put(batch.BuilderOptions{}, "k=1", "a=1", "b=1", "k="+long) }, 120, 5, 50, false},
		{"compressed", func(w *written) {
			w.put(batch.BuilderOptions{Compression: batch.Compression{Codec: batch.CodecZstd}}, "k="+long)
			w.put(batch.BuilderOptions{}, "k=1")
		}, 120, 50, 200, false},
		{"aborted", func(w *written) {
			w.put(batch.BuilderOptions{Producer: by, Transactional: true}, "k="+long)
			w.marker(7, 0)
		}, 120, 4000, 4200, false},
		{"a young tombstone", func(w *written) { w.put(batch.BuilderOptions{}, long+"=") }, 149, 0, 0, true},
		{"an old tombstone", func(w *written) { w.put(batch.BuilderOptions{}, long+"=") }, 150, 4000, 4100, false},
		{"a tombstone and a newer record", func(w *written) { w.put(batch.BuilderOptions{}, long+"=", long+"=v") }, 149, 4000, 4100, false},
	} {
		w := newWritten(t)
		c.write(w)
		if d := w.dead(c.now); d.Bytes < c.least || d.Bytes > c.most || d.Young > 0 != c.young || c.young && d.RipeAt != 150 {
			t.Errorf("%s: %d bytes are dead, and %d young until %d", c.what, d.Bytes, d.Young, d.RipeAt)
		}
	}
}

// TestInfiniteDeleteRetention checks a delete retention so long that the horizon overflows.
func TestInfiniteDeleteRetention(t *testing.T) {
	w := newWritten(t)
	w.retention = math.MaxInt64
	w.put(batch.BuilderOptions{}, "k=", "l=")
	w.put(batch.BuilderOptions{}, "l=1")
	w.clean(1e12).clean(2e12).expect("cleaned twice", `
0-1 0:k=@100
2-2 2:l=1@100
`)
	if d := w.dead(2e12); d.Young == 0 || d.RipeAt != math.MaxInt64 {
		t.Errorf("%+v", d)
	}
}

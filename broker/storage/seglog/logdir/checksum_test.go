package logdir

import (
	"bytes"
	"testing"

	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/vfs"
)

// TestCorruptOffsetsAreIgnored raises the high watermark and the cleaned offset in their checkpoints.
func TestCorruptOffsetsAreIgnored(t *testing.T) {
	for stored, want := range map[string]int64{" 0 10\n": 10, " 0 20\n": 0} { //det:ok independent
		w := newWorld(t, memfs.New(), nil)
		l := w.openWith(30, 1, 100)
		l.p.SetHighWatermark(10)
		l.p.setCleaned(10, l.p.cuts.Load())
		err := w.d.Close(true, 7)
		if err != nil {
			t.Fatal(err)
		}
		for _, file := range []string{seglog.HighWatermarkFile, seglog.CleanerFile} {
			text, err := vfs.ReadFile(w.fs, testRoot+"/"+file, 1<<10)
			if err != nil {
				t.Fatal(err)
			}
			err = vfs.ReplaceFile(w.fs, testRoot, file, bytes.Replace(text, []byte(" 0 10\n"), []byte(stored), 1))
			if err != nil {
				t.Fatal(err)
			}
		}
		n, states := reopen(t, w)
		committed, cleaned := states[l.id].HighWatermark, n.logs[0].p.CleanedOffset()
		if committed != want || cleaned != want {
			t.Errorf("%q: committed up to %d and cleaned up to %d, want %d", stored, committed, cleaned, want)
		}
	}
}

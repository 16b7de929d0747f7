package logdir

import (
	"slices"
	"sync"
	"testing"

	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/vfs"
)

// writeBackRecorder is a file system that records the lengths of the requested write-backs.
type writeBackRecorder struct {
	*memfs.FS
	mu      sync.Mutex
	lengths []int64
}

func (r *writeBackRecorder) StartWriteBack(_ string, n int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.lengths = append(r.lengths, n)
}

func (r *writeBackRecorder) requested() []int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.lengths)
}

func TestJournaledBytesAreWrittenBackInPieces(t *testing.T) {
	const pieces, appendBytes = 3, writeBackBytes / 16
	fsys := &writeBackRecorder{FS: memfs.New()}
	w := newWorld(t, fsys, func(c *Config) {
		c.DirectFilesMax, c.JournalBlockBytes, c.JournalBytes, c.lazyJournal = -1, 2<<20, 4<<20, false
	})
	w.open()
	w.drain()
	w.create(1, syncOptions())
	l := w.logs[0]
	l.log = seglog.NewLog(seglog.DefaultConfig(), EmptyState(w.clk.Wall()))
	for range pieces * writeBackBytes / appendBytes {
		w.d.Submit([]Order{l.appendOrder(1, appendBytes)})
		w.settle()
		w.drain()
		w.drain() // the first call may precede the tick that it causes
	}
	lengths := fsys.requested()
	if len(lengths) != pieces {
		t.Errorf("write-backs of %v bytes, want %d of them", lengths, pieces)
	}
	for i, n := range lengths {
		if n%vfs.PageBytes != 0 || n/writeBackBytes != int64(i+1) {
			t.Errorf("write-back %d covers %d bytes", i, n)
		}
	}
	if err := w.d.Close(true, 1); err != nil {
		t.Error(err)
	}
}

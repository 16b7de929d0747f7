package logdir

import (
	"sync"

	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/disk/vfs"
)

// The journal makes appends durable while their segments' pages stay unwritten. If those pages accumulate, the
// kernel or the recycling of the journal writes them all at once, and commits wait behind them. The background
// lane therefore starts their write-back early, in small pieces. Durability never depends on it.

// writeBackBytes is the number of journaled bytes of a segment after which their write-back starts.
const writeBackBytes = 256 << 10

// writeBackFS is a file system that can start the write-back of a file's first n bytes.
type writeBackFS interface {
	StartWriteBack(name string, n int64)
}

// writeBack passes segments from the committer to the background lane, without waking it.
type writeBack struct {
	fsys writeBackFS // nil if the file system cannot start a write-back

	mu  sync.Mutex
	due []*segment // each at most once: see segment.writeBackDue
}

// note accounts for an item that is in the journal. Only the committer may call it.
func (w *writeBack) note(it *item) {
	if w.fsys == nil || len(it.entries) == 0 {
		return
	}
	s := it.segments[len(it.segments)-1]
	s.sinceWriteBack += int64(it.inline)
	if s.sinceWriteBack < writeBackBytes {
		return
	}
	s.sinceWriteBack = 0
	w.mu.Lock()
	defer w.mu.Unlock()
	if !s.writeBackDue {
		s.writeBackDue = true
		w.due = append(w.due, s)
	}
}

// take returns the segments that are due.
func (w *writeBack) take() []*segment {
	w.mu.Lock()
	defer w.mu.Unlock()
	due := w.due
	w.due = nil
	for _, s := range due {
		s.writeBackDue = false
	}
	return due
}

// start starts the write-back of the segments that are due. It omits a partial last page, because the next
// append might have to wait for that page's write.
func (w *writeBack) start() {
	for _, s := range w.take() {
		size := s.size.Load()
		if n := size - size%vfs.PageBytes; n > 0 {
			w.fsys.StartWriteBack(s.Name(seglog.LogSuffix), n)
		}
	}
}

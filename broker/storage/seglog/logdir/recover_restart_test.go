package logdir

import (
	"slices"
	"testing"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/disk/memfs"
)

// TestRestartOfALogWithEmptyMarks restarts a log that was empty when the marks were written. Recovery
// must not resume from those marks, which know neither the producers nor the new first segment.
func TestRestartOfALogWithEmptyMarks(t *testing.T) {
	s := newSequence(t, 0)
	w, l := s.w, s.l
	l.setStart(0)
	w.checkpoint(false)
	l.append(1, 100)
	w.settle()
	l.restartAt(16)
	_, states := reopenClone(t, w)
	if got := states[l.id].Producers; len(got) != 1 || got[0].LastOffset != 0 {
		t.Errorf("the producers are %+v, want the producer of offset 0", got)
	}
	l.append(1, 100)
	w.settle()
	l.setStart(l.log.Next())
	l.rollAndDelete()
	s.check("after all records were deleted", s.fs.Clone(), s.model(), s.model())
}

// TestInterruptedRestartReopensNoTransaction loses power while a restart removes the old segments. Only
// the segment that has the commit marker is removed. The transaction must not be open again.
func TestInterruptedRestartReopensNoTransaction(t *testing.T) {
	s := newSequence(t, 0)
	w, l := s.w, s.l
	l.transact(seglog.NoMarker, "", "v")
	l.roll()
	l.transact(seglog.MarkerCommit, "", "")
	l.roll()
	l.append(1, 100)
	start := l.log.Next()
	l.append(1, 100)
	w.settle()
	l.setStart(start)
	w.drain()
	old, files := s.fs.Clone(), l.logFiles(s.fs)
	l.truncate(start)
	for _, name := range []string{files[0], files[2]} {
		copyFile(t, old, s.fs, l.p.path()+"/"+name)
	}
	_, states := reopenClone(t, w)
	st := states[l.id]
	if i := slices.IndexFunc(st.Producers, func(e seglog.ProducerEntry) bool { return e.FirstTxnOffset >= 0 }); i >= 0 {
		t.Errorf("a transaction is open: %+v", st.Producers[i])
	}
	if st.LogStart != start || len(st.Producers) != 2 || standing(st) != seglog.Intact {
		t.Errorf("the log starts at %d, has %d producers and is %s", st.LogStart, len(st.Producers), standing(st))
	}
}

// reopenClone recovers the state that a kill would leave. The running log directory is not affected.
func reopenClone(t *testing.T, w *world) (*world, map[kafka.TopicPartition]seglog.State) {
	t.Helper()
	return reopenOn(t, w, w.fs.(*memfs.FS).Clone())
}

// reopenOn recovers a copy of the world's disk.
func reopenOn(t *testing.T, w *world, image *memfs.FS) (*world, map[kafka.TopicPartition]seglog.State) {
	t.Helper()
	clone := &world{fs: image, clk: w.clk, cfg: w.cfg, logs: w.logs}
	clone.cfg.FS = clone.fs
	return reopen(t, clone)
}

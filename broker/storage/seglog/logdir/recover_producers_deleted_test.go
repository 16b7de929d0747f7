package logdir

import (
	"errors"
	"testing"

	"github.com/moldau/moldau/broker/storage/seglog"
)

// TestOnlyALaterSegmentSurvives loses power before any segment of an emptied log is synced. The first
// segment loses its file, and the second keeps it.
func TestOnlyALaterSegmentSurvives(t *testing.T) {
	s := newSequence(t, 0)
	w, l := s.w, s.l
	l.epoch = 5
	l.append(1, 100)
	w.settle()
	l.setStart(l.log.Next())
	l.rollAndDelete()
	w.checkpoint(true)
	clone := s.fs.Clone()
	s.removeFiles(clone, l.logFiles(clone))
	l.append(1, 100)
	second := l.roll()
	l.append(1, 100)
	w.settle()
	copyFile(t, s.fs, clone, l.p.path()+"/"+seglog.FileName(second, seglog.LogSuffix))
	_, states := reopenOn(t, w, clone)
	if st := states[l.id]; st.End != 1 || st.Evidence.LastEpoch != 5 || len(st.Producers) != 1 {
		t.Errorf("the log is recovered as %+v", st)
	}
}

// TestProducersAfterAGapInDeletedSegments deletes segments before and after a truncation that discards
// the resume point. A power loss restores only the oldest of the earlier segments.
func TestProducersAfterAGapInDeletedSegments(t *testing.T) {
	s := newSequence(t, 0)
	w, l := s.w, s.l
	for range 2 {
		l.append(1, 100)
		l.roll()
	}
	l.append(1, 100)
	l.append(1, 100)
	w.settle()
	w.checkpoint(true)
	l.truncate(3)
	l.append(1, 100)
	start := l.roll()
	l.transact(seglog.NoMarker, "", "of another producer")
	w.settle()
	l.setStart(start)
	w.drain()
	clone := s.fs.Clone()
	s.removeFiles(clone, []string{seglog.FileName(1, seglog.LogSuffix), seglog.FileName(start, seglog.SnapshotSuffix)})
	_, states := reopenOn(t, w, clone)
	for _, p := range states[l.id].Producers {
		if p.LastOffset == start-1 {
			return
		}
	}
	t.Errorf("no producer has written offset %d: %+v", start-1, states[l.id].Producers)
}

func TestRecoveryCannotReadTheProducersOfARestart(t *testing.T) {
	s := newSequence(t, 0)
	s.l.append(1, 100)
	s.w.settle()
	s.l.restartAt(16)
	cfg := s.w.cfg
	cfg.FS = &flakyFS{FS: s.fs.Clone(), name: s.l.p.path() + "/" + seglog.RestartProducersFile(16)}
	d, err := Open(cfg)
	if err == nil {
		_ = d.Close(false, 0)
	}
	if !errors.Is(err, errOnce) {
		t.Errorf("recovery returns %v", err)
	}
}

// TestDeletedSegmentIsRemovedWithoutNewMarks writes the marks outside a checkpoint, while a deleted
// segment waits for them.
func TestDeletedSegmentIsRemovedWithoutNewMarks(t *testing.T) {
	s := newSequence(t, 0)
	w, l := s.w, s.l
	l.append(1, 100)
	w.settle()
	l.setStart(l.log.Next())
	l.rollAndDelete()
	b := w.d.background
	err := b.call(func() error {
		var snaps []snap
		err := w.d.lane.call(func(l *lane) { snaps, _ = l.snapshots(wantMarks) })
		return errors.Join(err, b.merge(snaps), b.writeMarks())
	})
	if err != nil {
		t.Fatal(err)
	}
	w.checkpoint(false)
	if _, err := s.fs.Stat(l.p.path() + "/" + seglog.FileName(0, seglog.LogSuffix)); err == nil {
		t.Error("the deleted segment keeps its file")
	}
}

package logdir

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/compact"
	"github.com/moldau/moldau/disk/memfs"
)

// TestCleaningARemovedLogIsNoFailure checks that the cleaner has nothing to report if the segments are
// removed after it has chosen the log. A failure would stop compaction until the broker restarts.
func TestCleaningARemovedLogIsNoFailure(t *testing.T) {
	for name, remove := range map[string]func(*testLog){
		"deleted":   func(l *testLog) { l.w.delete(l) },
		"restarted": func(l *testLog) { l.restartAt(0) },
	} {
		t.Run(name, func(t *testing.T) { cleanAfter(t, remove) })
	}
}

func cleanAfter(t *testing.T, remove func(*testLog)) {
	w := newWorld(t, memfs.New(), nil)
	l := w.openWith(0, 0, 0)
	defer func() { _ = w.d.Close(false, 0) }()
	for i := range 40 {
		l.put("k", fmt.Sprintf("%d%0200d", i, 0))
	}
	w.settle()
	w.drain() // unpins the closed segments
	l.p.SetHighWatermark(l.log.Next())
	views, err := w.d.CleanViews([]*Partition{l.p})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := views[0].Aborted(0, l.log.Next()); err != nil { // the segments remember that they have none
		t.Fatal(err)
	}
	remove(l)
	v, c, now := views[0], cleanConfig(), w.clk.Wall()
	_, err = v.Clean(&CleanJob{
		Config: c, Plan: compact.Make(c, &compact.Log{Segments: v.Segments, Start: v.Start, Stable: v.Stable}, now), Now: now,
		Keys: compact.NewKeys(1<<16, 0.9), Codecs: batch.NewCodecs(batch.Limits{}), Pace: func(int) error { return nil },
	})
	if !errors.Is(err, ErrChanged) {
		t.Errorf("got %v, want ErrChanged", err)
	}
}

// TestTransactionWithDeletedStartAndExpiredMarker recovers a log from its first segment, whose
// producer snapshot lists a transaction as open. The transaction's records are deleted. It must stay
// open only if it has not ended.
func TestTransactionWithDeletedStartAndExpiredMarker(t *testing.T) {
	for marker, want := range map[seglog.Marker]int64{seglog.MarkerCommit: -1, seglog.MarkerAbort: -1, seglog.NoMarker: 0} {
		s := newSequence(t, 0)
		w, l := s.w, s.l
		l.epoch = 1
		l.transact(seglog.NoMarker, "k", "v")
		l.roll()
		if marker != seglog.NoMarker {
			l.transact(marker, "", "")
		}
		l.put("a", "b")
		l.put("a", "c")
		l.roll()
		l.put("c", "d")
		w.settle()
		l.setStart(1)
		l.rollAndDelete()
		l.put("c", "d")
		l.put("e", "f")
		w.settle()
		for range 3 {
			if _, err := l.clean(l.log.Next() - 1); err != nil {
				t.Fatal(err)
			}
			w.clk.Advance(2 * time.Second)
			w.drain()
		}
		w.checkpoint(true)
		l.cut(seglog.Op{Kind: seglog.OpTruncate, Offset: l.log.Next() - 1}, l.log.Next()-1) // this voids the resume point
		_, states := reopenClone(t, w)
		if got := states[l.id].Producers; len(got) != 1 || got[0].FirstTxnOffset != want {
			t.Errorf("marker %d: recovered the producers %+v, want one with the first transactional offset %d", marker, got, want)
		}
	}
}

// TestMarkerInARemovedSegment recovers a log whose marks list a transaction as open. The segment with its
// marker was removed before the marks were written, as on a full disk, and no snapshot was written.
func TestMarkerInARemovedSegment(t *testing.T) {
	s := newSequence(t, 0)
	w, l := s.w, s.l
	l.epoch = 1
	l.transact(seglog.NoMarker, "k", "v")
	w.settle()
	w.checkpoint(true)
	l.transact(seglog.MarkerCommit, "", "")
	l.roll()
	l.put("a", "b")
	w.settle()
	w.drain()
	l.setStart(2)
	clone := s.fs.Clone()
	s.removeFiles(clone, []string{seglog.FileName(0, seglog.LogSuffix), seglog.FileName(2, seglog.SnapshotSuffix)})
	cfg := w.cfg
	cfg.FS = clone
	d, err := Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = d.Close(false, 0) }()
	if got := d.Recovered()[0].State.Producers; len(got) != 1 || got[0].FirstTxnOffset != -1 {
		t.Errorf("recovered the producers %+v, want one without an open transaction", got)
	}
}

package logdir

import (
	"testing"
	"time"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/disk/memfs"
)

// TestRecycleKeepsJournalOnlyState reuses a block between two background syncs. The block held the
// log start offset or a truncation of an `os` log with unsynced bytes, and both must survive a
// kill.
func TestRecycleKeepsJournalOnlyState(t *testing.T) {
	for _, c := range []struct {
		name       string
		order      func(os *testLog)
		start, end int64
	}{
		{"log start", func(os *testLog) {
			const start = 3
			os.log.SetLogStart(start)
			os.w.d.Submit([]Order{{P: os.p, Op: seglog.Op{Kind: seglog.OpLogStart, Offset: start}}})
			os.w.await(func() bool { return os.startDone >= start || os.failed != nil })
		}, 3, 12},
		{"cut", func(os *testLog) { os.truncate(5) }, 0, 7},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newWorld(t, memfs.New(), func(c *Config) { c.DirectFilesMax, c.lazyJournal = -1, false })
			w.open()
			w.drain()
			o := syncOptions()
			w.create(1, o)
			o.Durability = kafka.DurabilityOS
			w.create(1, o)
			synced, os := w.logs[0], w.logs[1]
			appendTo := func(n int) {
				for range n {
					os.append(1, 50)
					os.awaitWritten()
				}
			}
			appendTo(8)
			w.checkpoint(false) // the marks describe the current log
			appendTo(2)
			c.order(os)
			appendTo(2)
			for closed := 0; closed == 0; {
				synced.append(1, 200)
				synced.awaitDurable()
				if err := w.d.committer.call(func(c *committer) error { closed = len(c.j.closed); return nil }); err != nil {
					t.Fatal(err)
				}
			}
			if err := w.d.background.call(func() error { return w.d.background.checkpoint(wantJournal | wantMarks) }); err != nil {
				t.Fatal(err)
			}
			if err := w.d.Close(false, 0); err != nil {
				t.Fatal(err)
			}
			n, states := reopen(t, w)
			st := states[os.id]
			if st.LogStart != c.start || st.End != c.end {
				t.Errorf("from %d to %d, not from %d to %d", st.LogStart, st.End, c.start, c.end)
			}
			if cut := st.Evidence.Cut || st.Evidence.Hole || st.Evidence.End < st.Evidence.SyncedThrough; cut {
				t.Errorf("recovery misses something: %+v", st.Evidence)
			}
			if err := n.logs[1].verify(n.logs[1].p, st.LogStart, st.End, os.history); err != nil {
				t.Error(err)
			}
		})
	}
}

// TestMarksOfDeletedAlone covers marks that waited because the journal exceeded its size limit. If
// all of them belong to deleted partitions, they are dropped without a commit.
func TestMarksOfDeletedAlone(t *testing.T) {
	w := newWorld(t, memfs.New(), nil)
	w.open()
	w.drain()
	w.create(3, syncOptions())
	release, held := make(chan struct{}), make(chan error, 1)
	go func() { held <- w.d.background.call(func() error { <-release; return nil }) }()
	onCommitter := func(fn func(*committer)) {
		if err := w.d.committer.call(func(c *committer) error { fn(c); return nil }); err != nil {
			t.Fatal(err, w.d.Err())
		}
	}
	for alone := false; !alone; onCommitter(func(c *committer) { alone = c.j.reservedForCuts() }) {
		w.logs[0].restartAt(1)
	}
	w.logs[1].append(1, 50)
	w.logs[1].awaitDurable()
	for _, l := range w.logs {
		w.delete(l)
	}
	close(release)
	if err := <-held; err != nil {
		t.Fatal(err)
	}
	for waits := true; waits; onCommitter(func(c *committer) { waits = len(c.marks) > 0 }) {
		w.drain()
		w.clk.Advance(tickInterval)
	}
	if err := w.d.Close(true, 0); err != nil {
		t.Fatal(err)
	}
}

// TestIdleProducersAreForgotten checks that the disk worker drops expired producers, so that
// moldau.marks does not keep them indefinitely.
func TestIdleProducersAreForgotten(t *testing.T) {
	w := newWorld(t, memfs.New(), nil)
	l := w.openWith(3, 1, 50)
	known := func() (n int) {
		done := make(chan struct{})
		w.d.lane.in.Offer(laneMsg{call: func(*lane) { n = l.p.lane.producers.Len(); close(done) }})
		<-done
		return n
	}
	before := known()
	expire := func(end int64) int {
		w.d.Submit([]Order{{P: l.p, Op: seglog.Op{Kind: seglog.OpExpire, Wall: w.clk.Wall() + 1000, Offset: end}}})
		return known()
	}
	if busy, idle := expire(0), expire(1000); before == 0 || busy != before || idle != 0 {
		t.Errorf("%d producers, %d that have appended since, afterwards %d", before, busy, idle)
	}
	if err := w.d.Close(true, 0); err != nil {
		t.Fatal(err)
	}
}

// TestLargeMarksAreWrittenLessOften checks that moldau.marks takes a limited share of the disk and
// of the append lane, however many producers it lists.
func TestLargeMarksAreWrittenLessOften(t *testing.T) {
	w := newWorld(t, memfs.New(), nil)
	l := w.openWith(1, 1, 50)
	w.checkpoint(false)
	l.append(1, 50)
	b, written := w.d.background, w.d.Stats().MarksWritten
	err := b.call(func() error {
		if err := b.checkpoint(wantSync); err != nil {
			return err
		}
		for size, seconds := range map[int64]time.Duration{marksRate - 1: 1, 9 * marksRate: 10} {
			b.marksSize = size
			next := b.lastMarks.Add(seconds * marksIntervalDefault)
			if b.marksDue(next-1) || !b.marksDue(next) {
				t.Errorf("%d bytes are not written each %d s", size, seconds)
			}
		}
		for size, appended := range map[int64]int64{0: marksBytesDefault, marksBytesDefault: marksShare * marksBytesDefault} {
			b.marksSize = size
			w.d.sinceMarks.Store(appended - 1)
			early := b.marksDue(b.lastMarks)
			w.d.sinceMarks.Store(appended)
			if early || !b.marksDue(b.lastMarks) {
				t.Errorf("%d bytes are not written after %d appended ones", size, appended)
			}
		}
		w.d.sinceMarks.Store(0)
		return nil
	})
	if n := w.d.Stats().MarksWritten - written; err != nil || n > 0 {
		t.Errorf("written %d times to sync files that are not there, %v", n, err)
	}
	if err := w.d.Close(true, 0); err != nil {
		t.Fatal(err)
	}
}

// TestSyncsDoNotWriteLargeMarks checks that the periodic syncs of a busy `os` log do not rewrite a
// large moldau.marks. The next regular write includes their result.
func TestSyncsDoNotWriteLargeMarks(t *testing.T) {
	w := newWorld(t, memfs.New(), nil)
	w.open()
	w.create(1, cachedOptions())
	l, b := w.logs[0], w.d.background
	l.append(1, 50)
	w.checkpoint(false)
	if err := b.call(func() error { b.marksSize = 1000 * marksRate; return nil }); err != nil {
		t.Fatal(err)
	}
	written := w.d.Stats().MarksWritten
	for range 3 {
		l.append(1, 50)
		w.clk.Advance(backgroundSyncIntervalDflt)
		l.awaitDurable()
	}
	w.drain()
	if n := w.d.Stats().MarksWritten - written; n > 0 {
		t.Errorf("written %d times", n)
	}
	w.checkpoint(false)
	if n := w.d.Stats().MarksWritten - written; n != 1 {
		t.Errorf("written %d times when it was due", n)
	}
	if err := w.d.Close(true, 0); err != nil {
		t.Fatal(err)
	}
}

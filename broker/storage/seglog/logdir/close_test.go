package logdir

import (
	"path"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/disk/memfs"
)

// TestNoCommitWhileJournalIsRemoved checks that waiting marks are not committed if their timer
// fires while a clean shutdown removes the journal.
func TestNoCommitWhileJournalIsRemoved(t *testing.T) {
	fs := memfs.New()
	w := newWorld(t, fs, nil)
	w.open()
	w.drain()
	w.create(4, syncOptions())
	w.appendAll(1, 100)
	for _, l := range w.logs {
		l.awaitDurable()
	}
	marks := 0
	look := func(c *committer) error { marks = len(c.marks); return nil }
	if err := w.d.committer.call(look); err != nil || marks == 0 {
		t.Fatalf("%d marks wait, %v", marks, err)
	}
	commits := w.d.counters.commits.Load()
	var once sync.Once
	fs.OnCall(func(c memfs.Call) error {
		if c.Op == memfs.OpCreate && strings.HasPrefix(path.Base(c.Name), seglog.RecoveryPointFile) {
			once.Do(func() {
				w.clk.Advance(markDelay)
				for range 30 { // the committer may select either its timer or the call first
					_ = w.d.committer.call(look)
				}
			})
		}
		return nil
	})
	if err := w.d.Close(true, 0); err != nil {
		t.Fatal(err)
	}
	once.Do(func() { t.Error("no checkpoint was written") })
	if n := w.d.counters.commits.Load() - commits; n > 0 {
		t.Errorf("%d commits after the stop began", n)
	}
}

// TestCleanShutdownSyncsSegmentsConcurrently gives one partition many journaled segments. Sequential syncs
// would make the shutdown as slow as the partition is long.
func TestCleanShutdownSyncsSegmentsConcurrently(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs := memfs.New()
		// All commits fit into one block, because recycling a block would sync the segments.
		w := newWorld(t, fs, func(c *Config) { c.DirectFilesMax, c.JournalBlockBytes, c.JournalBytes = -1, 1<<20, 4<<20 })
		w.open()
		w.create(1, syncOptions())
		for l := w.logs[0]; len(l.p.segments()) < 2*w.cfg.SyncLanes; l.awaitDurable() {
			l.append(1, 500)
			synctest.Wait() // until the journal has a block, a commit syncs the segment itself
		}
		var syncing atomic.Int32
		release, closed := make(chan struct{}), make(chan error)
		fs.OnCall(func(c memfs.Call) error {
			if c.Op == memfs.OpSync && strings.HasSuffix(c.Name, seglog.LogSuffix) {
				syncing.Add(1)
				<-release
			}
			return nil
		})
		go func() { closed <- w.d.Close(true, 0) }()
		synctest.Wait()
		if n := int(syncing.Load()); n != w.cfg.SyncLanes {
			t.Errorf("%d segments are synced concurrently, want %d", n, w.cfg.SyncLanes)
		}
		close(release)
		err := <-closed
		if err != nil {
			t.Fatal(err)
		}
	})
}

// When many logs roll at once, the syncs of their closed segments must not occupy the background lane for minutes.
func TestRolledSegmentsAreSyncedConcurrently(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs := memfs.New()
		w := newWorld(t, fs, func(c *Config) { c.DirectFilesMax = -1 })
		w.open()
		w.create(2*w.cfg.SyncLanes, syncOptions())
		for _, l := range w.logs {
			l.append(1, 50)
			l.awaitDurable()
		}
		w.drain()
		var syncing atomic.Int32
		rolled, release := make(chan struct{}), make(chan struct{})
		w.d.background.put(job{kind: jobCall, call: func() error { <-rolled; return nil }, result: make(chan error, 1)})
		synctest.Wait()
		for _, l := range w.logs {
			l.roll()
		}
		synctest.Wait()
		fs.OnCall(func(c memfs.Call) error {
			if c.Op == memfs.OpSync && strings.HasSuffix(c.Name, seglog.IndexSuffix) {
				syncing.Add(1)
				<-release
			}
			return nil
		})
		close(rolled)
		synctest.Wait()
		if n := int(syncing.Load()); n != w.cfg.SyncLanes {
			t.Errorf("%d segments are synced concurrently, want %d", n, w.cfg.SyncLanes)
		}
		close(release)
		err := w.d.Close(true, 0)
		if err != nil {
			t.Fatal(err)
		}
	})
}

package logdir

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/journal"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/vfs"
)

// copyOnWriteDisk returns a disk that needs space to overwrite, with an empty and durable log directory.
func copyOnWriteDisk(t *testing.T) *memfs.FS {
	t.Helper()
	fsys := memfs.New()
	fsys.SetCopyOnWrite()
	if err := cmp.Or(fsys.MkdirAll(testRoot), fsys.SyncDir("/")); err != nil {
		t.Fatal(err)
	}
	return fsys
}

// onCopyOnWriteDisk returns a log directory with a reserve and n logs, on a copyOnWriteDisk.
func onCopyOnWriteDisk(t *testing.T, n int) (*world, *memfs.FS) {
	t.Helper()
	fsys := copyOnWriteDisk(t)
	w := newWorld(t, fsys, func(c *Config) {
		c.JournalBlockBytes = 8 * journalBlockBytesMin
		c.JournalBytes = 4 * c.JournalBlockBytes
		c.lazyJournal = false
		c.DirectFilesMax = 0
	})
	w.segmentBytes = 1 << 20
	w.open()
	t.Cleanup(func() { _ = w.d.Close(false, 0) }) // in case the test has not closed it
	w.drain()
	w.create(n, syncOptions())
	w.appendAll(1, 50)
	w.settle()
	w.checkpoint(false)
	w.drain()
	return w, fsys
}

// keepClockRunning advances the clock until the test ends or stop is called, so that retries take place.
func (w *world) keepClockRunning() (stop func()) {
	var stopped atomic.Bool
	var running sync.WaitGroup
	running.Go(func() {
		for !stopped.Load() {
			w.clk.Advance(spaceRetry)
			runtime.Gosched()
		}
	})
	stop = func() {
		stopped.Store(true)
		running.Wait()
	}
	w.t.Cleanup(stop)
	return stop
}

// expectNothingLost checks that the log directory is online, and that power losses keep all its logs intact.
func expectNothingLost(t *testing.T, w *world, fsys *memfs.FS) {
	t.Helper()
	if err := w.d.Err(); err != nil {
		t.Fatal(err)
	}
	for seed := range uint64(4) {
		image := fsys.CrashClone(rand.New(rand.NewPCG(seed, 0)))
		image.SetCapacity(1 << 30)
		n, states := reopenOn(t, w, image)
		for _, l := range w.logs {
			if l.deleted {
				continue
			}
			st := states[l.id]
			if standing(st) != seglog.Intact || st.End != l.log.Next() {
				t.Fatalf("%s is %s and ends at %d of %d", l.topic, standing(st), st.End, l.log.Next())
			}
			if err := verifyLog(n.logs[l.key].p, st.LogStart, st.End, l.history); err != nil {
				t.Fatalf("%s: %v", l.topic, err)
			}
		}
	}
}

// TestCommitWithoutSpace lets a commit of three pages find space for none or some of them. Its records
// become durable without the journal, and its remains do not disturb the shorter commit that follows.
func TestCommitWithoutSpace(t *testing.T) {
	for pages := range int64(3) {
		t.Run(fmt.Sprint(pages, " pages"), func(t *testing.T) {
			w, fsys := onCopyOnWriteDisk(t, 1)
			var hit atomic.Bool
			fsys.OnCall(func(c memfs.Call) error {
				if strings.Contains(c.Name, journal.FilePrefix) && c.Pages() == 3 && !hit.Swap(true) {
					usage, _ := fsys.Usage(testRoot) // memfs never fails
					fsys.SetCapacity(usage.Total - usage.Free + pages*vfs.PageBytes)
				}
				return nil
			})
			l := w.logs[0]
			l.append(1, 10_000)
			l.awaitDurable()
			if !hit.Load() {
				t.Fatal("no commit had three pages")
			}
			expectNothingLost(t, w, fsys)
			fsys.SetCapacity(1 << 30)
			l.append(1, 50)
			l.awaitDurable()
			l.truncate(2)
			expectNothingLost(t, w, fsys)
			w.checkpoint(true)
			expectNothingLost(t, w, fsys)
		})
	}
}

// TestDeletionsOnFullCopyOnWriteDisk checks that the commits that free space get the reserve.
func TestDeletionsOnFullCopyOnWriteDisk(t *testing.T) {
	w, fsys := onCopyOnWriteDisk(t, 3)
	w.appendAll(1, 50)
	w.settle()
	w.drain()
	fill(t, fsys)
	w.logs[0].truncate(1)
	w.drain()
	fill(t, fsys)
	if err := w.d.Delete(w.logs[2].p); err != nil {
		t.Fatal(err)
	}
	w.logs = w.logs[:2]
	expectNothingLost(t, w, fsys)
}

// TestChangesWaitForSpace fails each kind of change several times in a row, more often than the reserve helps.
func TestChangesWaitForSpace(t *testing.T) {
	cases := []struct {
		op   memfs.Op
		name string
	}{
		{memfs.OpSync, journal.FilePrefix}, // a failed commit can end its block
		{memfs.OpSync, seglog.LogSuffix},
		{memfs.OpTruncate, seglog.LogSuffix},
		{memfs.OpTruncate, seglog.IndexSuffix},
		{memfs.OpRemove, seglog.LogSuffix},
		{memfs.OpSyncDir, "t0-0"},
	}
	for _, test := range cases {
		t.Run(string(test.op)+" "+test.name, func(t *testing.T) {
			fsys := copyOnWriteDisk(t)
			w := newWorld(t, fsys, func(c *Config) { c.DirectFilesMax = 0 })
			l := w.openWith(40, 1, 200)
			defer w.d.Close(false, 0)
			w.checkpoint(false)
			var calls atomic.Int32
			fsys.OnCall(func(c memfs.Call) error {
				if c.Op == test.op && strings.Contains(c.Name, test.name) && calls.Add(1) <= 5 {
					return vfs.ErrNoSpace
				}
				return nil
			})
			stop := w.keepClockRunning()
			l.truncate(3)
			for _, size := range []int{50, 2 * inlineBytesMaxDefault, 50} {
				l.append(1, size)
				l.awaitDurable()
			}
			stop()
			expectNothingLost(t, w, fsys)
			if calls.Load() <= 5 {
				t.Errorf("there were only %d such calls", calls.Load())
			}
		})
	}
}

// TestSyncWithoutSpace checks that a batch counts as durable after a failed sync only if it was written again.
func TestSyncWithoutSpace(t *testing.T) {
	for _, evicted := range []bool{false, true} {
		t.Run(fmt.Sprint("evicted ", evicted), func(t *testing.T) {
			w, fsys := onCopyOnWriteDisk(t, 1)
			l := w.logs[0]
			for range 3 {
				l.append(1, 2*inlineBytesMaxDefault)
				l.awaitDurable()
			}
			var hit atomic.Bool
			fsys.OnCall(func(c memfs.Call) error {
				if c.Op != memfs.OpSync || !strings.HasSuffix(c.Name, seglog.LogSuffix) || hit.Swap(true) {
					return nil
				}
				if !evicted {
					return vfs.ErrNoSpace
				}
				f, err := fsys.Open(c.Name)
				if err != nil {
					return err
				}
				size, err := f.Size()
				f.(memfs.Damager).Damage(make([]byte, vfs.PageBytes), size-2*vfs.PageBytes)
				return cmp.Or(err, f.Close(), vfs.ErrNoSpace)
			})
			before := l.log.Next()
			l.append(1, 2*inlineBytesMaxDefault)
			l.awaitDurable()
			if !evicted {
				expectNothingLost(t, w, fsys)
				return
			}
			w.await(func() bool { return l.failed != nil || l.durable > before })
			if err := w.d.Err(); l.durable > before || !strings.Contains(fmt.Sprint(err), "restart the node") {
				t.Errorf("the log is durable up to %d, want %d; the log directory: %v", l.durable, before, err)
			}
		})
	}
}

// TestStartOnFullCopyOnWriteDisk recovers from a kill with more bytes in the journal than in the reserve. The
// write-back of one segment has failed, so the page cache has bytes that the disk does not have.
func TestStartOnFullCopyOnWriteDisk(t *testing.T) {
	w, fsys := onCopyOnWriteDisk(t, 2)
	for range 30 {
		w.logs[0].append(1, 10_000)
		w.logs[0].awaitDurable()
	}
	w.logs[1].append(1, 10_000)
	w.logs[1].awaitDurable()
	w.create(1, syncOptions()) // the marks do not know it, so recovery rewrites its partition.metadata
	image := fsys.Clone()
	f, err := image.Open(w.logs[1].p.segments()[0].Name(seglog.LogSuffix))
	if err != nil {
		t.Fatal(err)
	}
	f.(memfs.Damager).DropDirty()
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
	fill(t, image)
	image.OnCall(func(c memfs.Call) error { // the blank journal blocks that recovery removes must not suffice
		if c.Op == memfs.OpWrite && strings.HasSuffix(c.Name, seglog.PartitionMetadataFile) {
			return vfs.ErrNoSpace
		}
		return nil
	})
	n, _ := reopenOn(t, w, image)
	image.SetCapacity(1 << 30)
	n.checkpoint(true) // removes the old journal
	expectNothingLost(t, n, image)
}

// TestMoveAfterSyncWithoutSpace checks that a move copies again what the full target may have dropped.
func TestMoveAfterSyncWithoutSpace(t *testing.T) {
	_, l := repairLog(t, 1)
	target := copyOnWriteDisk(t)
	f := beginMove(t, l, target)
	var hit atomic.Bool
	target.OnCall(func(c memfs.Call) error {
		if c.Op == memfs.OpSync && strings.HasSuffix(c.Name, seglog.LogSuffix) && !hit.Swap(true) {
			return vfs.ErrNoSpace
		}
		return nil
	})
	if _, err := f.Copy(func(int) error { return nil }); !vfs.IsFull(err) {
		t.Fatalf("the copy to a full disk: %v", err)
	}
	if err := cmp.Or(f.Freeze(), f.Prepare()); err != nil {
		t.Fatal(err)
	}
	name := l.p.segments()[0].Name(seglog.LogSuffix)
	want, errWant := vfs.ReadFile(l.w.fs, name, 1<<20)
	got, errGot := vfs.ReadFile(target.CrashClone(rand.New(rand.NewPCG(1, 0))), name, 1<<20)
	if err := cmp.Or(errWant, errGot); err != nil || string(got) != string(want) {
		t.Errorf("after a power loss, the copy differs from the segment: %v", err)
	}
}

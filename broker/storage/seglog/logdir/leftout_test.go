package logdir

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"testing"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/disk/vfs/vfstest"
)

// requireSync checks that a crash test passes with all syncs, and fails without those of place.
func requireSync(t *testing.T, place vfstest.Place, test func(wrap func(vfs.FS) vfs.FS) error) {
	t.Helper()
	if err := test(func(f vfs.FS) vfs.FS { return f }); err != nil {
		t.Fatal(err)
	}
	var left atomic.Int64
	for range 20 { // the background lane may sync the same file for other reasons
		if err := test(func(f vfs.FS) vfs.FS { return vfstest.NewLeaveOut(f, place, &left) }); err != nil && left.Load() > 0 {
			t.Log(err)
			return
		}
	}
	t.Errorf("skipping %s %d times was not detected", place, left.Load())
}

// afterPowerLosses recovers the log directory after several power losses, and returns the first
// error of verify.
func afterPowerLosses(t *testing.T, fsys *memfs.FS, verify func(*Dir) error) error {
	t.Helper()
	for seed := range uint64(12) {
		d, err := Open((&crasher{}).checkConfig(fsys.CrashClone(rand.New(rand.NewPCG(seed, 3)))))
		if err != nil {
			t.Fatal(err)
		}
		problem := verify(d)
		if err := d.Close(false, 0); err != nil {
			t.Fatal(err)
		}
		if problem != nil {
			return fmt.Errorf("seed %d: %w", seed, problem)
		}
	}
	return nil
}

// TestPatchNeedsItsSync checks that a hole stays filled after its record is removed.
func TestPatchNeedsItsSync(t *testing.T) {
	requireSync(t, vfstest.Place("logdir.(*CleanView).Patch Sync"), func(wrap func(vfs.FS) vfs.FS) error {
		fsys, l := repairLogOn(t, 1, wrap)
		v := viewOf(t, l.p)
		raw, batches := storedBatches(t, v, 1)
		hole := batches[1]
		overwrite(t, v, 1, hole.Position+65, []byte("rot"))
		scrubbed(t, v, 1)
		if err := v.Patch(1, hole, raw[hole.Position:][:hole.Size]); err != nil {
			t.Fatal(err)
		}
		if _, err := l.p.CheckSuspects(); err != nil {
			t.Fatal(err)
		}
		return afterPowerLosses(t, fsys, func(d *Dir) error {
			p, _, err := d.Adopt(l.id, l.opt)
			if err != nil {
				t.Fatal(err)
			}
			if holes := scrubbed(t, viewOf(t, p), 1); len(holes) > 0 {
				return fmt.Errorf("the repaired segment has the holes %+v", holes)
			}
			return nil
		})
	})
}

// TestUndoneSegmentNeedsItsSync checks that the new segment of a failed append does not return.
func TestUndoneSegmentNeedsItsSync(t *testing.T) {
	requireSync(t, vfstest.Place("logdir.(*lane).undoSegment SyncDir"), func(wrap func(vfs.FS) vfs.FS) error { return afterFailedAppend(t, true, wrap) })
}

// commitMove moves a new log from a log directory on source to another disk, up to and including
// Commit. It calls beforeCommit when the copy is complete, and returns the log's ID.
func commitMove(t *testing.T, source vfs.FS, beforeCommit func()) kafka.TopicPartition {
	t.Helper()
	from, to := newWorld(t, source, nil), newWorld(t, memfs.New(), func(c *Config) { c.ID = kafka.UUID{2} })
	l := from.openWith(3, 1, 50)
	to.open()
	t.Cleanup(func() {
		if err := cmp.Or(from.d.Close(false, 0), to.d.Close(false, 0)); err != nil {
			t.Error(err)
		}
	})
	f := NewFuture(l.p, to.d)
	for _, step := range []func() error{func() error { return source.SyncDir("/") }, f.Announce, func() error { return f.Begin(0) }, f.Freeze, f.Prepare} {
		if err := step(); err != nil {
			t.Fatal(err)
		}
	}
	from.drain()
	beforeCommit()
	if _, _, err := f.Commit(); err != nil {
		t.Fatal(err)
	}
	return l.id
}

// staysMoved returns an error if a power loss can undo the move of a log from fsys.
func staysMoved(t *testing.T, fsys *memfs.FS, id kafka.TopicPartition) error {
	return afterPowerLosses(t, fsys, func(d *Dir) error {
		if _, moved := d.MovedTo(id); !moved || d.Unadopted(id) {
			return fmt.Errorf("the obsolete log of %v is valid again", id)
		}
		return nil
	})
}

// TestCommitNeedsItsSync checks that a power loss does not undo a committed move.
func TestCommitNeedsItsSync(t *testing.T) {
	requireSync(t, vfstest.Place("logdir.(*Dir).syncRoot SyncDir"), func(wrap func(vfs.FS) vfs.FS) error {
		fsys := memfs.New()
		return staysMoved(t, fsys, commitMove(t, wrap(fsys), func() {}))
	})
}

// TestFoundMarkerNeedsItsSync kills a process before it syncs a departure marker. A power loss must
// not undo the move once the next process has read the marker. The test runs only that step of Open,
// because recovery then syncs the same directory for its own files, which would hide the omission.
func TestFoundMarkerNeedsItsSync(t *testing.T) {
	fsys := memfs.New()
	var killed atomic.Pointer[memfs.FS]
	id := commitMove(t, fsys, func() {
		fsys.OnCall(func(c memfs.Call) error {
			if c.Op == memfs.OpSyncDir {
				killed.Store(fsys.Clone())
			}
			return nil
		})
	})
	fsys.OnCall(nil)
	requireSync(t, vfstest.Place("logdir.(*Dir).readMoveMarkers SyncDir"), func(wrap func(vfs.FS) vfs.FS) error {
		restarted := killed.Load().Clone()
		d := &Dir{cfg: Config{FS: wrap(restarted), Path: testRoot}}
		if err := d.readMoveMarkers(); err != nil {
			t.Fatal(err)
		}
		return staysMoved(t, restarted, id)
	})
}

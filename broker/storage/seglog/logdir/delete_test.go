package logdir

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/clock/manual"
	"github.com/moldau/moldau/disk/faultfs"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/disk/vfs/vfstest"
)

// cutDeletion returns the state left by a process that is killed after renaming the directories of
// two deleted partitions, before the new names are durable.
func cutDeletion(t *testing.T) (*world, *memfs.FS) {
	t.Helper()
	fsys := memfs.New()
	w := newWorld(t, fsys, nil)
	w.open()
	if err := fsys.SyncDir("/"); err != nil {
		t.Fatal(err)
	}
	w.create(3, syncOptions())
	for range 20 { // several segments
		for _, l := range w.logs {
			l.append(1, 300)
			l.awaitDurable()
		}
	}
	w.checkpoint(true)
	var left *memfs.FS
	renamed := false
	fsys.OnCall(func(c memfs.Call) error {
		if renamed && c.Op == memfs.OpSyncDir && left == nil {
			left = fsys.Clone()
		}
		renamed = renamed || c.Op == memfs.OpRename && strings.HasSuffix(c.NewName, seglog.DeletedFolderSuffix)
		return nil
	})
	err := w.d.Delete(w.logs[0].p, w.logs[2].p)
	fsys.OnCall(nil)
	if err = errors.Join(err, w.d.Close(false, 0)); err != nil {
		t.Fatal(err)
	}
	if left == nil {
		t.Fatal("the directory's new name is not synced")
	}
	return w, left
}

// TestDeletionCutShort checks that startup does not wait for the removal of deleted directories
// unless space is low. A power loss before, during or after the removal leaves each deleted
// partition either complete or absent, and leaves the other partition unchanged.
func TestDeletionCutShort(t *testing.T) {
	for _, full := range []bool{false, true} {
		if problems := deletionCutShort(t, full, func(f vfs.FS) vfs.FS { return f }); len(problems) > 0 {
			t.Errorf("a full disk: %t\n%s", full, strings.Join(problems, "\n"))
		}
	}
	// Without the sync before the removal, a directory partially reappears.
	unsynced := func(f vfs.FS) vfs.FS {
		return vfstest.NewLeaveOut(f, vfstest.Place("recovery.(*run).removeLeftovers SyncDir"), nil)
	}
	if deletionCutShort(t, true, unsynced) == nil {
		t.Error("skipping a sync was not detected")
	}
}

// fullDisk reports no free space but still accepts writes.
type fullDisk struct{ vfs.FS }

func (fullDisk) Usage(string) (vfs.Usage, error) { return vfs.Usage{Total: 1}, nil }

// deletionCutShort starts from an interrupted deletion and returns the problems after a power loss.
func deletionCutShort(t *testing.T, full bool, wrap func(vfs.FS) vfs.FS) (problems []string) {
	w, fsys := cutDeletion(t)
	w.fs, w.cfg.FS = fsys, wrap(fsys)
	if full {
		w.cfg.FS = wrap(fullDisk{fsys})
	}
	var clones []*memfs.FS
	take := func() {
		for seed := range uint64(8) {
			clones = append(clones, fsys.CrashClone(rand.New(rand.NewPCG(seed, uint64(len(clones))))))
		}
	}
	removed := false
	fsys.OnCall(func(c memfs.Call) error {
		w.mu.Lock()
		defer w.mu.Unlock()
		take()
		removed = removed || c.Op == memfs.OpRemoveAll
		return nil
	})
	w.open()
	if removed != full {
		t.Errorf("a full disk: %t; the start waits for the removal: %t", full, removed)
	}
	b := w.d.background
	if err := b.call(func() error { return cmp.Or(b.removeDue(w.clk.Mono()), b.endRemoving()) }); err != nil || !removed {
		t.Errorf("removed: %t, %v", removed, err)
	}
	fsys.OnCall(nil)
	take()
	if len(w.d.Recovered()) != 1 {
		t.Errorf("recovery found %+v, want one log", w.d.Recovered())
	}
	if err := w.d.Close(false, 0); err != nil {
		t.Fatal(err)
	}
	back := 0
	for i, clone := range clones {
		w.cfg.FS = clone
		again(t, w, false, func(d *Dir) {
			for _, r := range d.Recovered() {
				if r.ID != w.logs[1].id {
					back++
				}
				if want := w.logs[0].log.Next(); r.Err != nil || standing(r.State) != 0 || r.State.End != want || r.State.LogStart != 0 {
					problems = append(problems, fmt.Sprintf("power loss %d: %s-%d spans %d to %d of %d, evidence %+v, %v",
						i, r.Topic, r.ID.Partition, r.State.LogStart, r.State.End, want, r.State.Evidence, r.Err))
				}
			}
			for _, l := range w.logs {
				if d.Lost(l.topic, l.id) {
					problems = append(problems, fmt.Sprintf("power loss %d: the directory of %s is reported as lost", i, l.topic))
				}
			}
		})
	}
	if back == 0 {
		t.Errorf("none of %d power losses restores the directory: nothing was tested", len(clones))
	}
	return problems
}

// TestRemovalHoldsUpNothing checks that the journal is recycled during a slow directory removal.
func TestRemovalHoldsUpNothing(t *testing.T) {
	faults := faultfs.New(memfs.New(), manual.New())
	w := newWorld(t, faults, func(c *Config) { c.DirectFilesMax, c.lazyJournal = -1, false })
	w.open()
	w.drain()
	w.create(2, syncOptions())
	hold := make(chan struct{})
	faults.Add(faultfs.Rule{Ops: []faultfs.Op{faultfs.OpRemoveAll}, Pattern: "*", Hold: hold})
	w.delete(w.logs[0])
	closed := func() (n int) {
		if err := w.d.committer.call(func(c *committer) error { n = len(c.j.closed); return nil }); err != nil {
			t.Fatal(err)
		}
		return n
	}
	for closed() == 0 {
		w.logs[1].append(1, 200)
		w.logs[1].awaitDurable()
	}
	b, held := w.d.background, false
	err := b.call(func() error {
		err := b.tick()
		held = b.removing != nil && len(b.removing) == 0
		return err
	})
	if n := closed(); err != nil || !held || n != 0 {
		t.Errorf("the removal is under way: %t; %d blocks are not recycled, %v", held, n, err)
	}
	close(hold)
	if err := w.d.Close(true, 0); err != nil {
		t.Fatal(err)
	}
}

// TestDeletedDirsFreeSpace checks that recovery on a full disk first frees the space of deleted
// directories.
func TestDeletedDirsFreeSpace(t *testing.T) {
	w, fsys := cutDeletion(t)
	w.fs, w.cfg.FS = fsys, fsys
	fill(t, fsys)
	removed := 0
	fsys.OnCall(func(c memfs.Call) error {
		if c.Op == memfs.OpRemoveAll {
			removed++
		}
		return nil
	})
	w.open()
	if removed != 2 {
		t.Errorf("%d directories were removed before the rest, want 2", removed)
	}
	fsys.OnCall(nil)
	fsys.SetCapacity(1 << 30)
	if err := w.d.Close(false, 0); err != nil {
		t.Fatal(err)
	}
}

// dropSegments advances the log start offset past the first segment.
func (l *testLog) dropSegments() {
	for rng := rand.New(rand.NewPCG(1, 0)); l.log.Segments()[0].Base == 0; {
		l.moveStart(rng)
	}
}

// TestSegmentsGoWithoutNewNames checks that deleted segments are removed even if there is no space
// for their new names.
func TestSegmentsGoWithoutNewNames(t *testing.T) {
	faults := faultfs.New(memfs.New(), manual.New())
	w := newWorld(t, faults, nil)
	l := w.openWith(20, 1, 300)
	faults.Add(faultfs.Rule{Ops: []faultfs.Op{faultfs.OpRename}, Pattern: "*" + seglog.LogSuffix, Err: vfs.ErrNoSpace})
	l.dropSegments()
	w.checkpoint(false)
	if _, err := faults.Stat(testRoot + "/t0-0/" + seglog.FileName(0, seglog.LogSuffix)); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the first segment: %v", err)
	}
	if err := w.d.Close(true, 0); err != nil {
		t.Fatal(err)
	}
}

// TestStrayKeepsRecords marks a log as stray while there is initially no space for that. After a
// kill or power loss at any point, its segments exist under either the old or the new name.
func TestStrayKeepsRecords(t *testing.T) {
	fsys := memfs.New()
	w := newWorld(t, fsys, func(c *Config) { c.lazyJournal = false }) // blocks are created in advance
	l := w.openWith(20, 1, 300)
	if err := fsys.SyncDir("/"); err != nil {
		t.Fatal(err)
	}
	l.dropSegments()
	w.checkpoint(true)
	stored := func(fsys *memfs.FS) (bytes int64) {
		for _, folder := range list(t, fsys, testRoot) {
			if !strings.HasPrefix(folder.Name, "t0-0") {
				continue
			}
			for _, file := range list(t, fsys, testRoot+"/"+folder.Name) {
				if strings.HasSuffix(file.Name, seglog.LogSuffix) {
					bytes += file.Size
				}
			}
		}
		return bytes
	}
	want, full, rng := stored(fsys), true, rand.New(rand.NewPCG(1, 0))
	var clones []*memfs.FS
	take := func() {
		clones = append(clones, fsys.Clone(), fsys.CrashClone(rng), fsys.CrashClone(rng), fsys.CrashClone(rng))
	}
	fsys.OnCall(func(c memfs.Call) error {
		w.mu.Lock()
		defer w.mu.Unlock()
		take()
		if full && c.Op == memfs.OpRename {
			return vfs.ErrNoSpace
		}
		return nil
	})
	if _, err := w.d.MarkStray(l.p); !errors.Is(err, vfs.ErrNoSpace) {
		t.Errorf("without space: %v", err)
	}
	w.mu.Lock()
	full = false
	w.mu.Unlock()
	if _, err := w.d.MarkStray(l.p); err != nil {
		t.Error(err)
	}
	fsys.OnCall(nil)
	take()
	if err := w.d.Close(false, 0); err != nil {
		t.Fatal(err)
	}
	for i, clone := range clones {
		w.cfg.FS = clone
		again(t, w, false, func(*Dir) {
			if got := stored(clone); got < want || want == 0 { // deleted segments may reappear
				t.Errorf("crash %d of %d: %d bytes of %d are there", i, len(clones), got, want)
			}
		})
	}
}

// list returns the entries of a directory.
// TestStrayKeepsItsStanding checks that a late request to clear a standing does not change the
// directory of a detached partition.
func TestStrayKeepsItsStanding(t *testing.T) {
	w := newWorld(t, memfs.New(), nil)
	l := w.openWith(1, 1, 50)
	defer func() { _ = w.d.Close(false, 0) }()
	if err := l.p.SetStanding(seglog.Doubtful); err != nil {
		t.Fatal(err)
	}
	path, err := w.d.MarkStray(l.p)
	if err != nil {
		t.Fatal(err)
	}
	if err := l.p.SetStanding(seglog.Intact); !errors.Is(err, ErrNotFound) {
		t.Errorf("SetStanding returned %v, want ErrNotFound", err)
	}
	if _, err := w.fs.Stat(path + "/" + seglog.StandingFile); err != nil {
		t.Error(err)
	}
}

func list(t *testing.T, fsys vfs.FS, folder string) []vfs.Info {
	t.Helper()
	infos, err := fsys.List(folder)
	if err != nil {
		t.Fatal(err)
	}
	return infos
}

// TestCheckpointForgetsALogThatWasDeletedAfterItWasQueued recycles the commit of a deletion. The marks
// must then omit the log, or it counts as lost, and a new log of the partition counts as damaged.
func TestCheckpointForgetsALogThatWasDeletedAfterItWasQueued(t *testing.T) {
	s := newSequence(t, 2)
	s.l.append(1, 100)
	s.w.settle()
	s.w.checkpoint(true)
	d, cfg, done := s.w.d, s.w.cfg, make(chan error, 1)
	recycle := func() error {
		err := errors.Join(d.committer.call(func(c *committer) error { c.j.end(); return nil }), d.background.checkpoint(wantJournal))
		cfg.FS = s.fs.Clone()
		return err
	}
	err := d.background.call(func() error { // the lane takes the next jobs together
		d.background.put(job{kind: jobCall, call: recycle, result: done})
		return d.Delete(s.l.p)
	})
	if err := errors.Join(err, <-done); err != nil {
		t.Fatal(err)
	}
	recovered, err := Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = recovered.Close(false, 0) }()
	if recovered.Lost(s.l.topic, s.l.id) {
		t.Error("the deleted log counts as lost")
	}
}

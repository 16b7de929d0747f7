package logdir

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/durable"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/disk/vfs/vfstest"
)

// TestCutLogIsNotCleanedAfterAPowerLoss truncates a log below its cleaned offset, by OpTruncate or
// by recovery, and lets it grow again. After a power loss the new records must not count as
// compacted, or the cleaner would drop their tombstones and keep the deleted records.
func TestCutLogIsNotCleanedAfterAPowerLoss(t *testing.T) {
	for _, byRecovery := range []bool{false, true} {
		if got := cleanedAfterACut(t, byRecovery, func(f vfs.FS) vfs.FS { return f }); got > 10 {
			t.Errorf("by recovery %t: the log was truncated to 10 but counts as compacted up to %d", byRecovery, got)
		}
	}
	const place = vfstest.Place("logdir.(*Dir).removeCleanedOffsets SyncDir")
	for range 100 { // the background lane may sync the directory for other reasons
		if cleanedAfterACut(t, false, func(f vfs.FS) vfs.FS { return vfstest.NewLeaveOut(f, place, nil) }) > 10 {
			return
		}
	}
	t.Errorf("skipping %s was not detected", place)
}

// cleanedAfterACut returns the highest cleaned offset of the log over several power losses.
func cleanedAfterACut(t *testing.T, byRecovery bool, wrap func(vfs.FS) vfs.FS) (most int64) {
	fsys := memfs.New()
	w := newWorld(t, fsys, nil)
	w.cfg.FS = wrap(fsys)
	w.open()
	w.create(1, syncOptions())
	if err := syncAll(fsys); err != nil {
		t.Fatal(err)
	}
	l := w.logs[0]
	fill := func(n int) {
		for i := range n {
			l.put("k", fmt.Sprintf("%0200d", i))
		}
		l.awaitWritten()
		l.awaitDurable()
	}
	checkpoint := func() {
		entries := seglog.EncodeOffsets([]seglog.OffsetEntry{{Topic: l.topic, Offset: 30}})
		if err := w.d.disk.ReplaceFile(testRoot, seglog.CleanerFile, entries, durable.PromiseCleanFiles, durable.PromiseCleanFiles); err != nil {
			t.Fatal(err)
		}
	}
	if byRecovery {
		fill(10)
		checkpoint()
		if err := w.d.Close(false, 0); err != nil {
			t.Fatal(err)
		}
		w.open()
		l.adopt(w.d)
	} else {
		fill(40)
		l.truncate(39) // this creates the journal's first block, so no other directory sync follows
		w.drain()
		checkpoint()
		l.p.cleaned.Store(30)
		l.truncate(10)
	}
	fill(30)
	for seed := range uint64(16) {
		after := newWorld(t, fsys.CrashClone(rand.New(rand.NewPCG(seed, 0))), nil)
		after.open()
		p, _, err := after.d.Adopt(l.id, l.opt)
		if err != nil {
			t.Fatal(err)
		}
		most = max(most, p.cleaned.Load())
		if err := after.d.Close(false, 0); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.d.Close(false, 0); err != nil {
		t.Fatal(err)
	}
	return most
}

// TestDeletedLogLeavesTheCleanerCheckpoint creates a log with the name of a deleted log, after the high
// watermark checkpoint has forgotten that name. The new log must not count as compacted.
func TestDeletedLogLeavesTheCleanerCheckpoint(t *testing.T) {
	w := newWorld(t, memfs.New(), nil)
	l := w.openWith(3, 1, 50)
	defer func() { _ = w.d.Close(false, 0) }()
	l.p.setCleaned(2, 0)
	save := func() error { return w.d.background.call(w.d.background.writeCheckpoints) }
	if err := errors.Join(save(), w.d.Delete(l.p), save()); err != nil {
		t.Fatal(err)
	}
	if _, err := w.d.Create([]Spec{{Topic: l.topic, ID: l.id}}); err != nil {
		t.Fatal(err)
	}
	if b, err := vfs.ReadFile(w.fs, testRoot+"/"+seglog.CleanerFile, 100); err != nil || string(b) != "0\n0\n" {
		t.Errorf("the checkpoint has %q, %v", b, err)
	}
}

// TestLoweringTheCleanedOffsetWaitsForADescriptor fails one sync of the log directory with EMFILE.
func TestLoweringTheCleanedOffsetWaitsForADescriptor(t *testing.T) {
	fsys := memfs.New()
	w := newWorld(t, fsys, nil)
	l := w.openWith(3, 1, 50)
	defer func() { _ = w.d.Close(false, 0) }()
	l.p.setCleaned(2, 0)
	failure := vfs.ErrNoFiles
	fsys.OnCall(func(c memfs.Call) (err error) {
		if c.Op == memfs.OpSyncDir {
			err, failure = failure, nil
		}
		return err
	})
	if err := l.p.lowerCleaned(0); err != nil {
		t.Error(err)
	}
}

package logdir

import (
	"errors"
	"runtime"
	"slices"
	"testing"

	"go.uber.org/goleak"

	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/durable"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/journal"
	"github.com/moldau/moldau/disk/faultfs"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/vfs"
)

// TestNoFilesRejectsAppendsTemporarily checks that a partition's first append is rejected without
// descriptors and accepted later. The log directory stays online, other partitions continue, and
// the disk does not count as full.
func TestNoFilesRejectsAppendsTemporarily(t *testing.T) {
	defer goleak.VerifyNone(t)
	w, faults := faultyWorld(t)
	w.open()
	w.create(2, syncOptions())
	a, b := w.logs[0], w.logs[1]
	free := faults.Add(faultfs.Rule{Ops: []faultfs.Op{faultfs.OpCreate, faultfs.OpOpen}, Pattern: testRoot + "/t0-0/*", Err: vfs.ErrNoFiles})
	w.d.Submit([]Order{a.appendOrder(1, 50), b.appendOrder(1, 50)})
	w.await(func() bool { return a.failed != nil })
	b.awaitDurable()
	if a.failed.Class != seglog.ClassNoSpace || w.d.Err() != nil || w.d.Stats().FullMs != 0 {
		t.Fatalf("failed: %+v, the directory: %v, full for %d ms", a.failed, w.d.Err(), w.d.Stats().FullMs)
	}
	if !w.reportedNoFiles() {
		t.Error("no event was reported")
	}
	free()
	a.log.Void(0)
	w.mu.Lock()
	a.failed, a.history, a.ordered = nil, nil, 0
	w.mu.Unlock()
	w.d.Submit([]Order{{P: a.p, Op: seglog.Op{Kind: seglog.OpResume}}})
	a.append(1, 50)
	a.awaitDurable()
	if err := w.d.Close(true, 0); err != nil {
		t.Fatal(err)
	}
}

// TestNoFilesForASync checks that written data is synced as soon as a descriptor is available.
func TestNoFilesForASync(t *testing.T) {
	defer goleak.VerifyNone(t)
	w, faults := faultyWorld(t)
	l := w.openWith(1, 1, 50)
	for nth := range 2 { // the second call follows immediately
		defer faults.Add(faultfs.Rule{Ops: []faultfs.Op{faultfs.OpSyncDir}, Pattern: l.p.path(), Nth: nth + 1, Err: vfs.ErrNoFiles})()
	}
	synced := make(chan error, 1)
	go func() { synced <- w.d.disk.SyncDir(l.p.path(), durable.PromiseFolderEntries) }()
	w.advanceUntil(func() bool { return len(synced) > 0 })
	if err := <-synced; err != nil {
		t.Error(err)
	}
	if err := w.d.Close(true, 0); err != nil {
		t.Fatal(err)
	}
}

// TestDeletionFreesFiles checks that deleted partitions release their descriptors, even to a
// waiting background lane.
func TestDeletionFreesFiles(t *testing.T) {
	defer goleak.VerifyNone(t)
	w, faults := faultyWorld(t)
	w.openWith(2, 1, 50)
	faults.Add(faultfs.Rule{Ops: []faultfs.Op{faultfs.OpCreate}, Pattern: journal.MarksFile + "*", Err: vfs.ErrNoFiles})
	w.advanceUntil(w.reportedNoFiles)
	before := w.d.Stats().OpenFiles
	if err := w.d.Delete(w.logs[0].p); err != nil {
		t.Fatal(err)
	}
	if after := w.d.Stats().OpenFiles; after != before-1 {
		t.Errorf("%d files are open, before the deletion %d", after, before)
	}
	closed := make(chan error, 1)
	go func() { closed <- w.d.Close(false, 0) }()
	w.advanceUntil(func() bool { return len(closed) > 0 })
}

func (w *world) reportedNoFiles() bool {
	w.events.mu.Lock()
	defer w.events.mu.Unlock()
	return slices.ContainsFunc(w.events.list, func(e event.Event) bool { _, ok := e.(NoFiles); return ok })
}

// TestUnusedFilesAreClosed checks that open files do not grow with the number of segments.
func TestUnusedFilesAreClosed(t *testing.T) {
	w, _ := faultyWorld(t)
	l := w.openWith(1, 1, 50)
	defer func() { _ = w.d.Close(false, 0) }()
	for range 3 {
		l.roll()
		l.append(1, 50)
	}
	l.awaitDurable()
	read := func() {
		err := l.verify(l.p, 0, 4, l.history)
		if err != nil {
			t.Fatal(err)
		}
	}
	// openAfterInterval returns the number of open files after the next tick that closes some.
	openAfterInterval := func() int {
		w.drain()
		w.clk.Advance(staleInterval)
		err := w.d.background.call(w.d.background.tick)
		if err != nil {
			t.Fatal(err)
		}
		return w.d.Stats().OpenFiles
	}
	var open []int
	for range 2 {
		read()
		open = append(open, openAfterInterval())
	}
	open = append(open, openAfterInterval())
	if !slices.Equal(open, []int{4, 4, 1}) {
		t.Errorf("open files after two intervals with reads and one without: %v", open)
	}
	read()
}

// advanceUntil advances the clock until a condition holds.
func (w *world) advanceUntil(so func() bool) {
	for !so() {
		w.clk.Advance(filesRetry)
		runtime.Gosched()
	}
}

// TestNoFilesForAnIndex checks that a read fails if no descriptor is left for the offset index. A read
// ignores other errors of the index, and scans the segment instead.
func TestNoFilesForAnIndex(t *testing.T) {
	w, faults := faultyWorld(t)
	l := w.openWith(12, 1, 300)
	defer func() { _ = w.d.Close(false, 0) }()
	w.drain()
	for _, c := range []struct{ cause, want error }{{vfs.ErrNoFiles, vfs.ErrNoFiles}, {errDisk, nil}} {
		remove := faults.Add(faultfs.Rule{Ops: []faultfs.Op{faultfs.OpOpen}, Pattern: l.p.path() + "/*" + seglog.IndexSuffix, Err: c.cause})
		if err := l.verify(l.p, 3, 4, l.history); !errors.Is(err, c.want) {
			t.Errorf("%v: the read returned %v, want %v", c.cause, err, c.want)
		}
		remove()
	}
}

// faultyWorld returns a world on an in-memory disk that supports fault injection.
func faultyWorld(t *testing.T) (*world, *faultfs.FS) {
	w := newWorld(t, nil, nil)
	faults := faultfs.New(memfs.New(), w.clk)
	w.fs, w.cfg.FS = faults, faults
	return w, faults
}

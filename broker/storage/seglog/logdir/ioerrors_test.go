package logdir

import (
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/vfs"
)

var errOnce = errors.New("a single I/O error")

// failFirstLogSync fails the next sync of a .log file, and closes the returned channel.
func failFirstLogSync(fsys *memfs.FS, then func(memfs.Call)) <-chan struct{} {
	var done atomic.Bool
	failed := make(chan struct{})
	fsys.OnCall(func(c memfs.Call) error {
		if c.Op == memfs.OpSync && strings.HasSuffix(c.Name, seglog.LogSuffix) && !done.Swap(true) {
			close(failed)
			return errOnce
		}
		then(c)
		return nil
	})
	return failed
}

// TestFailedSyncOfAClosedSegmentIsNotRetried forces a sync while the background lane has seen a sync of
// the same file fail, but has not yet taken the log directory offline.
func TestFailedSyncOfAClosedSegmentIsNotRetried(t *testing.T) {
	fsys := memfs.New()
	w := newWorld(t, fsys, nil)
	w.open()
	w.create(1, cachedOptions())
	l, hold := w.logs[0], make(chan struct{})
	failed := failFirstLogSync(fsys, func(c memfs.Call) {
		if c.Op == memfs.OpSync && strings.HasSuffix(c.Name, seglog.IndexSuffix) {
			<-hold
		}
	})
	for len(l.p.segments()) < 2 {
		l.append(1, 150)
	}
	<-failed
	w.d.Submit([]Order{{P: l.p, Op: seglog.Op{Kind: seglog.OpSync}}})
	l.awaitDurable()
	close(hold)
	_ = w.d.Close(false, 0)
	if l.durable > 0 {
		t.Errorf("the log is durable up to %d", l.durable)
	}
}

func TestFailedSyncOfAStrayTakesTheDirectoryOffline(t *testing.T) {
	fsys := memfs.New()
	w := newWorld(t, fsys, nil)
	l := w.openWith(1, 1, 50)
	defer func() { _ = w.d.Close(false, 0) }()
	failFirstLogSync(fsys, func(memfs.Call) {})
	if _, err := w.d.MarkStray(l.p); !errors.Is(err, errOnce) || w.d.Err() == nil {
		t.Errorf("MarkStray returns %v, and the log directory has the error %v", err, w.d.Err())
	}
}

// flakyFS fails the first attempt to read one file.
type flakyFS struct {
	vfs.FS
	name   string
	failed atomic.Bool
}

func (f *flakyFS) OpenRead(name string) (vfs.File, error) {
	if name == f.name && !f.failed.Swap(true) {
		return nil, errOnce
	}
	return f.FS.OpenRead(name)
}

// TestRecoveryCannotReadAnExchangedSegment replaces a segment with a larger one, as the cleaner does when
// it adds delete horizons. Recovery must not continue with the old size from the marks.
func TestRecoveryCannotReadAnExchangedSegment(t *testing.T) {
	fsys := &flakyFS{FS: memfs.New()}
	w := newWorld(t, fsys, nil)
	l := w.openWith(1, 1, 150)
	for len(l.p.segments()) < 2 {
		l.append(1, 150)
	}
	segments, dir := l.log.Segments(), l.p.path()
	larger := l.encode(int(segments[1].Base), int(segments[0].Size))
	batch.SetBaseOffset(larger, 0)
	batch.SetLeaderEpoch(larger, l.epoch)
	if err := errors.Join(w.d.Close(true, 0), vfs.ReplaceFile(fsys, dir, seglog.FileName(0, seglog.LogSuffix), larger)); err != nil {
		t.Fatal(err)
	}
	fsys.name = dir + "/" + seglog.FileName(0, seglog.LogSuffix)
	d, err := Open(w.cfg)
	if err == nil {
		t.Errorf("recovery continues with %+v for a file of %d bytes", d.Recovered()[0].State.Segments[0], len(larger))
		_ = d.Close(false, 0)
	}
}

// TestReadAfterACorruptLength reads the batch after a hole. An earlier read has trusted the corrupt
// length, and has cached a wrong position for that batch.
func TestReadAfterACorruptLength(t *testing.T) {
	fsys := memfs.New()
	w := newWorld(t, fsys, nil)
	l := w.openWith(3, 1, 50)
	for len(l.p.segments()) < 2 {
		l.append(1, 150)
	}
	defer func() { _ = w.d.Close(false, 0) }()
	f, err := fsys.Open(l.p.segments()[0].Name(seglog.LogSuffix))
	if err != nil {
		t.Fatal(err)
	}
	length := []byte{0}
	_, _ = f.ReadAt(length, 11)
	f.(memfs.Damager).Damage([]byte{length[0] + 1}, 11)
	v, err := l.p.View()
	if err != nil {
		t.Fatal(err)
	}
	if _, err := v.Batches(0, 1); !errors.Is(err, ErrCorrupt) {
		t.Fatalf("the read of the hole returns %v", err)
	}
	if _, err := v.Batches(1, 1); err != nil {
		t.Error(err)
	}
}

// TestRecoveryRemovesIndexesWithoutASegment leaves the transaction index of a lost segment. A later
// segment with the same base offset must not inherit its aborted transactions.
func TestRecoveryRemovesIndexesWithoutASegment(t *testing.T) {
	w := newWorld(t, memfs.New(), nil)
	l := w.openWith(3, 1, 50)
	dir, name := l.p.path(), seglog.FileName(3, seglog.TxnIndexSuffix)
	entry := seglog.AppendTxnEntry(nil, seglog.AbortedTxn{ProducerID: 7, LastOffset: 3, LastStableOffset: 4})
	if err := errors.Join(w.d.Close(false, 0), vfs.ReplaceFile(w.fs, dir, name, entry)); err != nil {
		t.Fatal(err)
	}
	w.open()
	defer func() { _ = w.d.Close(false, 0) }()
	if _, err := w.fs.Stat(dir + "/" + name); err == nil {
		t.Error("the transaction index remains")
	}
}

// TestDeletionWaitsForADescriptor fails the sync of a deleted directory's new name with EMFILE. Its files
// must not be removed before that name is durable.
func TestDeletionWaitsForADescriptor(t *testing.T) {
	if err, _ := deleteWithFailedSync(t, vfs.ErrNoFiles); err != nil {
		t.Error(err)
	}
}

func TestFailedSyncOfADeletionTakesTheDirectoryOffline(t *testing.T) {
	if _, offline := deleteWithFailedSync(t, errOnce); offline == nil {
		t.Error("the log directory is online")
	}
}

// deleteWithFailedSync returns the errors of Delete and of the log directory.
func deleteWithFailedSync(t *testing.T, injected error) (deletion, offline error) {
	fsys := memfs.New()
	w := newWorld(t, fsys, nil)
	l := w.openWith(3, 1, 50)
	defer func() { _ = w.d.Close(false, 0) }()
	var failure error
	fsys.OnCall(func(c memfs.Call) (err error) {
		if strings.HasSuffix(c.NewName, seglog.DeletedFolderSuffix) {
			failure = injected
		} else if c.Op == memfs.OpSyncDir {
			err, failure = failure, nil
		}
		return err
	})
	return w.d.Delete(l.p), w.d.Err()
}

// TestFailedAppendDoesNotReturn loses power after a failed append and a later roll. Remains of that append
// would make recovery drop the acknowledged records of the next segment.
func TestFailedAppendDoesNotReturn(t *testing.T) {
	if err := afterFailedAppend(t, false, func(f vfs.FS) vfs.FS { return f }); err != nil {
		t.Error(err)
	}
}

func afterFailedAppend(t *testing.T, rolls bool, wrap func(vfs.FS) vfs.FS) error {
	fsys := memfs.New()
	w := newWorld(t, fsys, func(c *Config) { c.DirectFilesMax = -1 })
	w.cfg.FS = wrap(fsys)
	l := w.openWith(1, 1, 50)
	defer func() { _ = w.d.Close(false, 0) }()
	cfg := testLogConfig()
	if !rolls {
		cfg.SegmentBytes = 1 << 20
	}
	l.log.SetConfig(cfg)
	_ = fsys.SyncDir("/")
	u, _ := fsys.Usage(testRoot)
	fsys.SetCapacity(u.Total - u.Free)
	l.append(1, 70_000)
	if l.failed == nil {
		t.Fatal("the append succeeds")
	}
	l.log.Void(l.failed.UpTo)
	l.failed = nil
	fsys.SetCapacity(math.MaxInt64)
	w.d.Submit([]Order{{P: l.p, Op: seglog.Op{Kind: seglog.OpResume, Offset: 1}}})
	hold := make(chan struct{})
	defer close(hold)
	w.d.background.put(job{kind: jobCall, result: make(chan error, 1), call: func() error { <-hold; return nil }})
	if rolls {
		l.append(1, 50)
	}
	l.log.CloseActive()
	l.append(1, 50)
	l.awaitDurable()
	for seed := range uint64(100) {
		crashed := newWorld(t, fsys.CrashClone(rand.New(rand.NewPCG(seed, 0))), nil)
		crashed.open()
		end := crashed.d.Recovered()[0].State.End
		_ = crashed.d.Close(false, 0)
		if end != l.log.Next() {
			return fmt.Errorf("seed %d: the log ends at %d", seed, end)
		}
	}
	return nil
}

// TestFailedCheckpointKeepsTheJournal fails a checkpoint after it has taken the snapshots of two logs. Only
// the journal and the second snapshot have the second log's start offset.
func TestFailedCheckpointKeepsTheJournal(t *testing.T) {
	const start = 3
	fsys := memfs.New()
	w := newWorld(t, fsys, nil)
	w.open()
	w.create(2, syncOptions())
	first, second := w.logs[0], w.logs[1]
	config := first.log.Config()
	config.SegmentBytes, config.IndexIntervalBytes = 1<<20, 1
	first.log.SetConfig(config)
	w.checkpoint(true)
	b := w.d.background
	err := b.call(func() error { // no other checkpoint runs during this call
		for range indexFlushMin + 1 {
			first.append(1, 1)
			first.awaitDurable()
		}
		second.append(2*start, 10)
		second.awaitDurable()
		second.log.SetLogStart(start)
		w.d.Submit([]Order{{P: second.p, Op: seglog.Op{Kind: seglog.OpLogStart, Offset: start}}})
		w.await(func() bool { return second.startDone == start })
		fsys.OnCall(func(c memfs.Call) error {
			if strings.HasSuffix(c.Name, seglog.IndexSuffix) {
				return errOnce
			}
			return nil
		})
		ended := w.d.committer.call(func(c *committer) error { c.j.end(); return nil })
		return errors.Join(ended, b.checkpoint(wantJournal|wantMarks))
	})
	if !errors.Is(err, errOnce) || w.d.Err() == nil {
		t.Errorf("the checkpoint returns %v, and the log directory has the error %v", err, w.d.Err())
	}
	_ = w.d.Close(false, 0)
	fsys.OnCall(nil)
	if _, states := reopen(t, w); states[second.id].LogStart != start {
		t.Errorf("the log starts at %d, not at %d", states[second.id].LogStart, start)
	}
}

// TestReadOfALoweredBaseOffset corrupts the base offset of the last batch, which then still contains
// the offset of the read.
func TestReadOfALoweredBaseOffset(t *testing.T) {
	fsys := memfs.New()
	w := newWorld(t, fsys, nil)
	l := w.openWith(1, 3, 150)
	defer func() { _ = w.d.Close(false, 0) }()
	position := l.log.Size()
	l.append(3, 150)
	l.awaitDurable()
	f, err := fsys.Open(l.p.segments()[0].Name(seglog.LogSuffix))
	if err != nil {
		t.Fatal(err)
	}
	v, err := l.p.View()
	if err != nil {
		t.Fatal(err)
	}
	if _, err := v.Batches(1, 1); err != nil { // caches the position of the next batch
		t.Errorf("the read within the intact batch returns %v", err)
	}
	f.(memfs.Damager).Damage([]byte{1}, position+7)
	fetch := seglog.ReadPlan{From: 3, UpTo: 6, MaxBytes: 1 << 20, Start: l.log.StartOf(3), End: l.log.EndOf(6)}
	if _, err := l.p.Read(fetch); !errors.Is(err, ErrCorrupt) {
		t.Errorf("the fetch of the corrupt batch returns %v", err)
	}
	if _, err := v.Batches(3, 1); !errors.Is(err, ErrCorrupt) {
		t.Errorf("the read of the corrupt batch returns %v", err)
	}
}

func TestFullDiskLeavesNoPartialSnapshot(t *testing.T) {
	s := newSequence(t, 0)
	s.fs.OnCall(func(c memfs.Call) error {
		if c.Op == memfs.OpWrite && strings.HasSuffix(c.Name, seglog.SnapshotSuffix) {
			return vfs.ErrNoSpace
		}
		return nil
	})
	s.l.append(1, 100)
	base := s.l.roll()
	s.l.append(1, 100)
	s.w.settle()
	s.w.drain()
	if info, err := s.fs.Stat(s.l.p.path() + "/" + seglog.FileName(base, seglog.SnapshotSuffix)); err == nil {
		t.Errorf("a snapshot of %d bytes remains", info.Size)
	}
}

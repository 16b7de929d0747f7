package logdir

import (
	"bytes"
	"encoding/binary"
	"errors"
	"path"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"go.uber.org/goleak"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/durable"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/journal"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/recovery"
	"github.com/moldau/moldau/broker/storage/witness"
	"github.com/moldau/moldau/disk/faultfs"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/vfs"
)

var errDisk = errors.New("input/output error")

func TestNoSpaceTruncatesAndRejectsUntilResume(t *testing.T) {
	defer goleak.VerifyNone(t)
	fsys := memfs.New()
	w := newWorld(t, fsys, nil)
	w.open()
	w.create(2, syncOptions())
	a, b := w.logs[0], w.logs[1]
	a.append(2, 100)
	b.append(1, 100)
	a.awaitDurable()
	end := a.log.Next()
	count := len(a.history)
	fsys.OnCall(func(c memfs.Call) error {
		if c.Op == memfs.OpWrite && strings.HasSuffix(c.Name, "t0-0/00000000000000000000.log") {
			return vfs.ErrNoSpace
		}
		return nil
	})
	w.d.Submit([]Order{a.appendOrder(1, 50), a.appendOrder(1, 50), b.appendOrder(1, 50)})
	w.await(func() bool { return a.failed != nil })
	b.awaitDurable() // other partitions continue
	if f := a.failed; f.Class != seglog.ClassNoSpace || f.UpTo != end || !errors.Is(f.Err, vfs.ErrNoSpace) {
		t.Fatalf("failed: %+v", f)
	}
	fsys.OnCall(nil)
	// Appends before OpResume are rejected without another completion.
	w.d.Submit([]Order{a.appendOrder(1, 50)})
	b.append(1, 10)
	if a.written != end {
		t.Fatalf("written %d, want %d", a.written, end)
	}
	a.log.Void(end)
	w.mu.Lock()
	a.failed, a.history, a.ordered = nil, a.history[:count], end
	w.mu.Unlock()
	w.d.Submit([]Order{{P: a.p, Op: seglog.Op{Kind: seglog.OpResume, Offset: end}}})
	a.append(3, 60)
	a.awaitDurable()
	if err := a.verify(a.p, 0, a.log.Next(), a.history); err != nil {
		t.Fatal(err)
	}
	w.fs = fsys
	if err := w.d.Close(false, 0); err != nil {
		t.Fatal(err)
	}
	n, states := reopen(t, w)
	for _, l := range n.logs {
		if st := states[l.id]; standing(st) != seglog.Intact || st.End != l.history[len(l.history)-1].last+1 {
			t.Errorf("%s: %+v", l.topic, st.Evidence)
		}
	}
	if err := n.d.Close(true, 0); err != nil {
		t.Fatal(err)
	}
}

// TestNoSpaceAtARoll checks that a segment that could not be created leaves no files.
func TestNoSpaceAtARoll(t *testing.T) {
	fsys := memfs.New()
	w := newWorld(t, fsys, nil)
	w.open()
	w.create(1, syncOptions())
	l := w.logs[0]
	for l.log.Size() < 1900 {
		l.append(1, 150)
	}
	end, count := l.log.Next(), len(l.history)
	fsys.OnCall(func(c memfs.Call) error {
		if c.Op == memfs.OpWrite && strings.HasSuffix(c.Name, ".log") {
			return vfs.ErrNoSpace
		}
		return nil
	})
	w.d.Submit([]Order{l.appendOrder(1, 400)})
	w.await(func() bool { return l.failed != nil })
	fsys.OnCall(nil)
	l.log.Void(end)
	w.mu.Lock()
	l.failed, l.history, l.ordered = nil, l.history[:count], end
	w.mu.Unlock()
	w.d.Submit([]Order{{P: l.p, Op: seglog.Op{Kind: seglog.OpResume, Offset: end}}})
	l.append(1, 400)
	l.append(1, 400)
	l.awaitDurable()
	if err := l.verify(l.p, 0, l.log.Next(), l.history); err != nil {
		t.Fatal(err)
	}
	if err := w.d.Close(true, 0); err != nil {
		t.Fatal(err)
	}
}

// TestNoSpaceForMarks checks that the background lane's writes wait for space. The log directory
// stays online, and appends that need no new space continue.
func TestNoSpaceForMarks(t *testing.T) {
	defer goleak.VerifyNone(t)
	fsys := memfs.New()
	w := newWorld(t, fsys, func(c *Config) { c.DirectFilesMax, c.lazyJournal = -1, false })
	w.open()
	w.drain() // the journal exists
	w.create(1, syncOptions())
	l := w.logs[0]
	l.append(1, 100)
	l.awaitDurable()
	var refused atomic.Int64
	fsys.OnCall(func(c memfs.Call) error {
		if c.Op == memfs.OpCreate && !strings.HasSuffix(c.Name, ".log") {
			refused.Add(1)
			return vfs.ErrNoSpace
		}
		return nil
	})
	for range 3 {
		l.append(1, 100)
		l.awaitDurable()
		w.checkpoint(true)
	}
	if refused.Load() == 0 || w.d.Err() != nil {
		t.Fatalf("%d files rejected, log directory error: %v", refused.Load(), w.d.Err())
	}
	fsys.OnCall(nil)
	written := w.d.counters.marksWritten.Load()
	w.checkpoint(true)
	if w.d.counters.marksWritten.Load() == written {
		t.Error("no marks were written when there was space again")
	}
	if err := w.d.Close(false, 0); err != nil {
		t.Fatal(err)
	}
	n, states := reopen(t, w)
	if st := states[l.id]; standing(st) != seglog.Intact || st.End != l.log.Next() {
		t.Errorf("%+v", st.Evidence)
	}
	if err := n.d.Close(true, 0); err != nil {
		t.Fatal(err)
	}
}

// TestHungIndexDoesNotBlock checks that appends to and reads of a segment continue while the
// background lane hangs writing its index.
func TestHungIndexDoesNotBlock(t *testing.T) {
	defer goleak.VerifyNone(t)
	fsys := memfs.New()
	w := newWorld(t, fsys, nil)
	l := w.openWith(5, 1, 150)
	hung, release := make(chan struct{}), make(chan struct{})
	var once sync.Once
	fsys.OnCall(func(c memfs.Call) error {
		if c.Op == memfs.OpWrite && strings.HasSuffix(c.Name, seglog.IndexSuffix) {
			once.Do(func() { close(hung) })
			<-release
		}
		return nil
	})
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		if err := l.p.segments()[0].flushIndexes(fsys, false); err != nil {
			t.Error(err)
		}
	}()
	select {
	case <-hung:
	case <-ended:
		t.Fatal("there was no index entry to write")
	}
	for range 3 {
		l.append(1, 100)
		l.awaitDurable()
	}
	if err := l.verify(l.p, 0, l.log.Next(), l.history); err != nil {
		t.Error(err)
	}
	close(release)
	<-ended
	fsys.OnCall(nil)
	if err := w.d.Close(true, 0); err != nil {
		t.Fatal(err)
	}
}

// TestFailedSync checks that the log directory goes offline at the first failed sync and that no
// sync is retried (K2).
func TestFailedSync(t *testing.T) {
	for _, file := range []string{".log", journal.FilePrefix} {
		defer goleak.VerifyNone(t)
		fsys := memfs.New()
		w := newWorld(t, fsys, func(c *Config) {
			if file != ".log" {
				c.DirectFilesMax, c.lazyJournal = -1, false
			}
		})
		told := make(chan error, 1)
		w.cfg.OnOffline = func(err error) { told <- err }
		w.open()
		w.drain() // the journal exists
		w.create(2, syncOptions())
		for _, l := range w.logs {
			l.append(1, 100)
			l.awaitDurable()
		}
		tried := map[string]int{} // by file, because another journal block may be in creation
		fsys.OnCall(func(c memfs.Call) error {
			if c.Op == memfs.OpSync && strings.Contains(c.Name, file) {
				w.mu.Lock()
				tried[c.Name]++
				w.mu.Unlock()
				return errDisk
			}
			return nil
		})
		w.d.Submit([]Order{w.logs[0].appendOrder(1, 100)})
		w.await(func() bool { return w.logs[0].failed != nil && w.logs[1].failed != nil })
		if f := w.logs[0].failed; f.Class != seglog.ClassOffline || !errors.Is(f.Err, ErrOffline) || !errors.Is(f.Err, errDisk) {
			t.Fatalf("failed: %+v", f)
		}
		if err := <-told; !errors.Is(err, errDisk) {
			t.Error(err)
		}
		<-w.d.Offline()
		if _, err := w.logs[0].p.Read(seglog.ReadPlan{From: 0, UpTo: 1, MaxBytes: 100}); !errors.Is(err, ErrOffline) {
			t.Error(err)
		}
		if _, err := w.d.Create([]Spec{{Topic: "x"}}); !errors.Is(err, ErrOffline) {
			t.Error(err)
		}
		if err := w.d.Close(true, 0); !errors.Is(err, ErrOffline) {
			t.Error(err)
		}
		for name, times := range tried {
			if times != 1 {
				t.Errorf("%s was synced %d times after the first had failed", name, times-1)
			}
		}
	}
}

// TestWriteError checks that an I/O error takes the log directory offline.
func TestWriteError(t *testing.T) {
	fsys := memfs.New()
	w := newWorld(t, fsys, nil)
	w.open()
	w.create(1, syncOptions())
	fsys.OnCall(func(c memfs.Call) error {
		if c.Op == memfs.OpWrite {
			return errDisk
		}
		return nil
	})
	l := w.logs[0]
	w.d.Submit([]Order{l.appendOrder(1, 100)})
	w.await(func() bool { return l.failed != nil })
	if l.failed.Class != seglog.ClassOffline || l.failed.UpTo != 0 {
		t.Fatalf("failed: %+v", l.failed)
	}
	if err := w.d.Close(true, 0); err == nil {
		t.Error("a clean stop of a lost directory")
	}
}

// TestTruncationError checks that the replica is notified if an I/O error stops its truncation.
func TestTruncationError(t *testing.T) {
	w, faults := faultyWorld(t)
	l := w.openWith(3, 1, 50)
	defer func() { _ = w.d.Close(false, 0) }()
	faults.Add(faultfs.Rule{Ops: []faultfs.Op{faultfs.OpTruncate}, Pattern: l.p.path() + "/*", Err: errDisk})
	w.d.Submit([]Order{{P: l.p, Op: seglog.Op{Kind: seglog.OpTruncate, Offset: 1}}})
	if err := w.d.lane.call(func(*lane) {}); err != nil {
		t.Fatal(err)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if l.failed == nil || l.failed.Class != seglog.ClassOffline || l.truncated > 0 {
		t.Errorf("the failure is %+v, and %d truncations completed", l.failed, l.truncated)
	}
}

// TestStandingWriteError checks that an I/O error while recording a standing takes the log directory
// offline. A full disk only fails the call.
func TestStandingWriteError(t *testing.T) {
	for _, c := range []struct{ cause, want error }{{errDisk, ErrOffline}, {vfs.ErrNoSpace, nil}} {
		fsys := memfs.New()
		w := newWorld(t, fsys, nil)
		w.open()
		w.create(1, syncOptions())
		fsys.OnCall(func(call memfs.Call) error {
			if call.Op == memfs.OpWrite && strings.Contains(call.Name, seglog.StandingFile) {
				return c.cause
			}
			return nil
		})
		if err := w.logs[0].p.SetStanding(seglog.Doubtful); !errors.Is(err, c.cause) {
			t.Errorf("SetStanding returned %v, want %v", err, c.cause)
		}
		if err := w.d.Err(); !errors.Is(err, c.want) {
			t.Errorf("%v: the log directory's error is %v, want %v", c.cause, err, c.want)
		}
		_ = w.d.Close(false, 0) // fails if the log directory is offline
	}
}

// rot corrupts bytes of a file.
func rot(t *testing.T, fsys vfs.FS, name string, at int64) {
	t.Helper()
	f, err := fsys.Open(name)
	if err != nil {
		t.Fatal(err)
	}
	var b [1]byte
	if _, err := f.ReadAt(b[:], at); err != nil {
		t.Fatal(err)
	}
	b[0] ^= 0x55
	if _, err := f.WriteAt(b[:], at); err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(f.Sync(), f.Close()); err != nil {
		t.Fatal(err)
	}
}

// filled returns an uncleanly stopped log directory with three journaled partitions.
func filled(t *testing.T) *world {
	t.Helper()
	w := newWorld(t, memfs.New(), func(c *Config) { c.DirectFilesMax, c.lazyJournal = -1, false })
	w.open()
	w.drain()
	w.create(3, syncOptions())
	for range 4 {
		var orders []Order
		for _, l := range w.logs {
			orders = append(orders, l.appendOrder(1, 200))
		}
		w.d.Submit(orders)
		w.settle()
	}
	if err := w.d.Close(false, 0); err != nil {
		t.Fatal(err)
	}
	return w
}

func TestRotInTheLastTurnOfTheJournal(t *testing.T) {
	w := filled(t)
	// Corrupt the body of the last commit. It lists all three partitions, so they become doubtful.
	rot(t, w.fs, testRoot+"/moldau.journal-0001", 3*journal.PageBytes+200)
	n, states := reopen(t, w)
	for _, l := range n.logs {
		if got := standing(states[l.id]); got != seglog.Doubtful {
			t.Errorf("%s is %s: %+v", l.topic, got, states[l.id].Evidence)
		}
	}
	if err := n.logs[0].p.SetStanding(seglog.Intact); err != nil {
		t.Fatal(err)
	}
	if err := n.d.Close(true, 0); err != nil {
		t.Fatal(err)
	}
	_, states = reopen(t, w)
	for i, l := range n.logs {
		want := seglog.Doubtful // the standing survives restarts until it is cleared
		if i == 0 {
			want = seglog.Intact
		}
		if got := standing(states[l.id]); got != want {
			t.Errorf("%s is %s, want %s", l.topic, got, want)
		}
	}
}

func TestRotOfACommitsHead(t *testing.T) {
	w := filled(t)
	rot(t, w.fs, testRoot+"/moldau.journal-0001", 2*journal.PageBytes+20)
	_, states := reopen(t, w)
	for _, l := range w.logs {
		if st := states[l.id]; standing(st) != seglog.Doubtful || st.Evidence.SyncedThrough != 3 {
			t.Errorf("%s: %+v", l.topic, st.Evidence) // the marks of the following commit still apply
		}
	}
}

// TestStalePageInTheJournal restores the page that a commit has overwritten, as after a lost write. A
// later commit shows that it was complete. It may have listed any partition, so all become doubtful.
func TestStalePageInTheJournal(t *testing.T) {
	const name = testRoot + "/moldau.journal-0001"
	for _, at := range []int64{0, 2 * journal.PageBytes} {
		staleJournalPage(t, name, at)
	}
}

func staleJournalPage(t *testing.T, name string, at int64) {
	w := filled(t)
	raw, err := vfs.ReadFile(w.fs, name, 1<<30)
	if err != nil {
		t.Fatal(err)
	}
	last, err := journal.ParseHead(raw[at:], at)
	if err != nil || last.Kind != journal.KindCommit {
		t.Fatalf("header %+v, error %v", last, err)
	}
	page := make([]byte, journal.PageBytes)
	journal.Blank(page, at, last.Generation)
	if err := durable.AppendTo(w.fs, name, page, at, true); err != nil {
		t.Fatal(err)
	}
	n, states := reopen(t, w)
	for _, l := range w.logs {
		if st := states[l.id]; standing(st) != seglog.Doubtful {
			t.Errorf("%s is %s: %+v", l.topic, standing(st), st.Evidence)
		}
	}
	if err := n.d.Close(false, 0); err != nil {
		t.Fatal(err)
	}
}

// TestTornTailIsInDoubt checks that a partial batch at the end of a log is truncated. The log
// becomes doubtful, because recovery cannot know whether the batch had been complete. Complete
// batches are kept, and other logs are not affected.
func TestTornTailIsInDoubt(t *testing.T) {
	w := newWorld(t, memfs.New(), nil)
	w.open()
	w.create(2, syncOptions())
	for range 3 {
		for _, l := range w.logs {
			l.append(1, 200)
		}
		w.settle()
	}
	if err := w.d.Close(false, 0); err != nil {
		t.Fatal(err)
	}
	torn := w.logs[0]
	segs := torn.p.segments()
	name := testRoot + "/t0-0/" + seglog.FileName(segs[len(segs)-1].base, seglog.LogSuffix)
	raw, err := vfs.ReadFile(w.fs, name, 1<<20)
	if err != nil {
		t.Fatal(err)
	}
	half := bytes.Clone(raw[:len(raw)/6]) // half of one of three equal batches
	binary.BigEndian.PutUint64(half, 3)   // the next offset
	f, err := w.fs.Open(name)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := f.WriteAt(half, int64(len(raw))); err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(f.Sync(), f.Close()); err != nil {
		t.Fatal(err)
	}
	_, states := reopen(t, w)
	if st := states[torn.id]; standing(st) != seglog.Doubtful || !st.Evidence.Cut || st.End != 3 {
		t.Errorf("the torn log is %s and ends at %d: %+v", standing(st), st.End, st.Evidence)
	}
	if st := states[w.logs[1].id]; standing(st) != seglog.Intact || st.End != 3 {
		t.Errorf("the other one is %s and ends at %d", standing(st), st.End)
	}
}

// rottedInTheMiddle returns a stopped log directory with two fully synced logs. The first log is
// corrupt in its second segment, starting at the offset bad.
func rottedInTheMiddle(t *testing.T) (w *world, l *testLog, bad int64) {
	t.Helper()
	w = newWorld(t, memfs.New(), nil)
	w.open()
	w.create(2, syncOptions())
	l = w.logs[0]
	for range 30 {
		l.append(1, 200)
		w.logs[1].append(1, 200)
		w.settle()
	}
	if err := w.d.Close(false, 0); err != nil {
		t.Fatal(err)
	}
	// Without marks everything is scanned, and without a journal nothing is repaired. S comes from
	// Kafka's recovery point.
	if err := durable.IgnoreMissing(w.fs.Remove(testRoot + "/" + journal.MarksFile)); err != nil {
		t.Fatal(err)
	}
	must(t, witness.RemoveBlocks(w.d.disk, journalBlocks(t, w.fs)...))
	points := seglog.EncodeOffsets([]seglog.OffsetEntry{{Topic: "t0", Offset: 30}, {Topic: "t1", Offset: 30}})
	if err := vfs.ReplaceFile(w.fs, testRoot, seglog.RecoveryPointFile, points); err != nil {
		t.Fatal(err)
	}
	bad = l.p.segments()[1].base
	rot(t, w.fs, testRoot+"/t0-0/"+seglog.FileName(bad, seglog.LogSuffix), 300)
	return w, l, bad
}

// journalBlocks returns the paths of the journal's blocks. Their numbers depend on when checkpoints have run.
func journalBlocks(t *testing.T, fsys vfs.FS) (paths []string) {
	list, err := fsys.List(testRoot)
	must(t, err)
	for _, info := range list {
		if ok, _ := path.Match("moldau.journal-[0-9][0-9][0-9][0-9]", info.Name); ok {
			paths = append(paths, testRoot+"/"+info.Name)
		}
	}
	return paths
}

func TestRotInTheMiddleOfALog(t *testing.T) {
	w, l, bad := rottedInTheMiddle(t)
	n, states := reopen(t, w)
	st := states[l.id]
	if standing(st) != seglog.Damaged || st.End != bad+1 {
		t.Fatalf("%d: %+v", st.End, st.Evidence)
	}
	if got := standing(states[w.logs[1].id]); got != seglog.Intact {
		t.Errorf("the other one is %s", got)
	}
	list, err := w.fs.List(testRoot + "/t0-0")
	if err != nil {
		t.Fatal(err)
	}
	count := 0
	for _, i := range list {
		if strings.HasPrefix(i.Name, durable.DamagedPrefix) && i.Size > 0 {
			count++
		}
	}
	if count < 2 {
		t.Errorf("%d files hold the truncated bytes", count)
	}
	found := false
	for _, e := range w.events.list {
		if c, ok := e.(recovery.LogCut); ok && c.Kept != "" && c.Topic == "t0" {
			found = true
		}
	}
	if !found {
		t.Error("no event was reported")
	}
	if err := n.d.Close(true, 0); err != nil {
		t.Fatal(err)
	}
	_, states = reopen(t, w)
	if got := standing(states[l.id]); got != seglog.Damaged {
		t.Errorf("after another start it is %s", got)
	}
}

// TestUncleanOS checks that nothing proves the tail of an `os` topic after an unclean shutdown.
func TestUncleanOS(t *testing.T) {
	w := newWorld(t, memfs.New(), nil)
	w.open()
	w.create(1, Options{Durability: kafka.DurabilityOS})
	l := w.logs[0]
	for range 10 {
		l.append(1, 100)
	}
	w.d.Submit([]Order{{P: l.p, Op: seglog.Op{Kind: seglog.OpSync}}})
	l.awaitDurable()
	if err := w.d.Close(false, 0); err != nil {
		t.Fatal(err)
	}
	_, states := reopen(t, w)
	st := states[l.id]
	if st.End != 10 || seglog.Classify(kafka.DurabilityOS, st.Evidence) != seglog.Damaged || standing(st) != seglog.Intact {
		t.Errorf("%d %+v", st.End, st.Evidence)
	}
}

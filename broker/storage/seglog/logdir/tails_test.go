package logdir

import (
	"encoding/binary"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/journal"
	"github.com/moldau/moldau/broker/storage/tail"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/vfs"
)

const testChunkBytes = 2 * vfs.PageBytes

// withTails gives partitions a tail after a few kilobytes, and lets some batches bypass the journal.
func withTails(c *Config) {
	c.Tails, c.InlineBytesMax = tail.NewArena(16*testChunkBytes, testChunkBytes), 6000
}

// busyLog returns a world with one log whose tail holds unwritten bytes.
func busyLog(t *testing.T, fsys *memfs.FS) (*world, *testLog) {
	t.Helper()
	w := newWorld(t, fsys, func(c *Config) {
		withTails(c)
		c.JournalBlockBytes, c.JournalBytes, c.lazyJournal = 256<<10, 512<<10, false
	})
	w.segmentBytes = 64 << 20
	l := w.openWith(0, 0, 0)
	w.drain() // the journal exists
	for range 10 {
		l.append(1, 1000)
		l.awaitDurable()
	}
	if w.d.Stats().Tails != 1 || fileSize(t, l) >= l.p.segments()[0].Size() {
		t.Fatalf("the file has %d bytes: %+v", fileSize(t, l), w.d.Stats())
	}
	return w, l
}

func firstFile(l *testLog) string { return l.p.segments()[0].Name(seglog.LogSuffix) }

func fileSize(t *testing.T, l *testLog) int64 {
	t.Helper()
	info, err := l.w.fs.Stat(firstFile(l))
	if err != nil {
		t.Fatal(err)
	}
	return info.Size
}

func freeBytes(t *testing.T, fsys vfs.FS) int64 {
	t.Helper()
	u, err := fsys.Usage(testRoot)
	if err != nil {
		t.Fatal(err)
	}
	return u.Free
}

// reservedBytes returns the space that the log's file holds beyond its length, and releases it.
func reservedBytes(t *testing.T, fsys *memfs.FS, name string) int64 {
	t.Helper()
	before := freeBytes(t, fsys)
	f, err := fsys.Open(name)
	if err != nil {
		t.Fatal(err)
	}
	size, err := f.Size()
	if err := errors.Join(err, f.Truncate(size), f.Close()); err != nil {
		t.Fatal(err)
	}
	return freeBytes(t, fsys) - before
}

// recovered kills a process on fsys, and returns the state and the partition of l after the next start.
func recovered(t *testing.T, fsys *memfs.FS, l *testLog) (seglog.State, *Partition) {
	t.Helper()
	after := newWorld(t, fsys, nil)
	after.open()
	t.Cleanup(func() { _ = after.d.Close(false, 0) })
	p, state, err := after.d.Adopt(l.id, l.opt)
	if err != nil {
		t.Fatal(err)
	}
	return state, p
}

func TestUnwrittenBytesAreReadableAndSurviveAKill(t *testing.T) {
	fsys := memfs.New()
	w, l := busyLog(t, fsys)
	if err := l.verify(l.p, 0, l.log.Next(), l.history); err != nil {
		t.Error(err)
	}
	killed := fsys.Clone()
	if reservedBytes(t, fsys.Clone(), firstFile(l)) == 0 {
		t.Error("no space is reserved")
	}
	state, p := recovered(t, killed, l)
	if err := verifyLog(p, 0, l.log.Next(), l.history); err != nil || standing(state) != seglog.Intact {
		t.Errorf("%+v: %v", state.Evidence, err)
	}
	if n := reservedBytes(t, killed.Clone(), firstFile(l)); n > 0 {
		t.Errorf("%d bytes stay reserved after recovery", n)
	}
	if err := w.d.Close(true, 1); err != nil {
		t.Fatal(err)
	}
	if n := reservedBytes(t, fsys, firstFile(l)); n > 0 || fileSize(t, l) != l.p.segments()[0].Size() || w.cfg.Tails.Bytes() > 0 {
		t.Errorf("a clean stop leaves %d bytes reserved, %d in the file and %d in memory", n, fileSize(t, l), w.cfg.Tails.Bytes())
	}
}

func TestFullDiskRejectsAppendsToATail(t *testing.T) {
	fsys := memfs.New()
	w, l := busyLog(t, fsys)
	u, err := fsys.Usage(testRoot)
	if err != nil {
		t.Fatal(err)
	}
	fsys.SetCapacity(u.Total - u.Free)
	for l.failed == nil {
		l.append(1, 1000)
	}
	if l.failed.Class != seglog.ClassNoSpace || w.d.Err() != nil {
		t.Fatalf("%+v: %v", l.failed, w.d.Err())
	}
	if err := l.verify(l.p, 0, l.failed.UpTo, l.history); err != nil || fileSize(t, l) != l.p.segments()[0].Size() {
		t.Errorf("the file has %d bytes: %v", fileSize(t, l), err)
	}
	if err := w.d.Close(false, 0); err != nil {
		t.Error(err)
	}
}

// TestFailedTailWriteKeepsTheJournal fails a write with the one error that an append survives.
func TestFailedTailWriteKeepsTheJournal(t *testing.T) {
	fsys := memfs.New()
	w, l := busyLog(t, fsys)
	fsys.OnCall(func(c memfs.Call) error {
		if c.Op == memfs.OpWrite && strings.HasSuffix(c.Name, seglog.LogSuffix) {
			return vfs.ErrNoSpace
		}
		return nil
	})
	if err := w.d.Close(true, 1); !errors.Is(err, ErrOffline) {
		t.Errorf("the stop returns %v", err)
	}
	state, p := recovered(t, fsys.Clone(), l)
	if err := verifyLog(p, 0, l.log.Next(), l.history); err != nil || state.Evidence.Clean {
		t.Errorf("%+v: %v", state.Evidence, err)
	}
}

func TestFallbackUsesNoDirectWrites(t *testing.T) {
	for _, bySetting := range []bool{false, true} {
		fsys := memfs.New()
		fsys.SetDirect(bySetting)
		fsys.OnCall(func(c memfs.Call) error {
			if c.Direct || c.Op == memfs.OpReserve {
				t.Errorf("%+v", c)
			}
			return nil
		})
		w := newWorld(t, fsys, func(c *Config) {
			withTails(c)
			c.Buffered = bySetting
		})
		w.openWith(20, 1, 1000)
		if err := w.d.Close(true, 1); err != nil {
			t.Error(err)
		}
		if !slices.ContainsFunc(w.events.list, func(e event.Event) bool { x, ok := e.(writesChosen); return ok && x.Buffered != nil }) {
			t.Errorf("no event gives the reason: %+v", w.events.list)
		}
	}
}

// fullProbe is a file system that has no space for the probe while full is set.
type fullProbe struct {
	*memfs.FS
	full atomic.Bool
}

func (f *fullProbe) CheckDirect(dir string) error {
	if f.full.Load() {
		return vfs.ErrNoSpace
	}
	return f.FS.CheckDirect(dir)
}

func TestDirectWritesStartWhenSpaceReturns(t *testing.T) {
	fsys := &fullProbe{FS: memfs.New()}
	fsys.full.Store(true)
	var directCommits, bufferedCommits atomic.Int32
	fsys.OnCall(func(c memfs.Call) error {
		switch {
		case c.Op != memfs.OpWrite || !strings.Contains(c.Name, journal.FilePrefix):
		case c.Direct:
			directCommits.Add(1)
		default:
			bufferedCommits.Add(1)
		}
		return nil
	})
	w := newWorld(t, fsys, withTails)
	w.segmentBytes = 64 << 20
	l := w.openWith(0, 0, 0)
	write := func() {
		for range 50 {
			l.append(1, 3000)
			l.awaitDurable()
		}
	}
	write()
	if directCommits.Load() != 0 || w.d.Stats().Tails != 0 {
		t.Fatal("the log directory writes directly without a successful probe")
	}
	fsys.full.Store(false)
	err := w.d.background.call(w.d.background.tick)
	if err != nil {
		t.Fatal(err)
	}
	for range 4 { // reuses the blocks
		write()
		w.checkpoint(true)
	}
	bufferedCommits.Store(0)
	write()
	if bufferedCommits.Load() != 0 || directCommits.Load() == 0 || w.d.Stats().TailBytes == 0 {
		t.Errorf("%d buffered and %d direct commits: %+v", bufferedCommits.Load(), directCommits.Load(), w.d.Stats())
	}
	_, p := recovered(t, fsys.Clone(), l)
	err = errors.Join(verifyLog(p, 0, l.log.Next(), l.history), w.d.Close(true, 1))
	if err != nil {
		t.Error(err)
	}
}

// TestJournalWritesEachByteOnce reuses the blocks many times.
func TestJournalWritesEachByteOnce(t *testing.T) {
	fsys := memfs.New()
	w, l := busyLog(t, fsys)
	fill := func() {
		for range 100 {
			l.append(1, 3000)
			l.awaitDurable()
		}
		w.checkpoint(true)
	}
	fill() // creates the blocks
	written, before := make(chan int64, 1000), w.d.Stats()
	fsys.OnCall(func(c memfs.Call) error {
		if c.Op == memfs.OpWrite && strings.Contains(c.Name, journal.FilePrefix) {
			written <- c.Len
		}
		return nil
	})
	for range 4 {
		fill()
	}
	if err := w.d.Close(true, 1); err != nil {
		t.Fatal(err)
	}
	close(written)
	blanked := -int64(w.d.Stats().JournalBytes - before.JournalBytes)
	for n := range written {
		blanked += n
	}
	if commits := int64(w.d.Stats().JournalCommits - before.JournalCommits); commits < 300 || blanked < journal.PageBytes || blanked > commits/32*journal.PageBytes {
		t.Errorf("%d commits, and %d other bytes", commits, blanked)
	}
}

// TestLogThatEndsWithinABatch distinguishes an interrupted write from a corrupt length field.
func TestLogThatEndsWithinABatch(t *testing.T) {
	const lengthAt = 8
	for name, c := range map[string]struct {
		size   int64 // of the file, after one batch of two pages
		change func(batch []byte)
		want   seglog.Standing
	}{
		"at a page":           {3 * vfs.PageBytes, func([]byte) {}, seglog.Intact},
		"within a page":       {3*vfs.PageBytes + 1, func([]byte) {}, seglog.Doubtful},
		"with another offset": {3 * vfs.PageBytes, func(b []byte) { b[7]++ }, seglog.Doubtful},
		"by a corrupt length": {4 * vfs.PageBytes, func(b []byte) { binary.BigEndian.PutUint32(b[lengthAt:], 1<<20) }, seglog.Doubtful},
	} {
		t.Run(name, func(t *testing.T) {
			fsys := memfs.New()
			w := newWorld(t, fsys, nil)
			w.segmentBytes = 1 << 20
			w.open()
			w.create(1, syncOptions())
			l := w.logs[0]
			valueBytes := 2 * vfs.PageBytes
			valueBytes -= len(l.encode(1, valueBytes)) - valueBytes
			valueBytes -= len(l.encode(1, valueBytes)) - 2*vfs.PageBytes
			l.append(1, valueBytes)
			l.awaitDurable()
			killed, next := fsys.Clone(), l.appendOrder(1, valueBytes).Op.Append.Data.Bytes
			c.change(next)
			f, err := killed.Open(firstFile(l))
			if err != nil {
				t.Fatal(err)
			}
			_, err = f.WriteAt(next[:c.size-2*vfs.PageBytes], 2*vfs.PageBytes)
			if err := errors.Join(err, f.Close(), w.d.Close(false, 0)); err != nil {
				t.Fatal(err)
			}
			if state, _ := recovered(t, killed, l); standing(state) != c.want || state.End != 1 {
				t.Errorf("%s, want %s: %+v", standing(state), c.want, state.Evidence)
			}
		})
	}
}

// TestRecoveryReleasesSpaceOfADrainedTail leaves nothing for the journal to replay.
func TestRecoveryReleasesSpaceOfADrainedTail(t *testing.T) {
	fsys := memfs.New()
	w, l := busyLog(t, fsys)
	for range 20 {
		l.append(1, 7000)
		l.awaitDurable()
	}
	if reservedBytes(t, fsys.Clone(), firstFile(l)) == 0 {
		t.Fatal("no space is reserved")
	}
	killed := fsys.Clone()
	recovered(t, killed, l)
	if n := reservedBytes(t, killed.Clone(), firstFile(l)); n > 0 {
		t.Errorf("%d bytes stay reserved after recovery", n)
	}
	if err := w.d.Close(true, 1); err != nil {
		t.Fatal(err)
	}
}

func TestTailsRespectTheOpenFileLimit(t *testing.T) {
	w := newWorld(t, memfs.New(), func(c *Config) {
		withTails(c)
		c.HandlesMax = 20
	})
	w.segmentBytes = 64 << 20
	w.open()
	w.create(8, syncOptions())
	for _, l := range w.logs {
		for range 10 {
			l.append(1, 1000)
		}
		l.awaitDurable()
	}
	if n := w.d.Stats().Tails; n != 5 {
		t.Errorf("%d tails, want 5", n)
	}
	if err := w.d.Close(true, 1); err != nil {
		t.Fatal(err)
	}
}

package logdir

import (
	"errors"
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/durable"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/vfs"
)

// TestPowerLossKeepsTheTimeIndexTruncated checks that the entries of removed batches do not return.
// Their early timestamps would make a search skip the records that have reused the offsets. Entries of
// the offset index may return, and reads must detect them.
func TestPowerLossKeepsTheTimeIndexTruncated(t *testing.T) {
	const batches, kept = 12, 2
	for name, remove := range map[string]func(*testing.T, *testLog){
		"by a truncation": func(_ *testing.T, l *testLog) { l.truncate(kept) },
		"by recovery": func(t *testing.T, l *testLog) {
			file, size := l.p.segments()[0].Name(seglog.LogSuffix), l.log.Segments()[0].Size
			if err := errors.Join(l.w.d.Close(false, 0), durable.TruncateTo(l.w.fs, file, size/batches*kept)); err != nil {
				t.Fatal(err)
			}
			l.w.reopen(t)
		},
	} {
		t.Run(name, func(t *testing.T) {
			fsys := memfs.New()
			w := newWorld(t, fsys, nil)
			w.open()
			defer func() { _ = w.d.Close(false, 0) }()
			w.create(1, cachedOptions())
			l := w.logs[0]
			for range batches {
				l.append(1, 50)
			}
			l.syncIndexes()
			remove(t, l)
			times := l.p.segments()[0].Name(seglog.TimeIndexSuffix)
			for seed := range uint64(10) {
				if info, err := fsys.CrashClone(rand.New(rand.NewPCG(seed, 9))).Stat(times); err != nil || info.Size > kept*seglog.TimeEntryLen {
					t.Fatalf("seed %d: the time index has %d bytes, %v", seed, info.Size, err)
				}
			}
			w.clk.Advance(time.Second)
			since := w.clk.Wall()
			for range batches - kept {
				l.append(1, 57)
			}
			w.settle()
			w.checkpoint(true) // recovery does not scan these batches
			for seed := range uint64(10) {
				l.checkSearches(fsys.CrashClone(rand.New(rand.NewPCG(seed, 9))), since, kept)
			}
		})
	}
}

// TestRecoveryRebuildsTheIndexesOfAClosedSegment removes both indexes of a segment that the marks do not
// cover. The rebuilt time index must be valid, and searches must find every timestamp.
func TestRecoveryRebuildsTheIndexesOfAClosedSegment(t *testing.T) {
	s := newSequence(t, 0)
	l, cfg := s.l, testLogConfig()
	cfg.SegmentBytes = 1 << 20
	l.log.SetConfig(cfg)
	for range 8 {
		l.append(1, 3000)
	}
	closed := l.roll()
	l.append(1, 100)
	s.w.settle()
	s.w.drain()
	s.removeFiles(s.fs, []string{seglog.FileName(0, seglog.IndexSuffix), seglog.FileName(0, seglog.TimeIndexSuffix)})
	w, _ := reopenClone(t, s.w)
	p := w.logs[0].p
	times, err := vfs.ReadFile(w.fs, p.segments()[0].Name(seglog.TimeIndexSuffix), durable.SmallFileMax)
	if n, _ := seglog.CheckTimeIndex(times, 0, closed); err != nil || n < 2 || n*seglog.TimeEntryLen != len(times) {
		t.Errorf("the time index has %d valid entries in %d bytes: %v", n, len(times), err)
	}
	for offset := range closed {
		if found, err := p.OffsetForTimestamp(w.clk.Wall()+offset, 0, math.MaxInt64); err != nil || found.Offset != offset {
			t.Errorf("found offset %d, %v; want %d", found.Offset, err, offset)
		}
	}
}

// syncIndexes makes the indexes of the first segment durable, as the kernel's writeback does.
func (l *testLog) syncIndexes() {
	l.w.t.Helper()
	s, disk := l.p.segments()[0], l.w.d.disk
	if err := errors.Join(
		l.w.fs.SyncDir("/"), s.index.Flush(l.w.fs, s, true),
		disk.SyncNamed(s.Name(seglog.TimeIndexSuffix), durable.PromiseCleanFiles), disk.SyncNamed(s.Name(seglog.IndexSuffix), durable.PromiseCleanFiles),
		l.w.fs.SyncDir(l.p.path()),
	); err != nil {
		l.w.t.Fatal(err)
	}
}

// checkSearches recovers a disk. It expects the timestamp at the offset want, and reads from each offset.
func (l *testLog) checkSearches(disk *memfs.FS, timestamp, want int64) {
	t, cfg := l.w.t, l.w.cfg
	t.Helper()
	cfg.FS, cfg.Clock = disk, l.w.clk
	d, err := Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = d.Close(false, 0) }()
	p, _, err := d.Adopt(l.id, l.opt)
	if err != nil {
		t.Fatal(err)
	}
	if found, err := p.OffsetForTimestamp(timestamp, 0, math.MaxInt64); err != nil || found.Offset != want {
		t.Errorf("found offset %d, %v; want %d", found.Offset, err, want)
	}
	for from := range l.log.Next() {
		if err := l.verify(p, from, l.log.Next(), l.history); err != nil {
			t.Errorf("read from offset %d: %v", from, err)
		}
	}
}

// TestTruncationWithoutTheLastTimeEntries covers a power loss that keeps the offset index, but only the
// first entry of the time index.
func TestTruncationWithoutTheLastTimeEntries(t *testing.T) {
	w := newWorld(t, memfs.New(), nil)
	l := w.openWith(0, 0, 0)
	defer func() { _ = w.d.Close(false, 0) }()
	var largest int64
	for i := range 12 {
		switch i {
		case 5:
			w.clk.JumpWall(time.Minute)
			largest = w.clk.Wall() + int64(i)
		case 6:
			w.clk.JumpWall(-time.Minute)
		}
		l.append(1, 50)
	}
	s := l.p.segments()[0]
	if err := s.index.Flush(w.fs, s, true); err != nil {
		t.Fatal(err)
	}
	if err := durable.TruncateTo(w.fs, s.Name(seglog.TimeIndexSuffix), seglog.TimeEntryLen); err != nil {
		t.Fatal(err)
	}
	l.truncate(11)
	if got := l.last.Last.MaxTimestamp; got != largest {
		t.Errorf("the largest timestamp is %d, want %d", got, largest)
	}
}

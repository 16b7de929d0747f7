package logdir

import (
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/moldau/moldau/broker/seglog"
	"github.com/moldau/moldau/broker/seglog/logdir/durable"
	"github.com/moldau/moldau/disk/memfs"
)

// TestPowerLossKeepsTheTimeIndexTruncated checks that the entries of truncated batches do not return.
// Their early timestamps would make a search skip the records that have reused the offsets.
func TestPowerLossKeepsTheTimeIndexTruncated(t *testing.T) {
	const batches, kept = 12, 2
	fsys := memfs.New()
	w := newWorld(t, fsys, nil)
	l := w.openWith(batches, 1, 50)
	defer func() { _ = w.d.Close(false, 0) }()
	s := l.p.segments()[0]
	for _, err := range []error{
		fsys.SyncDir("/"),
		s.index.Flush(fsys, s, true),
		w.d.disk.SyncNamed(s.Name(seglog.TimeIndexSuffix), durable.PromiseCleanFiles), // as the kernel's writeback does
		w.d.disk.SyncNamed(s.Name(seglog.IndexSuffix), durable.PromiseCleanFiles),
	} {
		if err != nil {
			t.Fatal(err)
		}
	}
	l.truncate(kept)
	w.clk.Advance(time.Second)
	since := w.clk.Wall()
	for range batches - kept {
		l.append(1, 50)
	}
	l.awaitDurable()
	w.checkpoint(true) // recovery does not scan these batches
	for seed := range uint64(10) {
		cfg := w.cfg
		cfg.FS, cfg.Clock = fsys.CrashClone(rand.New(rand.NewPCG(seed, 9))), w.clk
		d, err := Open(cfg)
		if err != nil {
			t.Fatal(err)
		}
		p, _, err := d.Adopt(l.id, l.opt)
		if err != nil {
			t.Fatal(err)
		}
		if found, err := p.OffsetForTimestamp(since, 0, math.MaxInt64); err != nil || found.Offset != kept {
			t.Errorf("seed %d: found offset %d, %v; want %d", seed, found.Offset, err, kept)
		}
		if err := d.Close(false, 0); err != nil {
			t.Fatal(err)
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

package logdir

import (
	"errors"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/disk/memfs"
)

// A hung write counts as a stall, like a hung sync, because nothing reaches a sync while the append
// lane waits.
func TestHungWriteIsAStall(t *testing.T) {
	fs := memfs.New()
	w := newWorld(t, fs, nil)
	w.open()
	w.create(1, syncOptions())
	w.appendAll(1, 100)
	w.logs[0].awaitDurable()
	if s := w.d.Stats(); s.StalledMs != 0 {
		t.Errorf("at rest: stalled for %d ms", s.StalledMs)
	}
	hangs, goesOn := make(chan struct{}), make(chan struct{})
	var once sync.Once
	fs.OnCall(func(c memfs.Call) error {
		if c.Op == memfs.OpWrite && strings.HasSuffix(c.Name, ".log") {
			once.Do(func() { close(hangs) })
			<-goesOn
		}
		return nil
	})
	w.appendAll(1, 100)
	<-hangs
	w.d.Stats() // as each heartbeat does
	w.clk.Advance(3*time.Second + time.Millisecond)
	if s := w.d.Stats(); s.StalledMs != 3000 {
		t.Errorf("a write hangs for 3 s and more: stalled for %d ms", s.StalledMs)
	}
	fs.OnCall(nil)
	close(goesOn)
	w.logs[0].awaitDurable()
	if err := w.d.Close(true, 0); err != nil {
		t.Fatal(err)
	}
}

// The append lane waits for a deletion, so a disk that hangs during one is stalled.
func TestHungDeletionIsAStall(t *testing.T) {
	fs := memfs.New()
	w := newWorld(t, fs, nil)
	w.open()
	w.create(1, syncOptions())
	w.appendAll(1, 100)
	w.logs[0].awaitDurable()
	hangs, goesOn, deleted := make(chan struct{}), make(chan struct{}), make(chan error)
	var once sync.Once
	fs.OnCall(func(c memfs.Call) error {
		if c.Op == memfs.OpRename && strings.HasSuffix(c.Name, "-0") { // not the marks of a checkpoint
			once.Do(func() { close(hangs) })
			<-goesOn
		}
		return nil
	})
	go func() { deleted <- w.d.Delete(w.logs[0].p) }()
	<-hangs
	w.d.Stats() // as each heartbeat does
	w.clk.Advance(3*time.Second + time.Millisecond)
	if s := w.d.Stats(); s.StalledMs < 3000 {
		t.Errorf("a deletion hangs for 3 s: stalled for %d ms", s.StalledMs)
	}
	fs.OnCall(nil)
	close(goesOn)
	if err := errors.Join(<-deleted, w.d.Close(true, 0)); err != nil {
		t.Fatal(err)
	}
}

// diskClock adds the time of disk operations to a clock. It fires no timer, whose work would be runnable
// while that time passes.
type diskClock struct {
	clock.Clock
	spent atomic.Int64
}

func (c *diskClock) Mono() clock.Mono { return c.Clock.Mono().Add(time.Duration(c.spent.Load())) }

// A turn that creates, syncs or truncates many files is long, but its disk is not stalled.
func TestLongTurnIsNoStall(t *testing.T) {
	for name, directFiles := range map[string]int{"journal": 1, "direct sync": 1000} {
		// Disk time also passes while a lane awaits a processor, which can only lengthen a stall.
		stall := min(longestStall(t, directFiles), longestStall(t, directFiles), longestStall(t, directFiles))
		if stall > time.Second {
			t.Errorf("%s: no operation took more than 10 ms, but the disk was stalled for %s", name, stall)
		}
	}
}

// longestStall appends to many logs and truncates them, on a disk that takes 10 ms for each operation.
func longestStall(t *testing.T, directFiles int) time.Duration {
	fs := memfs.New()
	clk := &diskClock{}
	w := newWorld(t, fs, func(c *Config) {
		clk.Clock = c.Clock
		c.Clock = clk
		c.DirectFilesMax = directFiles
		c.JournalBlockBytes = 1 << 20 // never full, so that no checkpoint advances the clock
		c.JournalBytes = 8 << 20
	})
	w.open()
	w.create(250, syncOptions())
	var mu sync.Mutex
	var longest time.Duration
	fs.OnCall(func(c memfs.Call) error {
		if strings.HasSuffix(c.Name, ".log") {
			mu.Lock()
			defer mu.Unlock()
			clk.spent.Add(int64(10 * time.Millisecond))
			longest = max(longest, w.d.Stalled())
		}
		return nil
	})
	for range 2 {
		w.appendAll(1, 100)
		w.settle()
		// The committer must be idle, because the clock also advances while it awaits a processor.
		if err := w.d.committer.call(func(*committer) error { return nil }); err != nil {
			t.Fatal(err)
		}
	}
	var cuts []Order
	for _, l := range w.logs {
		cuts = append(cuts, Order{P: l.p, Op: seglog.Op{Kind: seglog.OpTruncate, Offset: 1}})
	}
	w.d.Submit(cuts)
	w.await(func() bool {
		return !slices.ContainsFunc(w.logs, func(l *testLog) bool { return l.truncated == 0 })
	})
	fs.OnCall(nil)
	if err := w.d.Close(true, 0); err != nil {
		t.Fatal(err)
	}
	return longest
}

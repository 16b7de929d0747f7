package logdir

import (
	"math/rand/v2"
	"testing"

	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/disk/memfs"
)

// TestDefaultChoiceOfJournalOrFiles checks which turns sync their files with the default limits,
// and that a power loss after each kind of turn loses nothing.
func TestDefaultChoiceOfJournalOrFiles(t *testing.T) {
	fsys := memfs.New()
	defaults := func(c *Config) {
		c.DirectFilesMax, c.JournalBlockBytes, c.JournalBytes, c.lazyJournal = 0, 1<<20, 8<<20, false
	}
	w := newWorld(t, fsys, defaults)
	w.open()
	defer func() {
		if err := w.d.Close(true, 1); err != nil {
			t.Error(err)
		}
	}()
	if err := fsys.SyncDir("/"); err != nil {
		t.Fatal(err)
	}
	w.drain() // the journal exists
	w.create(2, syncOptions())
	for _, l := range w.logs {
		l.log = seglog.NewLog(seglog.DefaultConfig(), EmptyState(w.clk.Wall())) // no rolls
	}
	// turn appends batches of the given sizes to the first logs, and checks the number of file syncs.
	turn := func(name string, syncs uint64, sizes ...[]int) {
		t.Helper()
		before := w.d.Stats().DirectSyncs
		var orders []Order
		for i := range sizes {
			for _, size := range sizes[i] {
				orders = append(orders, w.logs[i].appendOrder(1, size))
			}
		}
		w.d.Submit(orders)
		w.settle()
		if got := w.d.Stats().DirectSyncs - before; got != syncs {
			t.Fatalf("%s: %d files were synced, want %d", name, got, syncs)
		}
		survivesPowerLoss(t, name, w, fsys, defaults)
	}
	tiny, medium, large := []int{100}, []int{48 << 10}, []int{48 << 10, 48 << 10, 48 << 10}
	turn("first records above the limit", 0, large, tiny)
	turn("one file", 0, tiny)
	turn("two files", 0, tiny, tiny)
	turn("two files above the limit", 2, large, large)
	turn("two medium appends", 0, medium, medium)
	turn("one medium append", 0, medium)
	turn("one file above the limit", 1, large, tiny)
	turn("one large append", 1, []int{inlineBytesMaxDefault})
}

// survivesPowerLoss checks that every append of w is readable after a power loss.
func survivesPowerLoss(t *testing.T, name string, w *world, fsys *memfs.FS, change func(*Config)) {
	t.Helper()
	after := newWorld(t, fsys.CrashClone(rand.New(rand.NewPCG(1, 1))), change)
	after.open()
	for _, l := range w.logs {
		p, state, err := after.d.Adopt(l.id, l.opt)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if err := verifyLog(p, 0, l.log.Next(), l.history); err != nil || state.End != l.log.Next() {
			t.Errorf("%s: %s ends at %d, want %d: %v", name, l.topic, state.End, l.log.Next(), err)
		}
	}
	if err := after.d.Close(true, 1); err != nil {
		t.Error(err)
	}
}

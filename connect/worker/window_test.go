package worker

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/internal/base/budget"
)

// TestWindow checks that a batch cannot exceed the topic's size limit, and that a large record is
// sent alone.
func TestWindow(t *testing.T) {
	var w window
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	enter := func(size int, want bool) {
		t.Helper()
		if got := w.enter(ended, size) == nil; got != want {
			t.Errorf("a record of %d bytes with %d in flight: %v, want %v", size, w.bytes, got, want)
		}
	}
	enter(600_000, true)
	enter(400_000, false)
	enter(300_000, true)
	w.leave(600_000)
	enter(10<<20, false)
	w.leave(300_000)
	enter(10<<20, true)
	enter(1, false)
	w.leave(10 << 20)
	enter(1, true)
}

// TestWindowGrowth checks that a window grows with the wait and within the memory budget, and narrows again.
func TestWindowGrowth(t *testing.T) {
	for name, c := range map[string]struct {
		wait     time.Duration
		memory   int64
		low, top int
	}{
		"near":          {time.Millisecond, budget.NoLimit, 0, 0},
		"distant":       {30 * time.Millisecond, budget.NoLimit, wideBytesMax, wideBytesMax},
		"little memory": {30 * time.Millisecond, 64 << 20, 2 * windowBytes, 4 << 20},
	} {
		synctest.Test(t, func(t *testing.T) {
			var w window
			g := newGrowth(&run{Worker: New(Config{},
				Edges{Clock: sysclock.New(), Memory: budget.WithLimit(c.memory)})}, nil)
			for range 10 {
				done := g.waiting(&w)
				time.Sleep(c.wait) // synctest only advances its fake clock
				done()
			}
			if w.wide < c.low || w.wide > c.top {
				t.Errorf("%s: the window has %d bytes", name, w.wide)
			}
			if w.try(600_000) != nil || (w.try(600_000) == nil) != (c.low > 0) || w.try(windowBytes) == nil {
				t.Errorf("%s: the window holds %d bytes", name, w.bytes)
			}
			time.Sleep(2 * narrowTime) // on the fake clock
			if g.review(&w); w.wide != 0 {
				t.Errorf("%s: an idle window has %d bytes", name, w.wide)
			}
		})
	}
}

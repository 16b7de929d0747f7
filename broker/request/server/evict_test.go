package server

import (
	"slices"
	"testing"

	"github.com/moldau/moldau/clock/manual"
)

// Slow senders fill the share of small frames while large frames stall or wait. The large frames can come
// back after each eviction, so the first round must already evict a slow sender.
func TestLargeFramesDoNotProtectSlowSenders(t *testing.T) {
	for name, c := range map[string]struct {
		declared     int64
		largeWaiting int
	}{
		"a tiny request and waiting large frames":        {100, 2 * evictionsMax},
		"a tiny request and stalled large frames":        {100, 1},
		"a request of the same size as the slow senders": {1 << 20, 2 * evictionsMax},
	} {
		t.Run(name, func(t *testing.T) {
			clk := manual.New()
			b := NewBudget(clk, 16<<20)
			slow := crowd(t, b, 12, 1<<20, 1<<20)
			large := crowd(t, b, 4*evictionsMax, 90<<20, 64<<10)
			good := &arrival{conn: &Conn{}, declared: c.declared}
			b.begin(good)
			waiters := append(slices.Clone(large[:c.largeWaiting]), good)
			got := more(b, waiters, 64<<10)
			clk.Advance(stalledAfter)
			for _, a := range slow {
				a.progress.Store(int64(clk.Mono()))
			}

			var victims []*arrival
			for _, e := range b.victims(clk.Mono()) {
				victims = append(victims, e.frame)
			}
			if !slices.ContainsFunc(victims, func(a *arrival) bool { return slices.Contains(slow, a) }) {
				t.Errorf("none of the %d evicted frames is a slow sender", len(victims))
			}
			if slices.Contains(victims, good) || len(victims) > evictionsMax {
				t.Errorf("%d frames were evicted, the waiting request: %t", len(victims), slices.Contains(victims, good))
			}
			for _, a := range waiters {
				b.abandon(a)
				<-got
			}
		})
	}
}

// A busy client can pause in the middle of a request. That does not matter while other requests can pass it.
func TestShortPauseIsTolerated(t *testing.T) {
	clk := manual.New()
	b := NewBudget(clk, 16<<20)
	senders := crowd(t, b, 15, 1<<20, 1<<20)
	for _, a := range senders[2:] {
		b.complete(a)
	}
	next := &arrival{conn: &Conn{}, declared: 1 << 20}
	got := more(b, []*arrival{next}, 1<<20)
	clk.Advance(abandonedAfter - 1)
	if victims := b.victims(clk.Mono()); len(victims) > 0 {
		t.Errorf("%d frames were evicted during a pause", len(victims))
	}
	clk.Advance(1)
	if victims := b.victims(clk.Mono()); len(victims) != 2 {
		t.Errorf("%d of 2 abandoned frames were evicted", len(victims))
	}
	b.abandon(next)
	<-got
}

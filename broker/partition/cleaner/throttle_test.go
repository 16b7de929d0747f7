package cleaner

import (
	"testing"
	"time"

	"github.com/moldau/moldau/broker/storage/seglog/logdir"
	"github.com/moldau/moldau/clock"
)

func TestCourtesy(t *testing.T) {
	const buffer = 512 << 10
	var c yielder
	now, appended := clock.Mono(time.Hour), uint64(1<<40)
	c.begin(now, appended)
	work := func(took time.Duration, grown uint64) time.Duration {
		now, appended = now.Add(took), appended+grown
		rest := c.pause(now, buffer, appended)
		if rest > 0 {
			now = now.Add(rest)
			c.since = now
		}
		return rest
	}
	for _, x := range []struct {
		what  string
		took  time.Duration
		grown uint64
		want  time.Duration
	}{
		{"no appends", 2 * time.Millisecond, 0, 0},
		{"appends", 2 * time.Millisecond, 1000, 2 * time.Millisecond * restShare},
		{"no appends after the rest", 2 * time.Millisecond, 0, 0},
		{"a short while", 10 * time.Microsecond, 1000, 0},
		{"it is made up for", 20 * time.Microsecond, 1000, 30 * time.Microsecond * restShare},
		{"a long while", time.Second, 1000, restMax},
		{"more is appended than the worker can clean at that pace", 2 * time.Millisecond, 1 << 20, 0},
	} {
		if got := work(x.took, x.grown); got != x.want {
			t.Errorf("%s: rests for %s, not %s", x.what, got, x.want)
		}
	}
	for range leadMin * 2 {
		work(2*time.Millisecond, 0)
	}
	if work(2*time.Millisecond, 1) == 0 {
		t.Error("it does not rest although it has caught up")
	}
}

// busyClock is a clock that advances on every reading. It counts sleeps instead of blocking.
type busyClock struct {
	clock.Clock
	now    clock.Mono
	sleeps int
}

func (c *busyClock) Mono() clock.Mono {
	c.now = c.now.Add(time.Millisecond)
	return c.now
}

func (c *busyClock) Sleep(time.Duration, <-chan struct{}) bool {
	c.sleeps++
	return true
}

// TestWorkerYieldsToProducers checks that a worker rests only while producers append. Bytes that
// were appended before the cleaning started must not count as a backlog that prevents the rests.
func TestWorkerYieldsToProducers(t *testing.T) {
	for _, growth := range []uint64{0, 1} {
		s := newHarness(t, 1)
		l := s.logs[0]
		l.put("k", 1000)
		l.put("k", 1000)
		s.dir.Submit([]logdir.Order{{P: l.p, Op: l.log.Roll(s.clk.Wall())}})
		l.put("k", 1000)
		clk, appended := &busyClock{Clock: s.clk}, uint64(1<<40)
		s.cleaner.cfg.Clock = clk
		s.cleaner.cfg.Appended = func() uint64 {
			appended += growth
			return appended
		}
		if !s.cleaner.round(&s.set) {
			t.Fatal("the log was not cleaned")
		}
		if (clk.sleeps > 0) != (growth > 0) {
			t.Errorf("%d bytes appended per buffer: the worker rested %d times", growth, clk.sleeps)
		}
	}
}

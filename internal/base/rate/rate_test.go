package rate

import (
	"math"
	"testing"
	"time"

	"github.com/moldau/moldau/clock"
)

// steppingClock advances instead of sleeping. Its timers fire late by the given duration.
type steppingClock struct {
	clock.Clock
	now  clock.Mono
	late time.Duration
}

func (c *steppingClock) Mono() clock.Mono { return c.now }

func (c *steppingClock) Sleep(d time.Duration, stop <-chan struct{}) bool {
	select {
	case <-stop:
		return false
	default:
		c.now = c.now.Add(d + c.late)
		return true
	}
}

var cases = []struct {
	name             string
	transfers, bytes int64
	rate, rateAfter  float64 // the second rate applies after one second
	work, late, want time.Duration
}{
	{"steady", 11, 1000, 1000, 1000, 0, 0, 10 * time.Second},
	{"work counts toward the rate", 11, 1000, 1000, 1000, time.Second / 2, 0, 10500 * time.Millisecond},
	{"small transfers and late timers", 100_000, 100, 1e6, 1e6, 0, time.Millisecond, 10 * time.Second},
	{"a large transfer", 2, 1e6, 1000, 1000, 0, 0, 1000 * time.Second},
	{"raised while waiting", 2, 1e6, 1000, 1e9, 0, 0, time.Second},
	{"lowered while waiting", 2, 2800, 1000, 100, 0, 0, 20800 * time.Millisecond},
	{"rate zero", 2, 5, 0, 0, 0, 0, 5 * time.Second},
	{"unlimited", 1000, 1 << 30, math.MaxFloat64, math.MaxFloat64, 0, 0, 0},
}

func TestRate(t *testing.T) {
	for _, c := range cases {
		var l Limiter
		clk := &steppingClock{late: c.late}
		rate := func() float64 {
			if clk.now.Sub(0) >= time.Second {
				return c.rateAfter
			}
			return c.rate
		}
		for range c.transfers {
			l.Wait(clk, nil, c.bytes, rate)
			clk.now = clk.now.Add(c.work)
		}
		if got := clk.now.Sub(0); (got - c.want).Abs() > 2*slack {
			t.Errorf("%s: took %s, want %s", c.name, got, c.want)
		}
	}
}

func TestTransfersStartInOrder(t *testing.T) {
	var l Limiter
	idle := clock.Mono(time.Hour)
	l.Reserve(idle, 1000, 1000)
	second, delay := l.Reserve(idle, 1000, 1000)
	if delay == 0 {
		t.Error("idle time earned credit")
	}
	if _, delay := l.Reserve(idle.Add(time.Second), 1000, 1000); delay == 0 {
		t.Error("the third transfer overtook the second")
	}
	if delay := l.Delay(idle.Add(time.Second), 1000, second); delay != 0 {
		t.Errorf("the second transfer waits %s for the third", delay)
	}
}

func TestStopInterruptsAWait(t *testing.T) {
	var l Limiter
	l.Reserve(0, 1, 1000)
	stop := make(chan struct{})
	close(stop)
	if l.Wait(&steppingClock{}, stop, 1, func() float64 { return 1 }) {
		t.Error("the wait was not interrupted")
	}
}

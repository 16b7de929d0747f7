package retry

import (
	"math"
	"slices"
	"testing"
	"time"

	"github.com/moldau/moldau/clock"
)

// countingClock records sleeps, and reports an interruption at the given one.
type countingClock struct {
	clock.Clock
	sleeps      []time.Duration
	interruptAt int
}

func (c *countingClock) Sleep(d time.Duration, _ <-chan struct{}) bool {
	c.sleeps = append(c.sleeps, d)
	return len(c.sleeps) < c.interruptAt
}

func TestDelays(t *testing.T) {
	for _, c := range []struct {
		name    string
		backoff Backoff
		want    []time.Duration
	}{
		{"doubles up to the limit", Between(3, 25), []time.Duration{3, 6, 12, 24, 25, 25}},
		{"the limit takes precedence", Between(9, 4), []time.Duration{4, 4}},
		{"no delay", Between(0, 4), []time.Duration{0, 0}},
		{"negative", Between(-1, -1), []time.Duration{0, 0}},
		{"no overflow", Between(1<<61, math.MaxInt64), []time.Duration{1 << 61, 1 << 62, math.MaxInt64, math.MaxInt64}},
	} {
		var delays []time.Duration
		for d := c.backoff.Next(0); len(delays) < len(c.want); d = c.backoff.Next(d) {
			delays = append(delays, d)
		}
		clk := &countingClock{interruptAt: len(c.want)}
		attempts := slices.Collect(c.backoff.Attempts(clk, nil))
		if !slices.Equal(delays, c.want) || !slices.Equal(clk.sleeps, c.want) || slices.Max(attempts) != len(c.want) {
			t.Errorf("%s: got delays %d, sleeps %d and attempts %d, want %d", c.name, delays, clk.sleeps, attempts, c.want)
		}
		if got := c.backoff.Delay(math.MaxInt); got != slices.Max(c.want) {
			t.Errorf("%s: the last delay is %d", c.name, got)
		}
	}
}

type constantEntropy byte

func (e constantEntropy) Read(p []byte) {
	for i := range p {
		p[i] = byte(e)
	}
}

func TestJitter(t *testing.T) {
	for _, c := range []struct {
		entropy constantEntropy
		d, want time.Duration
	}{{0, time.Hour, time.Hour}, {255, time.Hour, 75*time.Minute - 1}, {255, 0, 0}, {255, math.MaxInt64, math.MaxInt64}} {
		if got := Jitter(c.d, c.entropy); got != c.want {
			t.Errorf("Jitter(%s, %d) = %s, want %s", c.d, c.entropy, got, c.want)
		}
	}
}

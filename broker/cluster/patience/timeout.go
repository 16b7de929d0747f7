// Package patience has a timeout that adapts to a slow network or disk (ADR 0154).
//
// It uses no goroutines or clocks, and is not safe for concurrent use.
package patience

import (
	"cmp"
	"time"

	"github.com/moldau/moldau/clock"
)

const (
	// margin is how many times longer the timeout is than what it must cover.
	margin = 2
	// pairWithin is the default of Timeout.PairWithin.
	pairWithin = 10 * time.Second
	// A lengthened timeout stays for holdFactor times its length. It then shortens by one second in each
	// shortenDivisor seconds.
	holdFactor     = 4
	shortenDivisor = 8
)

// Timeout is Min until something shows that Min is too short. It never exceeds Max, unless Min does.
type Timeout struct {
	Min, Max time.Duration
	// PairWithin is the longest time between two slow samples that lengthen the timeout. Zero selects the default.
	PairWithin time.Duration

	raised   time.Duration
	raisedAt clock.Mono
	sample   time.Duration // the last slow one
	sampleAt clock.Mono
}

// At returns the timeout.
func (t *Timeout) At(now clock.Mono) time.Duration {
	shortening := max(now.Sub(t.raisedAt)-holdFactor*t.raised, 0) / shortenDivisor
	return max(t.raised-shortening, t.Min)
}

// Failed doubles the timeout after an attempt that has ended without a result.
func (t *Timeout) Failed(now clock.Mono) { t.raise(now, 2*t.At(now)) }

// Needed makes the timeout cover a duration. One that exceeds Max shows an outage, and is ignored.
func (t *Timeout) Needed(now clock.Mono, took time.Duration) {
	if took <= t.Max {
		t.raise(now, margin*took)
	}
}

// Observe is like Needed, but a single slow sample has no effect.
func (t *Timeout) Observe(now clock.Mono, took time.Duration) {
	if margin*took <= t.Min || took > t.Max {
		return
	}
	if now.Sub(t.sampleAt) <= cmp.Or(t.PairWithin, pairWithin) {
		t.Needed(now, min(took, t.sample))
	}
	t.Suspect(now, took)
}

// Suspect records a slow sample that has no effect unless Observe confirms it.
func (t *Timeout) Suspect(now clock.Mono, took time.Duration) {
	t.sample = took
	t.sampleAt = now
}

func (t *Timeout) raise(now clock.Mono, to time.Duration) {
	to = min(to, t.Max)
	if to >= t.At(now) {
		t.raised = to
		t.raisedAt = now
	}
}

package peerhealth

import (
	"time"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/retry"
)

const (
	// A failure adds a penalty, which elapses in real time. A broker is unstable while it exceeds unstableAbove. That
	// takes two long failures within 75 seconds, or short ones that are less than 15 seconds apart.
	shortPenalty = 15 * time.Second
	longPenalty  = 90 * time.Second
	// A crash delays writes only briefly, so it takes three of them within 45 seconds.
	crashPenalty = 50 * time.Second
	// unstableAbove tolerates one long and one short failure, which the controller's own links may have caused.
	unstableAbove = longPenalty + shortPenalty
	penaltyMax    = 2 * longPenalty
	// longFailure is the shortest failure with the long penalty.
	longFailure = time.Second
	// actWithin is the time after a failure in which it can cause a demotion.
	actWithin = 10 * time.Second

	// HoldMin and holdMax limit how long a demoted broker must be healthy before the demotion ends.
	HoldMin = 30 * time.Second
	holdMax = 8 * time.Minute
	// relapseWithin is the time after a recovery in which another demotion is a relapse.
	relapseWithin = 10 * time.Minute
)

// Record is the controller's memory of a broker's failures since its last clean stop. The zero value has none.
type Record struct {
	penaltyEnd   clock.Mono
	failedAt     clock.Mono // the end of the last failure, or 0
	failing      bool       // the broker has not been whole since
	relapses     int
	relapseUntil clock.Mono
}

// Failed records a failure that ends or is noticed now.
func (r *Record) Failed(now clock.Mono, lasted time.Duration) {
	if lasted >= longFailure {
		r.add(now, longPenalty)
	} else {
		r.add(now, shortPenalty)
	}
}

// Crashed records that the broker has restarted without a controlled shutdown.
func (r *Record) Crashed(now clock.Mono) { r.add(now, crashPenalty) }

// add adds a penalty, unless the failure is a further symptom of the previous one.
func (r *Record) add(now clock.Mono, penalty time.Duration) {
	r.failedAt = now
	if r.failing {
		return
	}
	r.failing = true
	r.penaltyEnd = now.Add(min(r.Penalty(now)+penalty, penaltyMax))
}

// Whole records that the broker is in service, and has no broken link.
func (r *Record) Whole() { r.failing = false }

// Penalty returns the weight of the recent failures.
func (r *Record) Penalty(now clock.Mono) time.Duration { return max(r.penaltyEnd.Sub(now), 0) }

// Unstable reports whether the broker has just failed again. worstPeer is the highest penalty of another broker.
// If all brokers fail alike, none is at fault.
func (r *Record) Unstable(now clock.Mono, worstPeer time.Duration) bool {
	return r.Since(now) < actWithin && r.Penalty(now) > max(unstableAbove, 2*worstPeer)
}

// Since returns the time since the last failure, or Never.
func (r *Record) Since(now clock.Mono) time.Duration {
	if r.failedAt == 0 {
		return Never
	}
	return now.Sub(r.failedAt)
}

// Demoted records the start of a demotion.
func (r *Record) Demoted(now clock.Mono) {
	switch {
	case now < r.relapseUntil:
		r.relapses++
	case r.relapseUntil != 0:
		r.relapses = 0
	}
	r.relapseUntil = 0
}

// Recovered records that a demotion ends because the broker has been healthy for its hold.
func (r *Record) Recovered(now clock.Mono) { r.relapseUntil = now.Add(relapseWithin) }

// Hold returns how long the broker must be healthy before its demotion ends. first doubles with each relapse.
func (r *Record) Hold(first time.Duration) time.Duration {
	return retry.Between(first, holdMax).Delay(r.relapses)
}

package receive

import (
	"time"

	"github.com/moldau/moldau/broker/partition/relay/bundle"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/retry"
)

// These factors multiply the timeout, which is usually 1.5 seconds.
const (
	// backoffFactor gives the longest pause before a probe.
	backoffFactor = 10
	// stableFactor gives the time for which the store must work before a failure starts a new outage.
	stableFactor = 40
	// recentFactor gives the time for which a failure counts as current. Probes need traffic, so a follower
	// of idle topics never learns that an outage has ended.
	recentFactor = 30
)

// Fallback selects the path between one leader and one follower.
type Fallback struct {
	timeout time.Duration
	grant   bundle.Grant
	// changedAt is when ModeNetwork or ModeStore last began.
	changedAt clock.Mono
	failures  int        // in this outage
	outageAt  clock.Mono // its first failure
}

// A connection starts with a probe, so that a store that is already down delays no records.
func newFallback(timeout time.Duration) Fallback {
	return Fallback{timeout: timeout, grant: bundle.Grant{Mode: bundle.ModeProbe, Attempt: 1}}
}

// Grant returns the grant for the follower's requests.
func (f Fallback) Grant() bundle.Grant { return f.grant }

// Outage returns how long the store has been failing, and false if it is not.
func (f Fallback) Outage(now clock.Mono) (time.Duration, bool) {
	failing := f.failures > 0 && f.grant.Mode != bundle.ModeStore && now.Sub(f.changedAt) <= recentFactor*f.timeout
	return now.Sub(f.outageAt), failing
}

func (f *Fallback) fail(now clock.Mono) {
	if now.Sub(f.changedAt) >= stableFactor*f.timeout {
		f.failures = 0
	}
	if f.failures == 0 {
		f.outageAt = now
	}
	f.failures++
	f.grant.Mode = bundle.ModeNetwork
	f.changedAt = now
}

func (f *Fallback) succeed(now clock.Mono) {
	f.grant.Mode = bundle.ModeStore
	f.changedAt = now
}

// tick ends the backoff if it is due. It returns the remaining backoff, or never.
func (f *Fallback) tick(now clock.Mono) time.Duration {
	if f.grant.Mode != bundle.ModeNetwork {
		return never
	}
	left := retry.Between(f.timeout, backoffFactor*f.timeout).Delay(f.failures-1) - now.Sub(f.changedAt)
	if left > 0 {
		return left
	}
	f.grant = bundle.Grant{Mode: bundle.ModeProbe, Attempt: f.grant.Attempt + 1}
	return never
}

package validation

import (
	"sync/atomic"
	"time"

	"github.com/moldau/moldau/clock"
)

// The longest times for which a batch waits for lookups. A retriable error is no substitute for a short
// wait: it loses records with acks=0 or retries=0, and reorders those of a producer that is not idempotent.
const (
	// waitUnobserved applies if no response waits for the batch.
	waitUnobserved = 5 * time.Second
	// waitAlone applies if only the batch's own topic is affected.
	waitAlone = time.Second
	// waitShared applies if other responses may follow on the connection.
	waitShared = 50 * time.Millisecond
)

// urgency describes what waits behind a batch. Its fields only change to true.
type urgency struct {
	shared atomic.Bool // other topics or other requests
	full   atomic.Bool // the connection's reader, because the memory for waiting batches is exhausted
	wake   chan struct{}
}

func (u *urgency) raise(flag *atomic.Bool) {
	flag.Store(true)
	select {
	case u.wake <- struct{}{}:
	default:
	}
}

// limit returns how long the batch may wait in total.
func (c *Check) limit(u *urgency) time.Duration {
	switch {
	case u.full.Load():
		return waitShared
	case !c.Acknowledged || !c.Enforces():
		return waitUnobserved
	case u.shared.Load():
		return waitShared
	}
	return min(waitAlone, max(c.Timeout/2, waitShared))
}

// settle checks the payloads. It inspects the batch after each round of lookups, until it is decided or may
// wait no longer.
func (c *Check) settle(u *urgency, inspect func()) {
	if c.unchecked && !c.undecided() {
		inspect()
	}
	for c.undecided() && !c.expired {
		c.expired = !c.await(u)
		inspect()
	}
}

// await waits for the wanted lookups. It returns false if the batch may not wait for another round.
func (c *Check) await(u *urgency) bool {
	clk := c.s.cfg.Clock
	timer := clk.NewTimer(waitUnobserved)
	defer timer.Stop()
	for {
		now, limit := clk.Mono(), c.limit(u)
		left := limit - now.Sub(c.arrival.at)
		changed, hopeless := c.poll(now, limit)
		if changed == nil || hopeless || left <= 0 {
			return !hopeless && left > 0
		}
		timer.Reset(left)
		select {
		case <-changed:
		case <-u.wake:
		case <-timer.C():
		case <-c.s.ctx.Done():
			return false
		}
	}
}

// poll requests the wanted lookups. changed is nil if all have finished. hopeless is set if they have
// failed, or if recent lookups show that they will not finish within the limit.
func (c *Check) poll(now clock.Mono, limit time.Duration) (changed <-chan struct{}, hopeless bool) {
	c.s.mu.Lock()
	defer c.s.mu.Unlock()
	t, failed := c.topic, false
	for _, q := range c.wanted {
		switch e := c.s.request(t, q, c.arrival.lookups, now); {
		case e == nil:
			changed = t.changed
		case e.succeeded > c.arrival.lookups:
		case limit == waitUnobserved && !e.admits(): // no producer will retry
			c.s.enqueue(t, e)
			changed = t.changed
		default:
			failed = true
		}
	}
	c.failure = t.failure
	if changed == nil {
		return nil, failed
	}
	return changed, limit < waitUnobserved && t.latency(now) > limit || limit == waitShared && t.failure != nil
}

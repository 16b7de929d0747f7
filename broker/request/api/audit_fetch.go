package api

import (
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/internal/base/invariant"
)

// This file checks when a consumer's fetch waits and where it is redirected. Only the simulator runs the audits.

// auditWait checks that a fetch that is about to wait has no reason to complete.
func (c *fetchCall) auditWait() {
	available := int64(0)
	for i := range c.parts {
		if p := &c.parts[i]; p.handle != nil {
			invariant.Expect(p.code == kafka.ErrNone && p.result.Diverging.Epoch < 0 && !p.redirected, "fetch: an error, a diverging epoch or a preferred replica is delayed")
			invariant.Expect(!p.result.Backlog, "fetch: a read of a closed segment is delayed")
			available += min(p.result.Available, int64(p.maxBytes))
		}
	}
	invariant.Expect(c.req.maxWaitMs > 0 && available < int64(c.req.minBytes), "fetch: a request waits although min_bytes are available")
}

// auditRedirects checks that only a leader names a preferred read replica, and that the replica is an
// available follower in the ISR (KIP-392).
func (c *fetchCall) auditRedirects() {
	for i := range c.parts {
		if p := &c.parts[i]; p.redirected {
			state := c.img.Partition(p.handle.ID)
			invariant.Expect(state.Leader == c.h.cfg.NodeID && p.preferred != state.Leader && state.InISR(p.preferred) && c.img.Broker(p.preferred).Available() &&
				p.result.Available == 0, "fetch: the preferred read replica is wrong")
		}
	}
}

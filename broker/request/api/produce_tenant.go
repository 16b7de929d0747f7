package api

import (
	"time"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/request/server"
)

// chargeOwner charges a batch to the tenant that owns its topic. If the tenant has no room for the
// batch, it sets the error in p and returns false.
func (c *produceCall) chargeOwner(p *producePart, req *server.Request, topic string, bytes int) (admitted bool) {
	charge := c.h.tenants.ChargeOwner(req.Conn, c.img, topic, bytes)
	c.throttle = max(c.throttle, charge.ThrottleMillis)
	if charge.Rejection != "" {
		p.code, p.message = kafka.ErrPolicyViolation, charge.Rejection
		return false
	}
	if charge.Wait > 0 {
		c.pace(req, bytes, charge.Wait)
	}
	return true
}

const (
	// pacedBytes is the number of bytes above a tenant's rate after which a request pauses.
	pacedBytes = 512 << 10
	// pacedPauseMax is the longest such pause. It leaves time for one commit round.
	pacedPauseMax = 20 * time.Millisecond
)

// pace spreads the batches of a tenant that is above its produce rate over several commit rounds.
// Other tenants' records share those rounds, and would otherwise wait for a whole large request to
// be written and synced. The pauses are part of the throttle time, so they cost no throughput.
func (c *produceCall) pace(req *server.Request, bytes int, throttle time.Duration) {
	if c.unpaced >= pacedBytes {
		c.send(req)
		defer req.Waited(req.Now())
		c.h.cfg.Clock.Sleep(min(throttle, pacedPauseMax), req.Conn.Closed())
		c.unpaced = 0
	}
	c.unpaced += bytes
}

package courier

import (
	"slices"
	"time"

	"github.com/moldau/moldau/clock"
)

// overdueAfter is the time after which a missing response makes its broker suspect.
const overdueAfter = time.Second

// sentRequest is a request to another broker.
type sentRequest struct {
	to int32
	at clock.Mono
}

func (c *Courier) noteSent(to int32) sentRequest {
	r := sentRequest{to, c.now()}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.sent = append(c.sent, r)
	return r
}

// noteEnded removes a request that has got a response or has failed. The caller holds mu.
func (c *Courier) noteEnded(r sentRequest) {
	i := slices.Index(c.sent, r)
	c.sent = slices.Delete(c.sent, i, i+1)
}

// Silent returns the brokers whose responses are overdue. Nothing else may notice that such a broker is
// unreachable, because no follower fetches from a broker that has lost its leaderships.
func (c *Courier) Silent() (brokers []int32) {
	now := c.now()
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, r := range c.sent {
		if now.Sub(r.at) > overdueAfter && !slices.Contains(brokers, r.to) {
			brokers = append(brokers, r.to)
		}
	}
	return brokers
}

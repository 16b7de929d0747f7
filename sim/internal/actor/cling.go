package actor

import (
	"fmt"
	"time"

	"github.com/moldau/moldau/clock"
)

// clingMax is the longest time for which a client keeps using a former leader or coordinator.
const clingMax = 2 * time.Second

// Role identifies the leader of a partition, or the coordinator of a key.
type Role struct {
	part Part
	Kind int8
	Key  string
}

// holders holds the latest and the former holder of a role.
type holders struct {
	latest, former leader
	until          clock.Mono // the client uses former before this time
	wavers         bool       // it alternates between both holders
}

// cling returns the holder of a role that the client uses after a lookup has returned latest. After
// half of the changes, a client with Env.Clings keeps the former holder for a while. It then behaves
// like a client that receives its metadata from a lagging broker, or from two brokers in turn.
func (c *Client) cling(r Role, latest leader) leader {
	draw := c.Env.Clings
	if draw == nil || c.Env.IsCalm() {
		return latest
	}
	h := c.roles[r]
	if h == nil {
		if c.roles == nil {
			c.roles = map[Role]*holders{}
		}
		c.roles[r] = &holders{latest: latest}
		return latest
	}
	now := c.Env.Clock.Mono()
	if latest != h.latest && now >= h.until && draw.IntN(2) == 0 {
		d := time.Duration(draw.Int64N(int64(clingMax)))
		h.former, h.until, h.wavers = h.latest, now.Add(d), draw.IntN(2) == 0
		c.Env.Trace(fmt.Sprintf("clings to node %d instead of %d for %v", h.former.Node, latest.Node, d.Round(time.Millisecond)))
	}
	h.latest = latest
	if now < h.until && (!h.wavers || draw.IntN(2) == 0) {
		return h.former
	}
	return latest
}

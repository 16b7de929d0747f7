package server

import (
	"time"

	"github.com/moldau/moldau/clock"
)

// mute is a period during which a connection is not read.
type mute struct {
	until  clock.Mono
	lifted func() bool
}

// muteCheck is how often a muted connection checks whether the mute was lifted.
const muteCheck = 10 * time.Second

// Mute stops reading from the connection for d, starting with its next request. Pending responses
// are still sent. If lifted is not nil, the mute ends early once lifted returns true.
func (c *Conn) Mute(d time.Duration, lifted func() bool) {
	m := &mute{c.now().Add(d), lifted}
	for {
		was := c.muted.Load()
		if was != nil && m.until <= was.until || c.muted.CompareAndSwap(was, m) {
			return
		}
	}
}

// awaitMute waits until the connection is no longer muted.
func (c *Conn) awaitMute() {
	for m := c.muted.Load(); m != nil; m = c.muted.Load() {
		left := m.until.Sub(c.now())
		if left <= 0 || m.lifted != nil && m.lifted() {
			c.muted.CompareAndSwap(m, nil) // a longer mute may have replaced it
			continue
		}
		if !c.srv.cfg.Clock.Sleep(min(left, muteCheck), c.closed) {
			return
		}
	}
}

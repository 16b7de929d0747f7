package server

import (
	"errors"
	"time"

	"github.com/moldau/moldau/clock"
)

const (
	// drainTimeout is how long a draining connection waits for its responses. Some never complete,
	// such as acks=all on a former leader.
	drainTimeout = 3 * time.Second
	// cutOffDrainTimeout applies instead on a broker that is cut off. Its followers have been gone for a second, so
	// a write that still waits for them will not complete, and its client should look for the new leader.
	cutOffDrainTimeout = 250 * time.Millisecond
	// lingerTime is how long a draining connection is read from after its last response.
	lingerTime = 100 * time.Millisecond
)

var errDrained = errors.New("connection closed by the broker so that the client reconnects")

// SendAway drains and closes all open client connections, and returns their number. Clients may
// reconnect. Each connection closes once its accepted requests have responses, or after
// drainTimeout. Closing earlier could leave a Produce appended but unacknowledged, and the client
// would write it again elsewhere. Follower connections are not affected.
//
// A connection that is still in its handshake stays open. Clients take its end for wrong security
// settings, and franz-go does not retry then.
func (s *Server) SendAway() (clients int) { return s.sendAway(drainTimeout) }

// CutOff is like SendAway, for a broker that has probably lost its leaderships.
func (s *Server) CutOff() (clients int) { return s.sendAway(cutOffDrainTimeout) }

func (s *Server) sendAway(timeout time.Duration) (clients int) {
	s.drainDeadline.Store(int64(s.cfg.Clock.Mono().Add(timeout)))
	for _, c := range s.open() {
		if c.overlaps.Load() || !c.greeted.Load() {
			continue
		}
		clients++
		c.draining.Store(true)
		_ = c.tc.SetReadTimeout(1) // wakes the reader; if the reader overwrites this timeout, drainTimeout ends its wait
	}
	return clients
}

// Dismiss drains and closes the connection if an earlier call lies back at least patience. Only the
// handler of the connection's current request may call it.
func (c *Conn) Dismiss(patience time.Duration) {
	now := c.now()
	if c.dismissAt == 0 {
		c.dismissAt = now.Add(patience)
	}
	if now >= c.dismissAt && !c.draining.Swap(true) {
		c.srv.drainDeadline.CompareAndSwap(0, int64(now.Add(drainTimeout)))
		_ = c.tc.SetReadTimeout(1) // as in SendAway
	}
}

// isHandshake reports whether clients send a request to set up a connection.
func isHandshake(key int16) bool {
	return key == keyAPIVersions || key == keySASLHandshake || key == keyAuthenticate
}

// closeDraining closes the draining connections that still wait for responses after drainTimeout.
func (s *Server) closeDraining(now clock.Mono) {
	by := s.drainDeadline.Load()
	if by == 0 || now < clock.Mono(by) || !s.drainDeadline.CompareAndSwap(by, 0) {
		return
	}
	for _, c := range s.open() {
		if c.draining.Load() {
			c.Close()
		}
	}
}

// drain runs on the reader goroutine and waits until all accepted requests have responses. It then
// reads and discards input briefly, because closing with unread input resets the stream and can
// destroy responses in transit.
func (c *Conn) drain() {
	if _, err := c.admit(1); err != nil {
		return
	}
	for err := c.tc.SetReadTimeout(lingerTime); err == nil; err = c.fill(1) {
		c.in, c.inFrom = c.in[:0], 0
	}
}

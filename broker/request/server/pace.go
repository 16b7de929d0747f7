package server

import (
	"time"

	"github.com/moldau/moldau/clock"
)

const (
	// paceBurst is the burst of connections allowed after an idle period, expressed as time at the
	// configured rate. It equals the window over which Kafka measures the rate.
	paceBurst = 10 * time.Second
	// paceWaitMax is the longest that one connection is delayed.
	paceWaitMax = time.Second
)

// pace limits the rate at which connections are accepted (KIP-612). It is guarded by the server's
// lock.
type pace struct {
	due   clock.Mono // when the rate has covered all connections so far
	begun bool
}

// take counts a connection and returns how long it must wait. rate is in connections per second,
// and 0 means unlimited.
func (p *pace) take(now clock.Mono, rate int) time.Duration {
	if rate <= 0 {
		return 0
	}
	if rested := now.Add(-paceBurst); !p.begun || p.due < rested {
		p.due, p.begun = rested, true
	}
	p.due = p.due.Add(time.Second / time.Duration(rate))
	return min(max(p.due.Sub(now), 0), paceWaitMax)
}

// awaitTurn waits until the listener's and the node's rates allow another connection of l. The
// node's rate does not apply to the inter-broker listener. Later connections on the same listener
// wait too. awaitTurn returns false if the server is closing.
func (s *Server) awaitTurn(l *Listener, limits Limits) bool {
	now := s.cfg.Clock.Mono()
	s.mu.Lock()
	wait := l.pace.take(now, limits.ListenerRate)
	if !s.protects(l) {
		wait = max(wait, s.pace.take(now, limits.NodeRate))
	}
	s.mu.Unlock()
	if wait == 0 {
		return true
	}
	s.stats.throttled.Add(uint64(wait))
	return s.cfg.Clock.Sleep(wait, s.stop)
}

package server

import (
	"errors"
	"time"

	"github.com/moldau/moldau/clock"
)

const (
	// hostsTrackedMax is the maximum number of addresses whose connection rate is tracked.
	hostsTrackedMax = 10_000
	// overQuotaMax is the maximum number of connections that wait to be closed. Each holds a file
	// descriptor.
	overQuotaMax = 100
)

var errTooSoon = errors.New("connection_creation_rate: this address has exceeded its quota")

// hostQuotas tracks the connection rate of addresses that have a quota (KIP-612). It is guarded by
// the server's lock.
type hostQuotas struct {
	due     map[string]clock.Mono // when the rate has covered all connections so far
	waiting int                   // rejected connections that are not closed yet
}

// take counts a connection and returns 0. If the connection exceeds the rate, take does not count
// it and returns how early it is.
func (c *hostQuotas) take(host string, now clock.Mono, rate float64) time.Duration {
	rested := now.Add(-paceBurst)
	if len(c.due) >= hostsTrackedMax {
		for host, due := range c.due { //det:ok the iterations are independent
			if due <= rested {
				delete(c.due, host)
			}
		}
	}
	due, known := c.due[host]
	if !known || due < rested {
		due = rested
	}
	due = due.Add(time.Duration(float64(time.Second) / rate))
	if wait := due.Sub(now); wait > 0 {
		return wait
	}
	if known || len(c.due) < hostsTrackedMax {
		if c.due == nil {
			c.due = map[string]clock.Mono{}
		}
		c.due[host] = due
	}
	return 0
}

// tooSoon returns how long c's address must wait before it may connect again.
func (s *Server) tooSoon(c *Conn, limits Limits) time.Duration {
	if limits.HostRate <= 0 {
		return 0
	}
	now := s.cfg.Clock.Mono()
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.hostQuotas.take(c.Host, now, limits.HostRate)
}

// closeOverQuota closes a connection that exceeded its address's rate. It waits first, because the
// client would otherwise reconnect immediately. Other connections are accepted during the wait.
func (s *Server) closeOverQuota(c *Conn, wait time.Duration) {
	s.stats.overHost.Add(1)
	s.reject(ConnectionRefused{Listener: c.Listener.Name, Host: c.Host, Err: errTooSoon})
	s.mu.Lock()
	full := s.closed || s.hostQuotas.waiting >= overQuotaMax
	if !full {
		s.hostQuotas.waiting++
		s.wg.Add(1)
	}
	s.mu.Unlock()
	if full {
		return
	}
	c.overQuota = true
	go func() {
		defer s.wg.Done()
		s.cfg.Clock.Sleep(min(wait, paceWaitMax), s.stop)
		_ = c.tc.Close() // it was never served
		s.mu.Lock()
		s.hostQuotas.waiting--
		s.mu.Unlock()
	}()
}

package server

import (
	"errors"
	"fmt"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/net/transport"
)

// Limits are the current connection limits.
type Limits struct {
	Node     int // all connections of the server
	Listener int // connections of the listener
	Host     int // connections from the client's address
	// NodeRate and ListenerRate limit new connections per second. Zero means unlimited.
	NodeRate, ListenerRate int
	// HostRate limits new connections per second from the client's address.
	HostRate float64
}

var errDisplaced = errors.New("closed to admit another broker's connection: max.connections is reached and this connection was idle the longest")

// register adds c to the server when the limits allow it, and reports whether c is to be served. A
// connection over its host's limit is rejected. A connection over its host's rate is held and then
// closed. A connection over the listener's or the node's limit or rate waits, which also blocks
// later connections on that listener, as in Kafka (KIP-402).
func (s *Server) register(c *Conn) bool {
	if limits, limited := s.limits(c); limited {
		if wait := s.tooSoon(c, limits); wait > 0 {
			s.closeOverQuota(c, wait)
			return false
		}
		if !s.awaitTurn(c.Listener, limits) {
			return false
		}
	}
	var blocked clock.Mono
	for {
		limits, limited := s.limits(c)
		s.mu.Lock()
		switch {
		case s.closed:
			s.mu.Unlock()
			return false
		case limited && s.hosts[c.Host] >= limits.Host:
			s.mu.Unlock()
			s.stats.overHost.Add(1)
			s.reject(ConnectionRefused{Listener: c.Listener.Name, Host: c.Host, Err: fmt.Errorf("max.connections.per.ip: %d connections from this address", limits.Host)})
			return false
		case !limited || s.slot(c.Listener, limits):
			victim := s.enter(c, limits, limited)
			s.mu.Unlock()
			if blocked != 0 {
				s.stats.blocked.Add(uint64(s.cfg.Clock.Mono().Sub(blocked)))
			}
			if victim != nil {
				victim.evict(errDisplaced)
			}
			return true
		}
		if s.freed == nil {
			s.freed = make(chan struct{})
		}
		freed := s.freed
		s.mu.Unlock()
		if blocked == 0 {
			blocked = s.cfg.Clock.Mono()
			s.reportBlocked(c, limits, blocked)
		}
		if !s.awaitCapacity(freed) {
			return false
		}
	}
}

// reportBlocked emits AcceptBlocked at most once per acceptReportEvery.
func (s *Server) reportBlocked(c *Conn, limits Limits, now clock.Mono) {
	last := s.blockedAt.Load()
	if last != 0 && now.Sub(clock.Mono(last)) < acceptReportEvery || !s.blockedAt.CompareAndSwap(last, int64(now)) {
		return
	}
	s.cfg.Events.Emit(AcceptBlocked{Listener: c.Listener.Name, Host: c.Host, Limits: limits, Connections: s.stats.connections.Load()})
}

func (s *Server) limits(c *Conn) (Limits, bool) {
	if s.cfg.Limits == nil {
		return Limits{}, false
	}
	return s.cfg.Limits(c.Listener.Name, c.Host), true
}

// slot reports whether a connection of l may be served now. The inter-broker listener may exceed
// the node's limit, unless it is the only listener.
func (s *Server) slot(l *Listener, limits Limits) bool {
	return l.open < limits.Listener && (s.protects(l) || len(s.conns) < limits.Node)
}

func (s *Server) protects(l *Listener) bool { return l.Name == s.cfg.Protected && len(s.lists) > 1 }

// enter counts c. If c exceeds the node's limit, enter returns the least recently used connection
// of another listener, which the caller must close.
func (s *Server) enter(c *Conn, limits Limits, limited bool) (victim *Conn) {
	if limited && len(s.conns) >= limits.Node {
		for _, o := range s.conns { //det:ok the minimum of a total order
			older := victim == nil || o.used.Load() < victim.used.Load() || o.used.Load() == victim.used.Load() && o.id < victim.id
			if o.Listener != c.Listener && older {
				victim = o
			}
		}
	}
	s.nextID++
	c.id = s.nextID
	s.conns[c.id] = c
	s.hosts[c.Host]++
	c.Listener.open++
	s.wg.Add(1)
	return victim
}

// awaitCapacity waits until a connection closes or the limits may have changed. It returns false if
// the server is closing.
func (s *Server) awaitCapacity(freed <-chan struct{}) bool {
	timer := s.cfg.Clock.NewTimer(janitorEvery)
	defer timer.Stop()
	select {
	case <-freed:
	case <-timer.C():
	case <-s.stop:
		return false
	}
	return true
}

// leave stops counting c. The caller holds the lock.
func (s *Server) leave(c *Conn) {
	delete(s.conns, c.id)
	c.Listener.open--
	if s.hosts[c.Host]--; s.hosts[c.Host] <= 0 {
		delete(s.hosts, c.Host)
	}
	if s.freed != nil {
		close(s.freed)
		s.freed = nil
	}
}

func (s *Server) admit(l *Listener, tc transport.Conn) {
	c := &Conn{Listener: l, Host: HostOf(tc.RemoteAddr()), Principal: acl.Anonymous, Trusted: s.cfg.Trusted != "" && l.Name == s.cfg.Trusted, srv: s, tc: tc, closed: make(chan struct{})}
	c.claim.conn = c
	c.Unproven = s.cfg.Unproven != nil && s.cfg.Unproven(l.Name)
	c.drained.L = &c.mu
	c.used.Store(int64(s.cfg.Clock.Mono()))
	if !s.register(c) {
		if !c.overQuota {
			_ = tc.Close() // rejected; nothing was acknowledged
		}
		return
	}
	s.stats.accepted.Add(1)
	s.stats.connections.Add(1)
	go s.start(c)
}

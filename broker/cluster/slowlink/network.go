// Package slowlink lengthens the timeouts of connections to distant nodes (ADR 0154).
//
// Opening a connection takes one round trip. The package measures it, so that the timeouts of its callers need
// to cover only a fast network.
package slowlink

import (
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/net/transport"
)

const (
	// roundTripMin is the shortest round trip that lengthens timeouts, and roundTripMax the longest that is supported.
	roundTripMin = 50 * time.Millisecond
	roundTripMax = 1500 * time.Millisecond
	// slackRoundTrips covers the longest exchange under one timeout, which is that of SCRAM.
	slackRoundTrips = 3
	// doubtAfter is how long all dials must time out before they wait for roundTripMax. Until then, a lost node is
	// noticed as quickly as the caller wants.
	doubtAfter = 3 * time.Second
	// addressesMax limits the addresses that are remembered.
	addressesMax = 4096
)

// Network adapts the timeouts of the connections that it opens. It is safe for concurrent use.
type Network struct {
	transport.Network
	clock clock.Clock

	mu    sync.Mutex
	paths map[string]*path
	// hosts has the duration of the last successful dial to any port of a host.
	hosts map[string]time.Duration
}

// path is what the dials to one address have shown.
type path struct {
	host      string
	last      time.Duration // of the last successful dial
	timingOut bool
	since     clock.Mono // the start of the first dial that has timed out
	// slack is added to each timeout. A single slow dial adds little, because it may have waited for a retransmission.
	slack atomic.Int64
}

// Over returns a Network that uses another.
func Over(network transport.Network, c clock.Clock) *Network {
	return &Network{Network: network, clock: c, paths: map[string]*path{}, hosts: map[string]time.Duration{}}
}

// Dial implements transport.Network.
func (n *Network) Dial(address string, timeout time.Duration, stop <-chan struct{}) (transport.Conn, error) {
	began := n.clock.Mono()
	p, least := n.prepare(address, began)
	c, err := n.Network.Dial(address, max(timeout, least), stop)
	took := n.clock.Mono().Sub(began)
	n.record(p, began, took, err)
	if err != nil || took < roundTripMin {
		return c, err
	}
	return conn{c, p}, nil
}

// prepare returns the path to an address, and the shortest timeout for its next dial.
func (n *Network) prepare(address string, now clock.Mono) (*path, time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	p := n.paths[address]
	if p == nil {
		if len(n.paths) >= addressesMax {
			clear(n.paths)
			clear(n.hosts)
		}
		p = &path{}
		p.host, _, _ = net.SplitHostPort(address) // the dial reports an invalid address
		n.paths[address] = p
	}
	if p.timingOut && now.Sub(p.since) >= doubtAfter {
		return p, roundTripMax
	}
	return p, min(2*max(p.last, n.hosts[p.host]), roundTripMax)
}

func (n *Network) record(p *path, began clock.Mono, took time.Duration, err error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	switch {
	case err == nil:
		took = min(took, roundTripMax)
		confirmed := min(took, max(p.last, n.hosts[p.host]))
		p.slack.Store(int64(max(took, slackRoundTrips*confirmed)))
		n.hosts[p.host] = took
		p.last = took
		p.timingOut = false
	case errors.Is(err, transport.ErrTimeout) && !p.timingOut:
		p.timingOut = true
		p.since = began
	}
}

// conn is a connection whose opening was slow.
type conn struct {
	transport.Conn
	path *path
}

func (c conn) SetReadTimeout(d time.Duration) error  { return c.Conn.SetReadTimeout(c.lengthen(d)) }
func (c conn) SetWriteTimeout(d time.Duration) error { return c.Conn.SetWriteTimeout(c.lengthen(d)) }

func (c conn) lengthen(d time.Duration) time.Duration {
	if d <= 0 {
		return d
	}
	return d + time.Duration(c.path.slack.Load())
}

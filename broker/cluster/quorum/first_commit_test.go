package quorum

import (
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/moldau/moldau/net/transport"
)

// narrowNetwork loses each write of a dialing end that exceeds a limit, and the rest of that connection.
type narrowNetwork struct {
	transport.Network
	limit *atomic.Int64
}

func (n narrowNetwork) Dial(address string, timeout time.Duration, stop <-chan struct{}) (transport.Conn, error) {
	conn, err := n.Network.Dial(address, timeout, stop)
	if err != nil {
		return nil, err
	}
	return &narrowConn{Conn: conn, limit: n.limit}, nil
}

type narrowConn struct {
	transport.Conn
	limit *atomic.Int64
	lost  bool
}

func (c *narrowConn) Write(p []byte) (int, error) {
	c.lost = c.lost || int64(len(p)) > c.limit.Load()
	if c.lost {
		return len(p), nil
	}
	return c.Conn.Write(p)
}

// TestLeaderWithoutAFirstCommitGivesWay covers a voter that wins an election with an entry that it cannot send.
// It never becomes the active controller, and its heartbeats keep the others from standing.
func TestLeaderWithoutAFirstCommitGivesWay(t *testing.T) {
	const packetBytes = 1000
	for outage := 300 * time.Millisecond; outage < 1500*time.Millisecond; outage += 200 * time.Millisecond {
		synctest.Test(t, func(t *testing.T) {
			limit := new(atomic.Int64)
			limit.Store(1 << 30)
			narrow := func(cfg *Config) { cfg.Network = narrowNetwork{cfg.Network, limit} }
			c := startClusterOn(t, newFS(), narrow, 2, 3)
			large := c.nodes[1].q.Registration()
			large.Listeners[0].Host = strings.Repeat("h", packetBytes)
			limit.Store(0)
			response := c.nodes[1].send(large)
			time.Sleep(outage) // virtual time, in which the leader loses its lease
			limit.Store(packetBytes)
			time.Sleep(15 * time.Second) // virtual time, in which a stuck leader must give way
			<-response
			leader := c.nodes[2].describe().LeaderID
			if leader != 2 && leader != 3 {
				t.Errorf("after an outage of %v, the leader is %d", outage, leader)
			}
		})
	}
}

package link

import (
	"net"
	"sync"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/rate"
)

// slicesPerSecond sets the size of the pieces in which a limited connection transfers data. Small
// pieces let heartbeats pass while another connection sends a large batch.
const slicesPerSecond = 20

// limiter spaces the transfers of all connections in one direction.
type limiter struct {
	clock clock.Clock
	rate  int64 // bytes per second
	queue rate.Limiter
}

func (l *limiter) slice(p []byte) []byte { return p[:min(int64(len(p)), l.rate/slicesPerSecond)] }

// wait reserves n bytes and waits until the earlier reservations have passed.
func (l *limiter) wait(n int, closed <-chan struct{}) {
	l.queue.Wait(l.clock, closed, int64(n), func() float64 { return float64(l.rate) })
}

// limitedConn is a connection with a bandwidth limit.
type limitedConn struct {
	net.Conn
	in, out *limiter
	closed  chan struct{}
	once    sync.Once
}

func (c *limitedConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(c.in.slice(p))
	c.in.wait(n, c.closed)
	return n, err
}

func (c *limitedConn) Write(p []byte) (written int, err error) {
	for written < len(p) && err == nil {
		part := c.out.slice(p[written:])
		c.out.wait(len(part), c.closed)
		var n int
		n, err = c.Conn.Write(part)
		written += n
	}
	return written, err
}

func (c *limitedConn) Close() error {
	c.once.Do(func() { close(c.closed) })
	return c.Conn.Close()
}

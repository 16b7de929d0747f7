package postgres

import (
	"context"
	"crypto/tls"
	"net"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
)

const (
	// gatherBytes is the size of a gatherer's buffer.
	gatherBytes = 256 << 10
	// gatherEnough is the size of a read after which the next read does not wait. It is below the size
	// of a socket's receive buffer, so that the pauses do not limit the throughput.
	gatherEnough = 48 << 10
	// gatherTime is the minimum time between a smaller read and the next read.
	gatherTime = 5 * time.Millisecond
)

// gatherer is a socket that reads in large pieces. The server sends each change in its own packet. A
// reader that keeps up would wake for every row, which costs more CPU time than converting the row.
type gatherer struct {
	net.Conn
	streaming atomic.Bool               // reads pause; responses to commands are not delayed
	needed    atomic.Pointer[time.Time] // the task takes no changes before this time
	resting   atomic.Bool               // the socket may hold changes that have waited for that time

	buffer, unread []byte
	lastSmall      time.Time // of the last read of less than gatherEnough bytes
}

// gathering returns a dial function whose connections are gatherers.
func gathering(dial pgconn.DialFunc) pgconn.DialFunc {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return &gatherer{Conn: conn, buffer: make([]byte, gatherBytes)}, nil
	}
}

// startGathering lets the gatherer of a connection pause between reads, and returns it.
func startGathering(conn net.Conn) *gatherer {
	if secured, ok := conn.(*tls.Conn); ok {
		conn = secured.NetConn()
	}
	g := conn.(*gatherer)
	g.streaming.Store(true)
	return g
}

// pause lets changes accumulate in the socket after a small read. While the task pauses, they wait until just
// before it continues.
func (g *gatherer) pause() {
	g.resting.Store(false) // the previous read has been delivered
	wait := gatherTime - time.Since(g.lastSmall)
	if wait <= 0 {
		return
	}
	time.Sleep(wait) // waking for each row would cost more than converting it
	if needed := g.needed.Load(); needed != nil && time.Until(*needed) > gatherTime {
		g.resting.Store(true)
		time.Sleep(time.Until(*needed) - gatherTime) // the task would not take the changes earlier
	}
}

func (g *gatherer) Read(p []byte) (int, error) {
	if len(g.unread) == 0 {
		if g.streaming.Load() {
			g.pause()
		}
		n, err := g.Conn.Read(g.buffer)
		if n == 0 {
			return 0, err
		}
		if g.unread = g.buffer[:n]; n < gatherEnough {
			g.lastSmall = time.Now()
		}
	}
	n := copy(p, g.unread)
	g.unread = g.unread[n:]
	return n, nil
}

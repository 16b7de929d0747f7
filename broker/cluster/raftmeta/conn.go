package raftmeta

import (
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/moldau/moldau/net/transport"
)

// raftTimeoutScaleBytes scales timeouts for snapshots. A peer gets one extra timeout for each such
// amount that it must store before it responds.
const raftTimeoutScaleBytes = 256 << 10

// writeTimeoutsMax limits the number of timeouts that one write gets. The receiver of a snapshot
// resumes reading after each sync, and a sync covers at most snapshotSyncBytes.
const writeTimeoutsMax = 10

// raftConn adapts a transport connection to the net.Conn that hashicorp/raft needs. It ignores
// Raft's deadlines, because they are based on the process clock. A dialed connection applies a
// timeout to each write and to each read of a response. An accepted connection waits indefinitely
// for the next request, but not for the rest of a snapshot.
type raftConn struct {
	transport.Conn
	first   []byte // bytes that the listener has already read
	dialed  bool
	timeout time.Duration
	from    Peer          // the peer that dialed, or the zero Peer if this node dialed
	to      raft.ServerID // the peer that Raft has dialed, or empty
	raft    *streamLayer  // set once Raft uses the connection
	closed  func(*raftConn)
	ended   atomic.Bool
	done    chan struct{} // closed with the connection
	waited  atomic.Bool   // Raft's main goroutine is reading from this accepted connection

	mu      sync.Mutex
	pending int64 // bytes written since the last read
}

var _ net.Conn = (*raftConn)(nil)

func (c *raftConn) Read(p []byte) (int, error) {
	if len(c.first) > 0 {
		n := copy(p, c.first)
		c.first = c.first[n:]
		return n, nil
	}
	switch {
	case c.dialed:
		if err := c.SetReadTimeout(c.allowed(true)); err != nil {
			return 0, err
		}
	case c.waited.Load():
		if err := c.SetReadTimeout(c.timeout); err != nil {
			return 0, err
		}
	}
	n, err := c.Conn.Read(p)
	if err == nil && c.raft != nil {
		c.raft.noteContact(false)
	}
	if err != nil && c.waited.Load() {
		_ = c.Close() // otherwise Raft would wait again for the rest
	}
	return n, err
}

// allowed returns the timeout for a call on a dialed connection. It grows with the bytes sent since
// the last response, which the peer must store. A read resets that count.
func (c *raftConn) allowed(read bool) time.Duration {
	timeout := c.timeout
	if c.to != "" {
		timeout = c.raft.contacts.callTimeout(c.to)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	sent := c.pending
	if read {
		c.pending = 0
	}
	return timeout + c.timeout*time.Duration(sent/raftTimeoutScaleBytes)
}

func (c *raftConn) Write(p []byte) (int, error) {
	if c.raft != nil {
		if err := c.raft.awaitClaim(c.done); err != nil {
			return 0, err
		}
	}
	limit := c.timeout
	if c.dialed {
		limit = min(c.allowed(false), writeTimeoutsMax*c.timeout)
	}
	if err := c.SetWriteTimeout(limit); err != nil {
		return 0, err
	}
	n, err := c.Conn.Write(p)
	c.mu.Lock()
	c.pending += int64(n)
	c.mu.Unlock()
	return n, err
}

// Close implements net.Conn. A second call does nothing, because Raft makes it while holding its
// connection pool's lock.
func (c *raftConn) Close() error {
	if c.ended.Swap(true) {
		return nil
	}
	close(c.done)
	c.closed(c)
	return c.Conn.Close()
}

func (c *raftConn) LocalAddr() net.Addr  { return address(c.Conn.LocalAddr()) }
func (c *raftConn) RemoteAddr() net.Addr { return address(c.Conn.RemoteAddr()) }

// The deadline methods of net.Conn do nothing. See raftConn.
func (c *raftConn) SetDeadline(time.Time) error      { return nil }
func (c *raftConn) SetReadDeadline(time.Time) error  { return nil }
func (c *raftConn) SetWriteDeadline(time.Time) error { return nil }

// address is a string that implements net.Addr.
type address string

func (a address) Network() string { return "moldau" }
func (a address) String() string  { return string(a) }

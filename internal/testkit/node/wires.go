package node

import (
	"net"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"time"
)

const (
	// Client stands for any peer that is not a node of the cluster.
	Client int32 = 0
	// Each direction of a connection buffers up to chunksMax chunks of chunkBytes.
	chunksMax, chunkBytes = 64, 32 << 10
)

// Wires is a TCP proxy for all connections to the nodes of a cluster, from clients and from other
// nodes. It can block, delay and reset the traffic between any two parties. It identifies the
// connecting process through the Linux socket table. All methods may be called concurrently.
type Wires struct {
	pid func(id int32) int // returns a node's PID, or 0 while it is down

	mu      sync.Mutex
	cut     map[[2]int32]bool
	delay   map[[2]int32]time.Duration
	changed chan struct{} // closed when a direction is healed
	conns   map[*wire]struct{}
	closed  bool
	accepts []net.Listener
	wg      sync.WaitGroup
}

// wire is one proxied connection to a node.
type wire struct {
	from, to    int32
	near, far   net.Conn
	ended       chan struct{}
	endedBefore sync.Once
}

func newWires(pid func(id int32) int) *Wires {
	return &Wires{pid: pid, cut: map[[2]int32]bool{}, delay: map[[2]int32]time.Duration{}, changed: make(chan struct{}), conns: map[*wire]struct{}{}}
}

// open starts a proxy listener for a node and returns its address.
func (w *Wires) open(to int32, backend string) (string, error) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", err
	}
	w.accepts = append(w.accepts, ln)
	w.wg.Go(func() {
		for {
			c, err := ln.Accept()
			if err != nil {
				return
			}
			w.wg.Go(func() { w.serve(c, to, backend) })
		}
	})
	return ln.Addr().String(), nil
}

func (w *Wires) close() {
	for _, ln := range w.accepts {
		_ = ln.Close()
	}
	w.mu.Lock()
	w.closed = true
	for c := range w.conns {
		c.end()
	}
	w.mu.Unlock()
	w.wg.Wait()
}

// Cut silently blocks the traffic in one direction.
func (w *Wires) Cut(from, to int32) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.cut[[2]int32{from, to}] = true
}

// Delay delays the traffic in one direction.
func (w *Wires) Delay(from, to int32, by time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.delay[[2]int32{from, to}] = by
}

// Heal removes all cuts and delays. Blocked data is then delivered.
func (w *Wires) Heal() {
	w.mu.Lock()
	defer w.mu.Unlock()
	clear(w.cut)
	clear(w.delay)
	close(w.changed)
	w.changed = make(chan struct{})
}

// Reset resets the connections between a and b.
func (w *Wires) Reset(a, b int32) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for c := range w.conns {
		if c.from == a && c.to == b || c.from == b && c.to == a {
			c.end()
		}
	}
}

func (c *wire) end() {
	c.endedBefore.Do(func() {
		close(c.ended)
		reset(c.near)
		reset(c.far)
	})
}

// reset closes c with a TCP reset, like a process that exits with unread data.
func reset(c net.Conn) {
	if tc, ok := c.(*net.TCPConn); ok {
		_ = tc.SetLinger(0)
	}
	_ = c.Close()
}

func (w *Wires) serve(near net.Conn, to int32, backend string) {
	from := w.peerNode(near)
	far, err := net.Dial("tcp", backend)
	if err != nil {
		reset(near)
		return
	}
	c := &wire{from: from, to: to, near: near, far: far, ended: make(chan struct{})}
	defer c.end()
	w.mu.Lock()
	if w.closed {
		w.mu.Unlock()
		return
	}
	w.conns[c] = struct{}{}
	w.mu.Unlock()
	defer func() {
		w.mu.Lock()
		delete(w.conns, c)
		w.mu.Unlock()
	}()
	var both sync.WaitGroup
	both.Go(func() { w.flow(c, from, to, near, far) })
	both.Go(func() { w.flow(c, to, from, far, near) })
	both.Wait()
}

// chunk is the data of one read. An empty chunk marks the end of the stream.
type chunk struct {
	bytes []byte
	due   time.Time
}

// flow forwards one direction. A cut also blocks the end of the stream.
func (w *Wires) flow(c *wire, from, to int32, in, out net.Conn) {
	defer c.end()
	queue := make(chan chunk, chunksMax)
	w.wg.Go(func() {
		defer close(queue)
		for {
			buf := make([]byte, chunkBytes)
			n, err := in.Read(buf)
			if n > 0 {
				select {
				case queue <- chunk{buf[:n], time.Now().Add(w.delayed(from, to))}:
				case <-c.ended:
					return
				}
			}
			if err != nil {
				return
			}
		}
	})
	for next := range queue {
		if wait := time.Until(next.due); wait > 0 {
			select {
			case <-time.After(wait):
			case <-c.ended:
				return
			}
		}
		if !w.awaitUncut(c, from, to) {
			return
		}
		if _, err := out.Write(next.bytes); err != nil {
			return
		}
	}
	w.awaitUncut(c, from, to)
}

func (w *Wires) delayed(from, to int32) time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.delay[[2]int32{from, to}]
}

// awaitUncut waits until a direction is not cut. It returns false if the connection was closed.
func (w *Wires) awaitUncut(c *wire, from, to int32) bool {
	for {
		w.mu.Lock()
		cut, changed := w.cut[[2]int32{from, to}], w.changed
		w.mu.Unlock()
		if !cut {
			return true
		}
		select {
		case <-changed:
		case <-c.ended:
			return false
		}
	}
}

// peerNode returns the node whose process owns the other end of a connection.
func (w *Wires) peerNode(c net.Conn) int32 {
	inode := socketInode(c.RemoteAddr().(*net.TCPAddr), c.LocalAddr().(*net.TCPAddr))
	if inode == "" {
		return Client
	}
	for id := int32(1); id <= Nodes; id++ {
		if pid := w.pid(id); pid > 0 && hasSocket(pid, inode) {
			return id
		}
	}
	return Client
}

func hasSocket(pid int, inode string) bool {
	dir := filepath.Join("/proc", strconv.Itoa(pid), "fd")
	entries, err := os.ReadDir(dir)
	if err != nil {
		return false
	}
	for _, e := range entries {
		if to, err := os.Readlink(filepath.Join(dir, e.Name())); err == nil && to == "socket:["+inode+"]" {
			return true
		}
	}
	return false
}

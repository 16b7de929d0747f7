package server

import (
	"io"
	"sync/atomic"

	"github.com/moldau/moldau/broker/storage/buffer"
	"github.com/moldau/moldau/clock"
)

// arrival tracks a partially received frame for the janitor.
type arrival struct {
	conn     *Conn
	declared int64
	held     int64        // bytes charged so far; guarded by Budget.mu
	waiting  bool         // waiting for memory; guarded by Budget.mu
	evicting bool         // its connection is about to close; guarded by Budget.mu
	began    clock.Mono   // when the first bytes arrived; guarded by Budget.mu
	progress atomic.Int64 // clock.Mono at which bytes last arrived
}

// large reports whether the frame is charged to the share of the budget for large frames.
func (a *arrival) large() bool { return a.declared > smallFrameBytesMax }

// readBody reads the declared bytes of a frame. A small frame, or one of a size that this
// connection has sent before, is read into a buffer of the full size. The first half of a larger
// frame is read in chunks. This limits the charge to about twice the received bytes, and an
// eviction frees buffers of a reusable size.
func (c *Conn) readBody(declared int) (*buffer.Frame, error) {
	budget := c.budget()
	a := &c.arr
	a.conn, a.declared = c, int64(declared)
	have := len(c.in) - c.inFrom
	if have < declared {
		budget.begin(a)
		defer budget.complete(a)
	}
	var chunks [][]byte
	n := 0
	if declared > max(frameChunkBytes, c.trusted, have) {
		var err error
		if chunks, n, err = c.gather(a, declared); err != nil {
			c.giveBack(a, chunks...)
			return nil, err
		}
	}
	buf := budget.buffer(a, declared)
	if buf == nil {
		c.giveBack(a, chunks...)
		return nil, errEvicted
	}
	at := 0
	for _, chunk := range chunks {
		at += copy(buf[at:n], chunk)
	}
	c.giveBack(a, chunks...)
	if err := c.readInto(a, buf[n:declared]); err != nil {
		c.giveBack(a, buf)
		return nil, err
	}
	budget.own(a)
	c.trusted = max(c.trusted, min(declared, frameTrustBytesMax))
	return buffer.NewFrame(buf[:declared], budget), nil
}

// gather reads the first half of a frame, rounded up to whole chunks. It returns the chunks even on
// error. All chunks but the last are full.
func (c *Conn) gather(a *arrival, declared int) (chunks [][]byte, n int, err error) {
	for size := frameChunkBytes; 2*n < declared; size = chunkBytesMax {
		chunk := c.budget().buffer(a, size)
		if chunk == nil {
			return chunks, n, errEvicted
		}
		chunks = append(chunks, chunk)
		part := chunk[:min(size, declared-n)]
		if err := c.readInto(a, part); err != nil {
			return chunks, n, err
		}
		n += len(part)
	}
	return chunks, n, nil
}

// readInto fills p from the read-ahead buffer and then from the socket.
func (c *Conn) readInto(a *arrival, p []byte) error {
	n := copy(p, c.in[c.inFrom:])
	c.inFrom += n
	for n < len(p) {
		k, _, err := c.read(p[n:])
		if n += k; k > 0 {
			a.progress.Store(int64(c.srv.cfg.Clock.Mono()))
		}
		if err != nil && n < len(p) {
			if err == io.EOF {
				err = io.ErrUnexpectedEOF
			}
			return err
		}
	}
	return nil
}

// giveBack returns an arrival's buffers to the budget.
func (c *Conn) giveBack(a *arrival, bufs ...[]byte) {
	for _, buf := range bufs {
		c.budget().giveBack(a, buf)
	}
}

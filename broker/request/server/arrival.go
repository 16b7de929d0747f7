package server

import (
	"io"
	"sync/atomic"

	"github.com/moldau/moldau/broker/storage/buffer"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/net/transport"
)

// arrival tracks a partially received frame for the janitor.
type arrival struct {
	conn     *Conn
	declared int64
	held     int64        // bytes charged so far; guarded by Budget.mu
	chunked  int64        // the part of held that is in chunks; guarded by Budget.mu
	waiting  bool         // waiting for memory; guarded by Budget.mu
	evicting bool         // its connection is about to close; guarded by Budget.mu
	progress atomic.Int64 // clock.Mono at which bytes last arrived
	paced    atomic.Int64 // clock.Mono at which the frame last completed a step; see paceShare
	stepped  int64        // bytes of the current step; the reader owns it
}

// restart starts the measurement of the client's progress.
func (a *arrival) restart(now clock.Mono) {
	a.progress.Store(int64(now))
	a.paced.Store(int64(now))
	a.stepped = 0
}

// received records that n bytes have arrived.
func (a *arrival) received(n int, now clock.Mono) {
	a.progress.Store(int64(now))
	a.stepped += int64(n)
	if a.stepped >= max(frameChunkBytes, a.declared/paceShare) {
		a.restart(now)
	}
}

// tiny reports whether the frame may use the reserve of the budget; see tinyShare.
func (a *arrival) tiny() bool { return a.declared <= frameChunkBytes }

// large reports whether the frame is charged to the share of the budget for large frames.
func (a *arrival) large() bool { return a.declared > smallFrameBytesMax }

// readBody reads the declared bytes of a frame. A small frame, or one of a size that this
// connection has sent before, is read into a buffer of the full size. The first half of a larger
// frame is read in chunks, as far as the budget has chunks. This limits the charge to about twice
// the received bytes, and an eviction frees buffers of a reusable size.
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
			budget.dropChunks(a, chunks)
			return nil, err
		}
	}
	buf, err := c.wholeBuffer(a, n)
	if err != nil {
		budget.dropChunks(a, chunks)
		return nil, err
	}
	at := 0
	for _, chunk := range chunks {
		at += copy(buf[at:n], chunk)
	}
	budget.dropChunks(a, chunks)
	if err := c.readInto(a, buf[len(buf):declared]); err != nil {
		budget.giveBack(a, buf)
		return nil, err
	}
	budget.own(a)
	c.trusted = max(c.trusted, min(declared, frameTrustBytesMax))
	return budget.frames.New(buf[:declared], budget), nil
}

// wholeBuffer waits for the buffer of a frame whose first n bytes are in chunks. The length of the result is
// the number of bytes that have arrived. The caller must fill in the first n.
func (c *Conn) wholeBuffer(a *arrival, n int) ([]byte, error) {
	budget, size := c.budget(), buffer.ClassSize(int(a.declared))
	proven := !a.large() || n >= provenBytes || int(a.declared) <= c.trusted
	if proven && size <= buffer.SizeMax {
		buf := budget.buffer(a, size)
		if buf == nil {
			return nil, transport.ErrClosed
		}
		return buf[:n], nil
	}
	if !budget.charge(a, int64(size)) {
		return nil, transport.ErrClosed
	}
	proof := make([]byte, max(0, provenBytes-n))
	if err := c.readInto(a, proof); err != nil {
		budget.uncharge(a, int64(size))
		return nil, err
	}
	return append(budget.charged(size)[:n], proof...), nil
}

// gather reads the first half of a frame, rounded up to whole chunks. It stops earlier if the
// budget has no chunk. It returns the chunks even on error. All chunks but the last are full.
func (c *Conn) gather(a *arrival, declared int) (chunks [][]byte, n int, err error) {
	for size := frameChunkBytes; 2*n < declared; size = chunkBytesMax {
		chunk := c.budget().chunk(a, size)
		if chunk == nil {
			break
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
			a.received(k, c.now())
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

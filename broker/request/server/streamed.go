package server

import (
	"encoding/binary"
	"errors"
	"math"
	"sync"
	"sync/atomic"

	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/internal/simhook/bound"
	"github.com/moldau/moldau/net/transport"
)

const (
	// sendFileBytesMin is the smallest range sent with SendFile. Smaller ranges are read and
	// written together with adjacent chunks.
	sendFileBytesMin = 32 << 10
	// gatherBytesMax is the most that is gathered into one write. A client that does not read its
	// response holds that much memory. Such buffers are therefore limited to 1/gatherShare of
	// Config.RecordBytes, and further responses get gatherBytesMin.
	gatherBytesMax = 128 << 10
	gatherBytesMin = 16 << 10
	gatherShare    = 2
)

// sender is the part of transport.Conn that sendStreamed uses.
type sender interface {
	Write(p []byte) (int, error)
	SendFile(f vfs.File, off, n int64) (int64, error)
}

// gatherPool lends up to lentMax buffers of gatherBytesMax.
type gatherPool struct {
	lentMax int64
	lent    atomic.Int64
	free    sync.Pool // of *[gatherBytesMax]byte
}

// borrow returns a buffer, or nil if too many are lent.
func (p *gatherPool) borrow() *[gatherBytesMax]byte {
	if p.lent.Add(1) > p.lentMax {
		p.lent.Add(-1)
		return nil
	}
	if buf, ok := p.free.Get().(*[gatherBytesMax]byte); ok {
		return buf
	}
	return new([gatherBytesMax]byte)
}

func (p *gatherPool) giveBack(buf *[gatherBytesMax]byte) {
	p.free.Put(buf)
	p.lent.Add(-1)
}

// gatherer collects the chunks of a response into few writes. It writes only to make room for more
// bytes, so the end of the response stays in the buffer until the last flush.
type gatherer struct {
	to       sender
	pool     *gatherPool
	borrowed *[gatherBytesMax]byte // nil unless buf is from the pool
	buf      []byte
	used     int
}

// sendStreamed writes a streamed response and returns its size. It sends large ranges of real files
// with SendFile and gathers everything else in a buffer from pool.
func sendStreamed(to sender, a response, s Streamed, pool *gatherPool) (sent int64, err error) {
	defer s.Sent()
	g := gatherer{to: to, pool: pool}
	defer g.release()
	chunks := s.Chunks()
	left := int64(0)
	for _, c := range chunks {
		left += c.size()
	}
	var space [16]byte
	header := a.appendHeader(space[:4])
	sent = int64(len(header)) + left
	binary.BigEndian.PutUint32(header, uint32(sent-4))
	if err := g.copyBytes(header); err != nil {
		return 0, err
	}
	for i, c := range chunks {
		left -= c.size()
		if c.File == nil {
			err = g.addBytes(c.Bytes)
		} else {
			err = g.addFile(c, left == 0, func(at int64, err error) { s.Unread(i, at, err) })
		}
		if err != nil {
			return 0, err
		}
	}
	if !s.Verify() {
		return 0, transport.ErrShortFile
	}
	if err := g.flush(); err != nil {
		return 0, err
	}
	return sent, nil
}

func gatherBytes() int { return bound.Of("server.gather-bytes", gatherBytesMax, 64, 1024) }

// addBytes adds b to the response. It writes a large b without copying it.
func (g *gatherer) addBytes(b []byte) error {
	if n := len(b) - 1; n >= gatherBytes() { // the last byte waits for Verify
		if err := g.flush(); err != nil {
			return err
		}
		if _, err := g.to.Write(b[:n]); err != nil {
			return err
		}
		b = b[n:]
	}
	return g.copyBytes(b)
}

func (g *gatherer) copyBytes(b []byte) error {
	for len(b) > 0 {
		part, err := g.reserve(int64(len(b)))
		if err != nil {
			return err
		}
		b = b[copy(part, b):]
	}
	return nil
}

// addFile adds a range of a file to the response. last is set if no bytes follow the range. addFile
// calls unread if the file cannot be read.
func (g *gatherer) addFile(c Chunk, last bool, unread func(at int64, err error)) error {
	least := int64(math.MaxInt64) // with TLS or without a descriptor, SendFile would copy too, in separate writes
	if _, ok := c.File.(vfs.Descriptor); ok && !encrypts(g.to) {
		least = sendFileBytesMin
	}
	if c.N >= bound.Of("server.sendfile-bytes", least, 1, 1024) {
		if err := g.flush(); err != nil {
			return err
		}
		n := c.N
		if last {
			n-- // the last byte waits for Verify
		}
		if done, err := g.to.SendFile(c.File, c.Off, n); err != nil {
			if errors.Is(err, transport.ErrUnread) || errors.Is(err, transport.ErrShortFile) {
				unread(c.Off+done, err)
			}
			return err
		}
		c.Off, c.N = c.Off+n, c.N-n
	}
	for c.N > 0 {
		part, err := g.reserve(c.N)
		if err != nil {
			return err
		}
		n, err := c.File.ReadAt(part, c.Off)
		c.Off, c.N = c.Off+int64(n), c.N-int64(n)
		if n < len(part) { // the log may have been truncated since the read was planned
			unread(c.Off, err)
			return transport.ErrShortFile
		}
	}
	return nil
}

// encrypts reports whether a sender may use TLS.
func encrypts(to sender) bool {
	o, ok := to.(outgoing)
	if ok {
		_, ok = o.c.tc.(Entering)
	}
	return ok
}

// reserve returns the next 1 to n bytes of the buffer, which the caller must fill.
func (g *gatherer) reserve(n int64) ([]byte, error) {
	if g.used == len(g.buf) {
		if err := g.flush(); err != nil {
			return nil, err
		}
	}
	if g.buf == nil {
		g.borrowed = g.pool.borrow()
		if g.borrowed != nil {
			g.buf = g.borrowed[:gatherBytes()]
		} else {
			g.buf = make([]byte, gatherBytesMin)
		}
	}
	from := g.used
	g.used += int(min(n, int64(len(g.buf)-from)))
	return g.buf[from:g.used], nil
}

// flush writes the gathered bytes and releases a borrowed buffer.
func (g *gatherer) flush() error {
	if g.used == 0 {
		return nil
	}
	defer g.release()
	_, err := g.to.Write(g.buf[:g.used])
	return err
}

func (g *gatherer) release() {
	g.used = 0
	if g.borrowed != nil {
		g.pool.giveBack(g.borrowed)
		g.borrowed, g.buf = nil, nil
	}
}

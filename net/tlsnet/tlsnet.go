// Package tlsnet adds TLS to the streams of net/transport.
//
// It does not load keys or decide which certificates to trust. The caller supplies a tls.Config for
// each connection, so certificates can be rotated without a restart.
package tlsnet

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/internal/base/longlock"
	"github.com/moldau/moldau/net/transport"
)

const (
	// chunkBytes is the amount of data that is encrypted and sent in one system call. It spans several
	// TLS records.
	chunkBytes = 128 << 10
	// smallChunkBytes replaces chunkBytes while other connections hold all memory for chunks. A peer that does not
	// read keeps its chunk and the encrypted copy.
	smallChunkBytes = 4 << 10
	// recordBytes is the most data that one TLS record holds.
	recordBytes = 16 << 10
	// sealedBytes is the size of an encrypted chunk, with room for the overhead of its records.
	sealedBytes = chunkBytes + 8<<10
)

// Layer wraps connections in TLS. They share its buffer pool.
type Layer struct {
	sealed sync.Pool    // of *[sealedBytes]byte
	free   atomic.Int64 // the number of large chunks that may still be sent at the same time
}

// New returns a Layer whose connections hold at most memoryBytes in large chunks.
func New(memoryBytes int64) *Layer {
	l := &Layer{sealed: sync.Pool{New: func() any { return new([sealedBytes]byte) }}}
	l.free.Store(memoryBytes / (2 * chunkBytes))
	return l
}

// chunkFor returns the size of the next chunk of n bytes. The caller must pass it to sent.
func (l *Layer) chunkFor(n int64) int {
	if n <= smallChunkBytes {
		return int(n)
	}
	if l.free.Add(-1) >= 0 {
		return int(min(n, chunkBytes))
	}
	l.free.Add(1)
	return smallChunkBytes
}

func (l *Layer) sent(chunk int) {
	if chunk > smallChunkBytes {
		l.free.Add(1)
	}
}

// Conn is a stream over TLS.
type Conn struct {
	layer *Layer
	raw   *stream
	tls   *tls.Conn
}

// Server returns the server side of a TLS connection.
func (l *Layer) Server(c transport.Conn, config *tls.Config) *Conn {
	raw := &stream{Conn: c}
	return &Conn{layer: l, raw: raw, tls: tls.Server(raw, config)}
}

// Client returns the client side of a TLS connection.
func (l *Layer) Client(c transport.Conn, config *tls.Config) *Conn {
	raw := &stream{Conn: c}
	return &Conn{layer: l, raw: raw, tls: tls.Client(raw, config)}
}

// Handshake performs the TLS handshake. timeout applies separately to its reads and its writes.
func (c *Conn) Handshake(timeout time.Duration) (tls.ConnectionState, error) {
	err := errors.Join(c.raw.SetReadTimeout(timeout), c.raw.SetWriteTimeout(timeout))
	if err == nil {
		err = c.tls.Handshake()
	}
	if err == nil {
		err = errors.Join(c.raw.SetReadTimeout(0), c.raw.SetWriteTimeout(0))
	}
	return c.tls.ConnectionState(), plain(err)
}

// Read implements transport.Conn.
func (c *Conn) Read(p []byte) (int, error) {
	n, err := c.tls.Read(p)
	return n, plain(err)
}

// Write implements transport.Conn.
func (c *Conn) Write(p []byte) (done int, err error) {
	for done < len(p) && err == nil {
		var n int
		size := c.layer.chunkFor(int64(len(p) - done))
		n, err = c.write(p[done:][:size])
		c.layer.sent(size)
		done += n
	}
	return done, err
}

// write encrypts at most one chunk, and sends its records together.
func (c *Conn) write(p []byte) (int, error) {
	if len(p) <= recordBytes {
		n, err := c.tls.Write(p)
		return n, plain(err)
	}
	sealed := c.layer.sealed.Get().(*[sealedBytes]byte)
	defer c.layer.sealed.Put(sealed)
	c.raw.gather(sealed[:0])
	n, err := c.tls.Write(p)
	if sent := c.raw.flush(); err == nil {
		err = sent
	}
	if err != nil {
		return 0, plain(err)
	}
	return n, nil
}

// WriteVec implements transport.Conn.
func (c *Conn) WriteVec(bufs [][]byte) (done int64, err error) {
	for _, b := range bufs {
		n, err := c.Write(b)
		if done += int64(n); err != nil {
			return done, err
		}
	}
	return done, nil
}

// SendFile implements transport.Conn. It copies the data, which must be read in order to be encrypted. A
// caller with a buffer of its own needs fewer system calls with Write.
func (c *Conn) SendFile(f vfs.File, off, n int64) (done int64, err error) {
	buffer := make([]byte, min(n, smallChunkBytes))
	for done < n && err == nil {
		var written int
		written, err = c.sendPart(f, off+done, buffer[:min(n-done, smallChunkBytes)])
		done += int64(written)
	}
	if err != nil {
		return done, fmt.Errorf("send %s from %d: %w", f.Name(), off, err)
	}
	return done, nil
}

// sendPart reads a range of a file into part, and sends it.
func (c *Conn) sendPart(f vfs.File, off int64, part []byte) (written int, err error) {
	read, err := f.ReadAt(part, off)
	if err != nil && err != io.EOF {
		return 0, fmt.Errorf("%w: %w", transport.ErrUnread, err)
	}
	written, err = c.Write(part[:read])
	if err == nil && read < len(part) {
		err = transport.ErrShortFile
	}
	return written, err
}

// SetReadTimeout implements transport.Conn.
func (c *Conn) SetReadTimeout(d time.Duration) error { return c.raw.SetReadTimeout(d) }

// SetWriteTimeout implements transport.Conn.
func (c *Conn) SetWriteTimeout(d time.Duration) error { return c.raw.SetWriteTimeout(d) }

// LocalAddr implements transport.Conn.
func (c *Conn) LocalAddr() string { return c.raw.Conn.LocalAddr() }

// RemoteAddr implements transport.Conn.
func (c *Conn) RemoteAddr() string { return c.raw.Conn.RemoteAddr() }

// Close implements transport.Conn. It sends no close_notify alert, because that could block on a
// peer that does not read.
func (c *Conn) Close() error { return c.raw.Conn.Close() }

// Linger discards incoming data for d. Call it after a failed handshake. Closing with unread input
// resets the connection, and the peer could then lose the alert that explains the failure.
func (c *Conn) Linger(d time.Duration) {
	rest := make([]byte, 1<<10)
	for err := c.raw.SetReadTimeout(d); err == nil; {
		_, err = c.raw.Conn.Read(rest)
	}
}

// stream adapts a transport.Conn to the net.Conn that crypto/tls needs. Timeouts are set directly
// on the transport.
type stream struct {
	transport.Conn
	// writing is held while records are sent, because the reader may also write in response to a
	// key update.
	writing longlock.Lock
	// gathered holds the records of one Write, which are sent together. It is nil at other times.
	gathered []byte
}

// temporaryError marks a timeout as temporary, so that crypto/tls allows another read.
type temporaryError struct{ error }

func (temporaryError) Timeout() bool   { return true }
func (temporaryError) Temporary() bool { return true }
func (e temporaryError) Unwrap() error { return e.error }

func (s *stream) Read(p []byte) (int, error) {
	n, err := s.Conn.Read(p)
	if errors.Is(err, transport.ErrTimeout) {
		err = temporaryError{err}
	}
	return n, err
}

func (s *stream) Write(p []byte) (int, error) {
	s.writing.Lock()
	defer s.writing.Unlock()
	if s.gathered != nil {
		s.gathered = append(s.gathered, p...)
		return len(p), nil
	}
	return s.Conn.Write(p)
}

// gather makes the following writes append to buffer, until flush.
func (s *stream) gather(buffer []byte) {
	s.writing.Lock()
	defer s.writing.Unlock()
	s.gathered = buffer
}

func (s *stream) flush() error {
	s.writing.Lock()
	defer s.writing.Unlock()
	records := s.gathered
	s.gathered = nil
	if len(records) == 0 {
		return nil
	}
	_, err := s.Conn.Write(records)
	return err
}

type addr string

func (addr) Network() string  { return "tcp" }
func (a addr) String() string { return string(a) }

func (s *stream) LocalAddr() net.Addr              { return addr(s.Conn.LocalAddr()) }
func (s *stream) RemoteAddr() net.Addr             { return addr(s.Conn.RemoteAddr()) }
func (s *stream) SetDeadline(time.Time) error      { return nil }
func (s *stream) SetReadDeadline(time.Time) error  { return nil }
func (s *stream) SetWriteDeadline(time.Time) error { return nil }

// plain removes the temporaryError wrapper from an error.
func plain(err error) error {
	if a, ok := errors.AsType[temporaryError](err); ok {
		return a.error
	}
	return err
}

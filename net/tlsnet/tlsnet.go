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
	"time"

	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/internal/base/longlock"
	"github.com/moldau/moldau/net/transport"
)

// chunkBytes is the amount of data that is encrypted and sent in one system call. It spans several
// TLS records.
const chunkBytes = 64 << 10

// Layer wraps connections in TLS. They share its buffer pool.
type Layer struct{ chunks sync.Pool }

// New returns a Layer.
func New() *Layer {
	return &Layer{chunks: sync.Pool{New: func() any { return new([chunkBytes]byte) }}}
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
		n, err = c.write(p[done:min(len(p), done+chunkBytes)])
		done += n
	}
	return done, err
}

// write encrypts at most one chunk, and sends its records together.
func (c *Conn) write(p []byte) (int, error) {
	c.raw.gather()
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

// SendFile implements transport.Conn. It copies the data, which must be read in order to be
// encrypted.
func (c *Conn) SendFile(f vfs.File, off, n int64) (done int64, err error) {
	chunk := c.layer.chunks.Get().(*[chunkBytes]byte)
	defer c.layer.chunks.Put(chunk)
	for done < n {
		part := chunk[:min(n-done, chunkBytes)]
		read, err := f.ReadAt(part, off+done)
		if err != nil && err != io.EOF {
			return done, fmt.Errorf("send %s from %d: %w: %w", f.Name(), off, transport.ErrUnread, err)
		}
		written, err := c.Write(part[:read])
		done += int64(written)
		if err != nil {
			return done, fmt.Errorf("send %s from %d: %w", f.Name(), off, err)
		}
		if read < len(part) {
			return done, fmt.Errorf("send %s from %d: %w", f.Name(), off, transport.ErrShortFile)
		}
	}
	return done, nil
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
	writing   longlock.Lock
	gathering bool // during one Write, whose records are sent together
	gathered  []byte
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
	if s.gathering {
		s.gathered = append(s.gathered, p...)
		return len(p), nil
	}
	return s.Conn.Write(p)
}

func (s *stream) gather() {
	s.writing.Lock()
	defer s.writing.Unlock()
	s.gathering = true
}

// gatheredKept is the buffer capacity that a connection keeps between writes.
const gatheredKept = 4 << 10

func (s *stream) flush() error {
	s.writing.Lock()
	defer s.writing.Unlock()
	s.gathering = false
	if len(s.gathered) == 0 {
		return nil
	}
	_, err := s.Conn.Write(s.gathered)
	if s.gathered = s.gathered[:0]; cap(s.gathered) > gatheredKept {
		s.gathered = nil
	}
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
	var a temporaryError
	if errors.As(err, &a) {
		return a.error
	}
	return err
}

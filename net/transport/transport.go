// Package transport defines the network interface of the broker, with TCP-like streams.
//
// The implementations are net/tcp for real sockets, net/memnet within a process, and net/simnet for
// the simulator. Production code also uses net/memnet, between a node's broker and its controller.
package transport

import (
	"errors"
	"time"

	"github.com/moldau/moldau/disk/vfs"
)

// Test for these errors with errors.Is. Other errors come from the operating system.
var (
	// ErrClosed means that the connection or listener was closed on this side.
	ErrClosed = errors.New("use of closed connection")
	// ErrTimeout means that the timeout of SetReadTimeout, SetWriteTimeout or Dial has expired.
	ErrTimeout = errors.New("i/o timeout")
	// ErrRefused means that the address has no listener.
	ErrRefused = errors.New("connection refused")
	// ErrInUse means that the address already has a listener.
	ErrInUse = errors.New("address already in use")
	// ErrTooManyFiles means that the process has reached its limit of open files. Accept may be
	// called again.
	ErrTooManyFiles = errors.New("too many open files")
	// ErrShortFile means that a file ended before the end of the range passed to SendFile. A part
	// may have been sent, so the caller must close the stream.
	ErrShortFile = errors.New("file is shorter than the range to send")
	// ErrUnread means that SendFile could not read the file. The caller must close the stream.
	ErrUnread = errors.New("file cannot be read")
)

// Network opens and accepts streams. Addresses are "host:port". All methods
// may be called concurrently.
type Network interface {
	// Listen listens on address. Port 0 selects a free port, which Addr returns.
	Listen(address string) (Listener, error)
	// Dial connects within timeout. Closing stop cancels the attempt. stop may be nil.
	Dial(address string, timeout time.Duration, stop <-chan struct{}) (Conn, error)
}

// Verifying is a Network that checks a server's identity against the address that it dials.
type Verifying interface {
	Network
	// Expecting returns a Network that checks every server against this address instead.
	Expecting(address string) Network
}

// Listener accepts connections.
type Listener interface {
	// Accept waits for the next connection. After Close it fails with ErrClosed.
	Accept() (Conn, error)
	// Addr returns the listening address, with the actual port.
	Addr() string
	Close() error
}

// Conn is a stream. One goroutine may read while another writes. Any goroutine may call Close,
// which interrupts both.
type Conn interface {
	// Read reads at least one byte or fails. It returns io.EOF at the end of the stream.
	Read(p []byte) (int, error)
	// Write writes all of p or fails.
	Write(p []byte) (int, error)
	// WriteVec writes all buffers in order, with as few system calls as possible. It may modify the
	// slice bufs, but never the bytes.
	WriteVec(bufs [][]byte) (int64, error)
	// SendFile sends n bytes of f starting at off, with sendfile if both have descriptors. The
	// offset is explicit because many fetches share a file. SendFile fails with ErrShortFile if the
	// file is too short, and with ErrUnread if it cannot be read.
	SendFile(f vfs.File, off, n int64) (int64, error)
	// SetReadTimeout makes a pending or later Read fail with ErrTimeout once d has passed. Zero
	// removes the timeout.
	SetReadTimeout(d time.Duration) error
	// SetWriteTimeout does the same for Write, WriteVec and SendFile.
	SetWriteTimeout(d time.Duration) error
	LocalAddr() string
	RemoteAddr() string
	Close() error
}

//go:build !race

package tcp

import (
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"syscall"
	"unsafe"
)

// callBytesMax limits one system call, because the garbage collector must wait for its end.
const callBytesMax = 1 << 20

// stream reads and writes a socket with system calls that bypass Go's scheduler. They cannot block, because
// the socket is non-blocking and the goroutine waits in the poller. An ordinary call would wake the
// runtime's monitor thread, which costs more than a small request.
type stream struct {
	tcp         *net.TCPConn
	raw         syscall.RawConn
	read, write transfer
}

// transfer is the state of one direction. It is reused, so that a call allocates nothing.
type transfer struct {
	mu    sync.Mutex
	step  func(socket uintptr) (done bool)
	bytes []byte
	done  int
	errno syscall.Errno
}

func newStream(c *net.TCPConn, raw syscall.RawConn) io.ReadWriter {
	s := &stream{tcp: c, raw: raw}
	s.read.step = s.read.receive
	s.write.step = s.write.send
	return s
}

// Read implements io.Reader.
func (s *stream) Read(p []byte) (int, error) {
	if len(p) == 0 {
		return s.tcp.Read(p)
	}
	t := &s.read
	t.begin(p)
	defer t.end()
	if err := s.raw.Read(t.step); err != nil || t.errno != 0 {
		return 0, s.describe("read", err, t.errno)
	}
	if t.done == 0 {
		return 0, io.EOF
	}
	return t.done, nil
}

// Write implements io.Writer.
func (s *stream) Write(p []byte) (int, error) {
	t := &s.write
	t.begin(p)
	defer t.end()
	if err := s.raw.Write(t.step); err != nil || t.errno != 0 {
		return t.done, s.describe("write", err, t.errno)
	}
	return t.done, nil
}

// describe returns the error that package net has for a failed wait or system call.
func (s *stream) describe(op string, waitErr error, errno syscall.Errno) error {
	cause := os.NewSyscallError(op, errno)
	if waitErr != nil {
		cause = errors.Unwrap(waitErr) // it names the operation "raw-read" or "raw-write"
	}
	return &net.OpError{Op: op, Net: "tcp", Source: s.tcp.LocalAddr(), Addr: s.tcp.RemoteAddr(), Err: cause}
}

func (t *transfer) begin(p []byte) {
	t.mu.Lock()
	t.bytes = p
	t.done = 0
	t.errno = 0
}

func (t *transfer) end() {
	t.bytes = nil
	t.mu.Unlock()
}

// receive reads once. It returns false if it must be called again when the socket has bytes.
func (t *transfer) receive(socket uintptr) bool { return t.call(syscall.SYS_READ, socket) }

// send writes until it is done or fails. It returns false if it must be called again when the socket has room.
func (t *transfer) send(socket uintptr) bool {
	for t.done < len(t.bytes) && t.errno == 0 {
		if !t.call(syscall.SYS_WRITE, socket) {
			return false
		}
	}
	return true
}

// call transfers some of the remaining bytes, or sets errno. It returns false if the socket is not ready.
func (t *transfer) call(trap, socket uintptr) bool {
	rest := t.bytes[t.done:]
	for {
		n, _, errno := syscall.RawSyscall(trap, socket, uintptr(unsafe.Pointer(&rest[0])), uintptr(min(len(rest), callBytesMax)))
		switch errno {
		case syscall.EINTR:
			continue
		case syscall.EAGAIN:
			return false
		case 0:
			t.done += int(n)
		}
		t.errno = errno
		return true
	}
}

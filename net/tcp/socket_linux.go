//go:build !race

package tcp

import (
	"io"
	"net"
	"os"
	"sync"
	"syscall"
	"unsafe"
)

// callBytesMax limits one system call, because the runtime cannot preempt it.
const callBytesMax = 512 << 10

// socket reads and writes without telling the scheduler about the system calls, which never block.
// An announced call wakes the runtime's monitor thread, which then passes the processor to another
// thread if the copy takes more than 20 µs (ADR 0029).
type socket struct {
	tcp           *net.TCPConn
	raw           syscall.RawConn
	reads, writes transfer
}

// transfer is the state of one direction. The net package serializes the calls of each direction,
// but it does not cover these fields, so mu does.
type transfer struct {
	mu    sync.Mutex
	step  func(fd uintptr) bool // bound once, to avoid an allocation per call
	bytes []byte
	done  int
	errno syscall.Errno
}

func newSocket(c *net.TCPConn, raw syscall.RawConn) io.ReadWriter {
	s := &socket{tcp: c, raw: raw}
	s.reads.step, s.writes.step = s.reads.read, s.writes.write
	return s
}

// Read implements io.Reader.
func (s *socket) Read(p []byte) (int, error) {
	if len(p) == 0 {
		return 0, nil
	}
	n, err := s.run("read", &s.reads, p, s.raw.Read)
	if n == 0 && err == nil {
		return 0, io.EOF
	}
	return n, err
}

// Write implements io.Writer.
func (s *socket) Write(p []byte) (int, error) { return s.run("write", &s.writes, p, s.raw.Write) }

// run transfers p. Its errors are those of net.TCPConn.
func (s *socket) run(op string, t *transfer, p []byte, poll func(func(uintptr) bool) error) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.bytes, t.done, t.errno = p, 0, 0
	err := poll(t.step)
	t.bytes = nil
	if failed, ok := err.(*net.OpError); ok {
		failed.Op = op
	}
	if err == nil && t.errno != 0 {
		err = &net.OpError{Op: op, Net: "tcp", Source: s.tcp.LocalAddr(), Addr: s.tcp.RemoteAddr(), Err: os.NewSyscallError(op, t.errno)}
	}
	return t.done, err
}

// read reads once. It returns false if the socket is empty.
func (t *transfer) read(fd uintptr) bool { return t.call(syscall.SYS_READ, fd) }

// write writes until it is done or fails. It returns false if the socket is full.
func (t *transfer) write(fd uintptr) bool {
	for t.done < len(t.bytes) && t.errno == 0 {
		if !t.call(syscall.SYS_WRITE, fd) {
			return false
		}
	}
	return true
}

// call makes one system call for the remaining bytes. It returns false if the socket is not ready.
func (t *transfer) call(number, fd uintptr) bool {
	rest := t.bytes[t.done:]
	for {
		n, _, errno := syscall.RawSyscall(number, fd, uintptr(unsafe.Pointer(&rest[0])), uintptr(min(len(rest), callBytesMax)))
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

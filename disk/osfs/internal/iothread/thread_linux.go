//go:build amd64 || arm64

package iothread

import (
	"os"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/moldau/moldau/internal/base/invariant"
)

// The runtime keeps these two functions for programs outside the standard library (go.dev/issue/67401).

//go:linkname entersyscallblock runtime.entersyscallblock
func entersyscallblock()

//go:linkname exitsyscall runtime.exitsyscall
func exitsyscall()

// thread executes one write at a time. Two eventfds pass the job back and forth. Their system calls order the
// accesses to its fields.
type thread struct {
	next *thread // in the pool's list

	start   uintptr // the thread blocks on it
	end     uintptr // the caller polls it
	endFile *os.File
	poller  syscall.RawConn
	step    func(uintptr) bool
	exited  chan struct{}

	state   jobState
	fd      uintptr
	bytes   []byte
	off     int64
	written uintptr
	errno   syscall.Errno
}

// jobState is the state of a thread's job. Only the caller changes it.
type jobState uint8

const (
	jobPrepared jobState = iota
	jobStarted
	jobExit // the thread must end
)

// startThread returns nil if it cannot get its descriptors.
func startThread() *thread {
	start, err := unix.Eventfd(0, unix.EFD_CLOEXEC)
	if err != nil {
		return nil
	}
	end, err := unix.Eventfd(0, unix.EFD_CLOEXEC|unix.EFD_NONBLOCK)
	if err != nil {
		_ = unix.Close(start) // it holds no data
		return nil
	}
	t := &thread{start: uintptr(start), end: uintptr(end), endFile: os.NewFile(uintptr(end), "eventfd"), exited: make(chan struct{})}
	t.step = t.advance
	t.poller, err = t.endFile.SyscallConn()
	if err == nil {
		err = t.endFile.SetDeadline(time.Time{}) // fails unless the poller has accepted the descriptor
	}
	if err != nil {
		t.close()
		return nil
	}
	go func() {
		defer close(t.exited)
		t.serve()
	}()
	return t
}

// stop ends an idle thread.
func (t *thread) stop() {
	t.state = jobExit
	signal(t.start)
	<-t.exited
	t.close()
}

// close closes the eventfds, which hold no data.
func (t *thread) close() {
	_ = unix.Close(int(t.start))
	_ = t.endFile.Close()
}

// pwrite is like the system call. It cannot be canceled, because the thread uses b until the write ends.
func (t *thread) pwrite(fd int, b []byte, off int64) (int, error) {
	t.state = jobPrepared
	t.fd = uintptr(fd)
	t.bytes = b
	t.off = off
	if err := t.poller.Read(t.step); err != nil {
		invariant.Unreachable("wait for a write: %v", err) // the eventfd is open and has no deadline
	}
	t.bytes = nil
	if t.errno != 0 {
		return 0, t.errno
	}
	return int(t.written), nil
}

// advance starts the job, or checks whether it is done. The poller calls it once before it waits, so an end
// cannot be missed.
func (t *thread) advance(uintptr) (done bool) {
	if t.state == jobPrepared {
		t.state = jobStarted
		signal(t.start)
		return false
	}
	return consume(t.end)
}

// serve executes jobs until stop.
//
// Between the two calls of the runtime, this goroutine has no processor. It must not allocate, grow its stack
// or store a pointer, and neither must the functions that it calls.
//
//go:nosplit
//go:norace
//go:nocheckptr
func (t *thread) serve() {
	entersyscallblock()
	for {
		if !consume(t.start) {
			continue // a signal has interrupted the wait
		}
		if t.state == jobExit {
			break
		}
		data := unsafe.Pointer(unsafe.SliceData(t.bytes))
		t.written, _, t.errno = syscall.RawSyscall6(syscall.SYS_PWRITE64, t.fd, uintptr(data), uintptr(len(t.bytes)), uintptr(t.off), 0, 0)
		signal(t.end)
	}
	exitsyscall()
}

// signal increments an eventfd. That can neither block nor fail, because its value is at most one.
//
//go:nosplit
//go:norace
//go:nocheckptr
func signal(eventfd uintptr) {
	one := uint64(1)
	_, _, _ = syscall.RawSyscall6(syscall.SYS_WRITE, eventfd, uintptr(unsafe.Pointer(&one)), unsafe.Sizeof(one), 0, 0, 0)
}

// consume resets an eventfd, and reports whether it was signaled.
//
//go:nosplit
//go:norace
//go:nocheckptr
func consume(eventfd uintptr) bool {
	var count uint64
	_, _, errno := syscall.RawSyscall6(syscall.SYS_READ, eventfd, uintptr(unsafe.Pointer(&count)), unsafe.Sizeof(count), 0, 0, 0)
	return errno == 0
}

package iothread

import (
	"errors"
	"io"
	"sync"

	"golang.org/x/sys/unix"
)

// Pool has as many threads as there have been concurrent writes. The zero value is ready to use, and its
// methods may be called concurrently.
type Pool struct {
	mu    sync.Mutex
	holds int
	idle  *thread // a list
}

// Hold keeps the idle threads until release is called. Further calls of release do nothing.
func (p *Pool) Hold() (release func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.holds++
	return sync.OnceFunc(func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.holds--
		p.trim()
	})
}

// trim ends the idle threads unless they are held. The caller holds mu.
func (p *Pool) trim() {
	for p.holds == 0 && p.idle != nil {
		t := p.idle
		p.idle = t.next
		t.stop()
	}
}

// take returns an idle or a new thread. It returns nil if descriptors are short.
func (p *Pool) take() *thread {
	p.mu.Lock()
	defer p.mu.Unlock()
	t := p.idle
	if t == nil {
		return startThread()
	}
	p.idle = t.next
	return t
}

func (p *Pool) put(t *thread) {
	p.mu.Lock()
	defer p.mu.Unlock()
	t.next = p.idle
	p.idle = t
	p.trim()
}

// WriteAt writes all of b to a file at off. The descriptor must stay open until it returns. Without a thread,
// it makes ordinary system calls.
func (p *Pool) WriteAt(fd uintptr, b []byte, off int64) (int, error) {
	t := p.take()
	if t == nil {
		return writeAll(unix.Pwrite, int(fd), b, off)
	}
	defer p.put(t)
	return writeAll(t.pwrite, int(fd), b, off)
}

// writeAll repeats a write that a signal has interrupted, or that was short.
func writeAll(pwrite func(fd int, b []byte, off int64) (int, error), fd int, b []byte, off int64) (done int, err error) {
	for done < len(b) {
		n, err := pwrite(fd, b[done:], off+int64(done))
		switch {
		case errors.Is(err, unix.EINTR):
		case err != nil:
			return done, err
		case n == 0:
			return done, io.ErrShortWrite
		default:
			done += n
		}
	}
	return done, nil
}

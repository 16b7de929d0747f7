// Package handles caches the open .log files of segments. It keeps every file that is in use open,
// plus a limited number of the most recently used idle files.
//
// A file that is in use stays readable after its segment is removed from the log. This package
// knows nothing about segments or their names. The caller provides the function that opens a file.
package handles

import (
	"errors"
	"io/fs"
	"sync"
	"sync/atomic"

	"github.com/moldau/moldau/disk/vfs"
)

// Cache is the set of open files of one log directory. Its methods may be called concurrently.
type Cache struct {
	max int // maximum number of idle open files

	mu   sync.Mutex
	idle Handle // head of the ring of idle open files; next is the newest
	len  int    // idle open files
	open int    // all open files
}

// Handle is one file's entry in a Cache. The zero value is a file that is not open.
type Handle struct {
	forgotten atomic.Bool

	// Guarded by the cache's lock.
	file       vfs.File
	refs       int
	stale      bool // unused since the last CloseStale
	prev, next *Handle
}

// Forgotten reports whether Cache.Forget was called for the file.
func (h *Handle) Forgotten() bool { return h.forgotten.Load() }

// New returns a cache that keeps at most idleMax idle files open.
func New(idleMax int) *Cache {
	c := &Cache{max: idleMax}
	c.idle.prev, c.idle.next = &c.idle, &c.idle
	return c
}

// Acquire returns the file and keeps it open until Release. It calls open if the file is not open
// yet. A forgotten file can be acquired only while another user still holds it. After that the
// error is fs.ErrNotExist.
func (c *Cache) Acquire(h *Handle, open func() (vfs.File, error)) (vfs.File, error) {
	c.mu.Lock()
	if h.file != nil {
		c.use(h)
		f := h.file
		c.mu.Unlock()
		return f, nil
	}
	c.mu.Unlock()
	f, err := open()
	c.mu.Lock()
	if err != nil {
		defer c.mu.Unlock()
		if h.file == nil {
			return nil, err
		}
		c.use(h) // an exchange has opened the file in the meantime, and may have removed its name
		return h.file, nil
	}
	if h.file == nil && h.forgotten.Load() { // the name now belongs to another segment's file
		c.mu.Unlock()
		return nil, errors.Join(fs.ErrNotExist, f.Close())
	}
	if h.file == nil {
		h.file = f
		c.open++
		f = nil
	}
	c.use(h)
	file := h.file
	c.mu.Unlock()
	if f != nil { // another goroutine opened it concurrently
		err = f.Close()
	}
	return file, err
}

// use takes a reference. The caller holds the lock.
func (c *Cache) use(h *Handle) {
	if h.refs == 0 && h.next != nil {
		c.unlink(h)
	}
	h.refs++
	h.stale = false
}

// Release releases a reference.
func (c *Cache) Release(h *Handle) {
	var shut vfs.File
	c.mu.Lock()
	h.refs--
	if h.refs == 0 {
		switch {
		case h.forgotten.Load():
			shut = c.drop(h)
		default:
			h.next, h.prev = c.idle.next, &c.idle
			h.next.prev, c.idle.next = h, h
			c.len++
			if c.len > c.max {
				oldest := c.idle.prev
				c.unlink(oldest)
				shut = c.drop(oldest)
			}
		}
	}
	c.mu.Unlock()
	if shut != nil {
		// The error is irrelevant, because acknowledged bytes were synced while the file was in
		// use.
		_ = shut.Close()
	}
}

// Forget closes a file that was removed from the log, either now or at its last Release.
func (c *Cache) Forget(h *Handle) {
	c.mu.Lock()
	h.forgotten.Store(true)
	var shut vfs.File
	if h.refs == 0 && h.file != nil {
		c.unlink(h)
		shut = c.drop(h)
	}
	c.mu.Unlock()
	if shut != nil {
		_ = shut.Close()
	}
}

func (c *Cache) unlink(h *Handle) {
	h.prev.next, h.next.prev = h.next, h.prev
	h.prev, h.next = nil, nil
	c.len--
}

func (c *Cache) drop(h *Handle) vfs.File {
	f := h.file
	h.file = nil
	c.open--
	return f
}

// CloseIdle closes the idle files.
func (c *Cache) CloseIdle() error { return c.closeIdle(true) }

// CloseStale closes the files that have not been used since the previous call.
func (c *Cache) CloseStale() error { return c.closeIdle(false) }

func (c *Cache) closeIdle(all bool) error {
	c.mu.Lock()
	var shut []vfs.File
	for next := c.idle.next; next != &c.idle; {
		h := next
		next = h.next
		if all || h.stale {
			c.unlink(h)
			shut = append(shut, c.drop(h))
		}
		h.stale = true
	}
	c.mu.Unlock()
	var err error
	for _, f := range shut {
		err = errors.Join(err, f.Close())
	}
	return err
}

// Users counts the references to a file that have not been released.
func (c *Cache) Users(h *Handle) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return h.refs
}

// Opened counts the open files, used or idle.
func (c *Cache) Opened() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.open
}

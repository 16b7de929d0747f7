// Package longlock provides a lock that may be held across calls to the disk, the network and the
// clock.
//
// Its waiters block on a channel, not on a sync.Mutex. That matters in a testing/synctest bubble.
// There, time does not advance while a goroutine waits for a mutex, so the holder's call would
// never return.
//
// Do not use it for state that is only read. Guard such state with a mutex that is never held
// across I/O, so that a hung disk does not block its readers.
package longlock

import (
	"slices"
	"sync"
)

// Lock is a FIFO lock. The zero value is unlocked. It must not be copied after first use. All
// methods may be called concurrently.
type Lock struct {
	mu      sync.Mutex
	held    bool
	waiting []chan struct{} // in arrival order; a channel is closed when its waiter gets the lock
}

// Lock acquires the lock after all earlier waiters.
func (l *Lock) Lock() {
	if turn := l.queue(); turn != nil {
		<-turn
	}
}

// queue acquires the lock, or returns a channel that is closed when the caller gets it.
func (l *Lock) queue() (turn <-chan struct{}) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.held {
		l.held = true
		return nil
	}
	own := make(chan struct{})
	l.waiting = append(l.waiting, own)
	return own
}

// TryLock acquires the lock if it is free, and reports whether it did.
func (l *Lock) TryLock() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	was := l.held
	l.held = true
	return !was
}

// Unlock passes the lock to the first waiter, or frees it.
func (l *Lock) Unlock() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.waiting) == 0 {
		l.held = false
		return
	}
	close(l.waiting[0])
	l.waiting = slices.Delete(l.waiting, 0, 1)
}

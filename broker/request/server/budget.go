package server

import (
	"sync"
	"time"

	"github.com/moldau/moldau/broker/storage/buffer"
	"github.com/moldau/moldau/clock"
)

const (
	// frameChunkBytes is the memory that a frame gets before any of it has arrived. chunkBytesMax
	// is the most that it gets at a time until half of it has arrived.
	frameChunkBytes = 16 << 10
	chunkBytesMax   = 64 << 10
	// frameTrustBytesMax is the largest buffer allocated up front for a connection that has already
	// sent frames of that size.
	frameTrustBytesMax = 16 << 20
	// smallFrameBytesMax is the largest declared length of a small frame. Small frames may use the
	// budget's reserve, so that very large frames never block them.
	smallFrameBytesMax = 2 << 20
	// Large frames together may use 1/largeShare of the budget, except for a single frame that
	// needs more. While a large frame waits, small frames leave it that share or the amount that it
	// needs, but they keep 1/smallShare.
	largeShare = 2
	smallShare = 8
	// followerBytes is the budget for follower requests. A Fetch for 100,000 partitions takes about
	// 6 MiB.
	followerBytes = 16 << 20

	// janitorEvery is the janitor's interval. contendedEvery replaces it while a frame waits for
	// memory.
	janitorEvery   = 250 * time.Millisecond
	contendedEvery = 25 * time.Millisecond
	// evictionsMax is the maximum number of frames evicted per round, so that closing many
	// connections does not delay the requests being served.
	evictionsMax = 16
	// stalledAfter is the time without progress after which a frame may be evicted while others
	// wait for memory.
	stalledAfter = time.Second
	// starvedAfter is the age after which an incomplete frame that waits for memory may be
	// deadlocked with other such frames.
	starvedAfter = 2 * time.Second
)

// Budget limits the memory of all requests of a node, from the arrival of their first byte until
// their last part is written to a log. It is safe for concurrent use.
type Budget struct {
	clock clock.Clock
	max   int64

	mu         sync.Mutex
	used       int64
	large      int64 // the part of used that large frames hold
	stuck      int64 // the part of used that waiting frames hold
	waiters    queue // ordered by declared size, smallest first
	waking     bool  // a large frame was granted memory and has not run yet
	incomplete map[*arrival]struct{}
	evicted    uint64

	cache buffer.Kept
}

// NewBudget returns a budget of maxBytes.
func NewBudget(c clock.Clock, maxBytes int64) *Budget {
	return &Budget{clock: c, max: maxBytes, incomplete: map[*arrival]struct{}{}}
}

// Used returns the number of bytes currently charged.
func (b *Budget) Used() int64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.used
}

// Evicted returns the number of frames evicted so far.
func (b *Budget) Evicted() uint64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.evicted
}

// begin registers a frame that has started to arrive.
func (b *Budget) begin(a *arrival) {
	now := b.clock.Mono()
	a.progress.Store(int64(now))
	b.mu.Lock()
	defer b.mu.Unlock()
	a.began, a.evicting = now, false
	b.incomplete[a] = struct{}{}
}

// complete unregisters a frame that has fully arrived or whose connection has closed.
func (b *Budget) complete(a *arrival) {
	b.mu.Lock()
	delete(b.incomplete, a)
	b.mu.Unlock()
}

// buffer returns a buffer of at least n bytes and charges its capacity, waiting for memory if
// necessary. It returns nil if the frame was evicted.
func (b *Budget) buffer(a *arrival, n int) []byte {
	size := buffer.ClassSize(n)
	if buf := b.reuse(a, size); buf != nil {
		return buf
	}
	if !b.charge(a, int64(size)) {
		return nil
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if buf := b.cache.Take(size); buf != nil {
		return buf
	}
	b.cache.Shrink(b.max - b.used)
	return make([]byte, size)
}

// reuse charges and returns a cached buffer of size bytes, or up to twice that for a large frame.
// The frames of one workload vary in size, and allocating memory costs more than filling it. reuse
// returns nil if there is no such buffer or a must wait.
func (b *Budget) reuse(a *arrival, size int) []byte {
	most := size
	if size > chunkBytesMax {
		most = 2 * size
	}
	if !a.large() {
		most = min(most, smallFrameBytesMax) // TakeBack recognizes large frames by their size
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	n := b.cache.Least(size, most)
	if n == 0 || !b.fitsNow(a, int64(n)) {
		return nil
	}
	b.add(a, int64(n))
	return b.cache.Take(n)
}

func (b *Budget) charge(a *arrival, n int64) bool {
	b.mu.Lock()
	if b.fitsNow(a, n) {
		b.add(a, n)
		b.mu.Unlock()
		return true
	}
	if a.conn.gone.Load() { // abandon has already run and will not run again
		b.mu.Unlock()
		return false
	}
	w := &waiter{arr: a, size: a.declared, n: n, ready: make(chan bool, 1)}
	a.waiting = true
	b.waiters.add(w)
	b.stuck += a.held
	b.grant() // it may have been the last frame that was not waiting
	b.mu.Unlock()
	if !<-w.ready {
		return false
	}
	now := b.clock.Mono()
	a.progress.Store(int64(now))
	b.mu.Lock()
	defer b.mu.Unlock()
	a.waiting = false
	if a.large() {
		b.waking = false
	}
	if n > chunkBytesMax {
		a.began = now // time spent waiting does not make it late
	}
	b.grant()
	return true
}

// add charges n bytes to a. n may be negative.
func (b *Budget) add(a *arrival, n int64) {
	b.used += n
	a.held += n
	if a.large() {
		b.large += n
	}
}

// waiting returns the queues of small and large waiting frames. Neither kind waits behind the
// other.
func (b *Budget) waiting() (small, large queue) { return b.waiters.split(smallFrameBytesMax) }

// fitsNow reports whether n more bytes may be charged to a and no frame of its kind is waiting.
func (b *Budget) fitsNow(a *arrival, n int64) bool {
	before, large := b.waiting()
	if a.large() {
		before = large
	}
	return len(before) == 0 && b.fits(a, n)
}

// fits reports whether n more bytes may be charged to a. A frame's chunks do not count against the
// buffer that replaces them. One frame of any size always fits into an empty budget.
func (b *Budget) fits(a *arrival, n int64) bool {
	if b.used == a.held {
		return true
	}
	replaced := int64(0)
	if n > chunkBytesMax {
		replaced = a.held
	}
	if b.used-replaced+n > b.max {
		return false
	}
	if large := b.max / largeShare; a.large() {
		return n > large || b.large-replaced+n <= large
	}
	return b.used-b.large-replaced+n <= b.smallMax()
}

// smallMax returns the memory that small frames may hold together. It is the whole budget unless a
// large frame is waiting. Otherwise a stream of small frames would take all freed memory and starve
// the large frame.
func (b *Budget) smallMax() int64 {
	_, large := b.waiting()
	if len(large) == 0 || b.stuck == b.used { // no other frame would release memory
		return b.max
	}
	return max(b.max/smallShare, b.max-max(b.max/largeShare, large[0].n))
}

// TakeBack releases a frame's memory and caches it for reuse.
func (b *Budget) TakeBack(buf []byte) {
	b.mu.Lock()
	defer b.mu.Unlock()
	n := int64(cap(buf))
	b.used -= n
	if n > smallFrameBytesMax {
		b.large -= n
	}
	b.keep(buf)
}

// giveBack releases a buffer of an arrival and caches it for reuse.
func (b *Budget) giveBack(a *arrival, buf []byte) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.add(a, -int64(cap(buf)))
	b.keep(buf)
}

// keep caches buf. The cache may fill the unused budget, because one commit can release most frames
// at once and the same number arrives next.
func (b *Budget) keep(buf []byte) {
	b.cache.Put(buf[:cap(buf)], b.max-b.used)
	b.grant()
}

// grant gives memory to all small frames that fit, and then to the first large one.
//
// A large frame calls grant for the next one when it runs, so that freeing memory for a thousand of them does
// not flood the scheduler. Small frames must not wake each other: on a busy node, they arrive faster than
// such a chain advances, and their queue would grow although memory is free.
func (b *Budget) grant() {
	small, large := b.waiting()
	for len(small) > 0 && b.fits(small[0].arr, small[0].n) {
		b.wake(small[0])
		small, large = b.waiting()
	}
	if !b.waking && len(large) > 0 && b.fits(large[0].arr, large[0].n) {
		b.waking = true
		b.wake(large[0])
	}
}

// wake charges the memory that w waits for, and ends its wait.
func (b *Budget) wake(w *waiter) {
	b.stuck -= w.arr.held
	b.add(w.arr, w.n)
	b.waiters.remove(w)
	w.ready <- true
}

// abandon cancels the wait of a frame whose connection is closing.
func (b *Budget) abandon(a *arrival) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, w := range b.waiters {
		if w.arr == a {
			b.waiters.remove(w)
			b.stuck -= a.held
			w.ready <- false
			b.grant() // the next waiter may need less
			return
		}
	}
}

// contended reports whether any frame is waiting for memory.
func (b *Budget) contended() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.waiters) > 0
}

// trim frees cached memory that no frame has reused. The janitor calls it.
func (b *Budget) trim() {
	now := b.clock.Mono()
	b.mu.Lock()
	defer b.mu.Unlock()
	b.cache.Trim(now)
}

// own transfers the charge from an arrival to its completed frame.
func (b *Budget) own(a *arrival) {
	b.mu.Lock()
	a.held = 0
	b.mu.Unlock()
}

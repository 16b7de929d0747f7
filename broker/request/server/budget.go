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
	// provenBytes is the part of a large frame of a new size that must arrive before its buffer is
	// allocated. Random lengths would otherwise fill the heap with garbage.
	provenBytes = 256 << 10
	// smallFrameBytesMax is the largest declared length of a small frame. Small frames may use the
	// budget's reserve, so that very large frames never block them.
	smallFrameBytesMax = 2 << 20
	// Large frames together may use 1/largeShare of the budget, except for a single frame that
	// needs more. While a large frame waits, small frames leave it that share or the amount that it
	// needs, but they keep 1/smallShare.
	largeShare = 2
	smallShare = 8
	// The chunks of small frames may use 1/chunkShare of the budget, and so may those of large frames.
	// Only chunks are held during a wait, so the rest of the budget always becomes free again.
	chunkShare = 8
	// Frames above buffer.SizeMax get fewer chunks, because one of their buffers can fill the budget.
	oversizedChunkShare = 32
	// 1/tinyShare of the budget is reserved for frames of up to frameChunkBytes, so that heartbeats
	// and fetches do not wait for slow producers.
	tinyShare = 64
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
	// stalledAfter is the time without progress after which a frame may be evicted if it blocks others.
	// A busy client or a lost packet can cause such a pause. Only after abandonedAfter is a frame
	// evicted for any waiting frame.
	stalledAfter   = time.Second
	abandonedAfter = 10 * time.Second
	// A frame is slow if less than 1/paceShare of it, or less than frameChunkBytes, arrives within
	// stalledAfter. At that rate, it takes twice as long as the default request timeout of clients.
	paceShare = 64
)

// Budget limits the memory of all requests of a node, from the arrival of their first byte until
// their last part is written to a log. It is safe for concurrent use.
//
// A frame gets its chunks without waiting, and then waits at most once, for its whole buffer. Frames
// therefore cannot wait for each other in a cycle.
type Budget struct {
	clock  clock.Clock
	max    int64
	frames buffer.Frames

	mu          sync.Mutex
	used        int64
	large       int64 // the part of used that large frames hold
	smallChunks int64 // the part of used that is in the chunks of small frames
	largeChunks int64 // the part of large that is in chunks
	waiters     queue // ordered by declared size, smallest first
	waking      bool  // a large frame was granted memory and has not run yet
	incomplete  map[*arrival]struct{}
	evicted     uint64

	cache buffer.Kept
	// spare is a free buffer that is too large for the cache. It is kept while large frames wait,
	// because a series of such buffers would outrun the garbage collector.
	spare []byte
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
	a.restart(b.clock.Mono())
	b.mu.Lock()
	defer b.mu.Unlock()
	a.evicting = false
	b.incomplete[a] = struct{}{}
}

// complete unregisters a frame that has fully arrived or whose connection has closed.
func (b *Budget) complete(a *arrival) {
	b.mu.Lock()
	delete(b.incomplete, a)
	b.mu.Unlock()
}

// chunk charges and returns a chunk of size bytes, or returns nil if there is no room for it.
func (b *Budget) chunk(a *arrival, size int) []byte {
	n := int64(size)
	b.mu.Lock()
	defer b.mu.Unlock()
	fits := b.used-b.large+n <= b.smallMax()-b.max/tinyShare
	if a.large() {
		fits = b.used+n <= b.max
	}
	chunks := b.chunksOf(a)
	chunksMax := b.max / chunkShare
	if a.declared > buffer.SizeMax {
		chunksMax = b.max / oversizedChunkShare
	}
	if !fits || *chunks+n > chunksMax {
		return nil
	}
	*chunks += n
	a.chunked += n
	b.add(a, n)
	return b.allocate(size)
}

// chunksOf returns the counter of the chunks of a's kind.
func (b *Budget) chunksOf(a *arrival) *int64 {
	if a.large() {
		return &b.largeChunks
	}
	return &b.smallChunks
}

// dropChunks releases all chunks of a frame and caches them for reuse.
func (b *Budget) dropChunks(a *arrival, chunks [][]byte) {
	if len(chunks) == 0 {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	*b.chunksOf(a) -= a.chunked
	b.add(a, -a.chunked)
	a.chunked = 0
	for _, chunk := range chunks {
		b.cache.Put(chunk, b.cacheMax())
	}
	b.grant()
}

// buffer returns a frame's whole buffer of at least n bytes and charges its capacity, waiting for
// memory if necessary. It returns nil if the connection has closed.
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
	return b.allocate(size)
}

// charged returns the whole buffer of a large frame. Its size bytes are already charged.
func (b *Budget) charged(size int) []byte {
	b.mu.Lock()
	defer b.mu.Unlock()
	if size > buffer.SizeMax {
		spare := b.spare
		b.spare = nil
		if len(spare) == size {
			return spare
		}
	}
	return b.allocate(size)
}

// cacheMax returns the room for cached buffers.
func (b *Budget) cacheMax() int64 { return b.max - b.used - int64(len(b.spare)) }

// uncharge releases n bytes for which no buffer was allocated.
func (b *Budget) uncharge(a *arrival, n int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.add(a, -n)
	b.grant()
}

// allocate returns a buffer of size bytes that are already charged.
func (b *Budget) allocate(size int) []byte {
	if buf := b.cache.Take(size); buf != nil {
		return buf
	}
	b.cache.Shrink(b.cacheMax())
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
	b.grant() // it may be smaller than the frames that wait already
	b.mu.Unlock()
	if !<-w.ready {
		return false
	}
	a.restart(b.clock.Mono()) // time spent waiting does not count against the client
	b.mu.Lock()
	defer b.mu.Unlock()
	a.waiting = false
	if a.large() {
		b.waking = false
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

// fitsNow reports whether a's whole buffer of n bytes fits, and no frame of its kind precedes it.
func (b *Budget) fitsNow(a *arrival, n int64) bool {
	before, large := b.waiting()
	if a.large() {
		before = large
	}
	return (len(before) == 0 || (a.tiny() && before[0].size > a.declared)) && b.fits(a, n)
}

// fits reports whether a's whole buffer of n bytes may be charged. The frame's chunks do not count
// against the buffer that replaces them. A frame of any size fits once the frames that have their
// whole buffer are gone, although it may then exceed the budget.
func (b *Budget) fits(a *arrival, n int64) bool {
	added := n - a.chunked
	small := b.used - b.large
	if !a.large() {
		limit := b.smallMax()
		if !a.tiny() {
			limit -= b.max / tinyShare
		}
		return small+added <= limit || small == b.smallChunks
	}
	inBudget := b.used+added <= b.max
	if b.large == b.largeChunks {
		return inBudget || small-b.smallChunks <= b.max/smallShare
	}
	share := b.max / largeShare
	return inBudget && (n > share || b.large+added <= share)
}

// smallMax returns the memory that small frames may hold together. It is all that large frames do not
// hold, unless a large frame is waiting. Otherwise a stream of small frames would take all freed
// memory and starve the large frame.
func (b *Budget) smallMax() int64 {
	taken := b.large
	if _, large := b.waiting(); len(large) > 0 {
		taken = max(taken, b.max/largeShare, b.largeChunks+large[0].n)
	}
	return max(b.max/smallShare, b.max-taken)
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

// giveBack releases the whole buffer of an incomplete frame and caches it for reuse.
func (b *Budget) giveBack(a *arrival, buf []byte) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.add(a, -int64(cap(buf)))
	b.keep(buf)
}

// keep caches buf. The cache may fill the unused budget, because one commit can release most frames
// at once and the same number arrives next.
func (b *Budget) keep(buf []byte) {
	if _, large := b.waiting(); cap(buf) > buffer.SizeMax && len(large) > 0 {
		b.spare = buf[:cap(buf)]
	}
	b.cache.Put(buf[:cap(buf)], b.cacheMax())
	b.grant()
}

// grant gives memory to the first large frame, and then to all small frames that fit.
//
// A large frame calls grant for the next one when it runs, so that freeing memory for a thousand of them does
// not flood the scheduler. Small frames must not wake each other: on a busy node, they arrive faster than
// such a chain advances, and their queue would grow although memory is free.
func (b *Budget) grant() {
	if _, large := b.waiting(); !b.waking && len(large) > 0 && b.fits(large[0].arr, large[0].n) {
		b.waking = true
		b.wake(large[0])
	}
	small, _ := b.waiting()
	for len(small) > 0 && b.fits(small[0].arr, small[0].n) {
		b.wake(small[0])
		small, _ = b.waiting()
	}
}

// wake charges the memory that w waits for, and ends its wait.
func (b *Budget) wake(w *waiter) {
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
	if _, large := b.waiting(); len(large) == 0 && !b.waking {
		b.spare = nil
	}
}

// own transfers the charge from an arrival to its completed frame.
func (b *Budget) own(a *arrival) {
	b.mu.Lock()
	a.held = 0
	b.mu.Unlock()
}

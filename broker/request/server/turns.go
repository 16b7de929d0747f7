package server

import (
	"cmp"
	"slices"
	"sync"

	"github.com/moldau/moldau/clock"
)

const (
	// responseBytesMax is the memory limit for encoded responses that clients have not read,
	// excluding the largest response. While it is exceeded, no turns are granted.
	responseBytesMax = 8 << 20
	// unreadBytesMax is the limit for those responses when no request waits for a turn. Requests
	// without a turn can also have large responses, such as OffsetFetch.
	unreadBytesMax = 4 * responseBytesMax
	// writeStalledAfter is the time without progress after which a response may be evicted while
	// other requests wait for response memory.
	writeStalledAfter = stalledAfter
	// writeLongest is the total time that a slow client may take to read a response while other
	// requests wait.
	writeLongest = 10 * stalledAfter
)

// turns limits the number of expensive requests that are computed concurrently, and the memory of
// unread responses. Many clients with expensive requests therefore use a limited share of CPU and
// memory, and a small request does not wait behind all of them.
type turns struct {
	clock clock.Clock

	mu      sync.Mutex
	free    int
	waiting queue
	seq     uint64 // total number of waiters so far
	next    bool   // the next turn goes to the oldest waiter instead of the smallest
	bytes   int64  // size of the responses being written
	writes  map[*Conn]pendingWrite
}

type pendingWrite struct {
	bytes int64
	began clock.Mono
	since clock.Mono // when the write started or last made progress
	ended bool       // its connection is about to close
}

func newTurns(c clock.Clock, n int) *turns {
	return &turns{clock: c, free: max(n, 1), writes: make(map[*Conn]pendingWrite)}
}

// take waits for a turn for a request of the given size. It returns false if closed is closed
// first.
func (t *turns) take(closed <-chan struct{}, bytes int) bool {
	t.mu.Lock()
	if len(t.waiting) == 0 && t.free > 0 && !t.overLimit() {
		t.free--
		t.mu.Unlock()
		return true
	}
	t.seq++
	w := &waiter{ready: make(chan bool, 1), size: int64(bytes), seq: t.seq} // the length approximates the cost
	t.waiting.add(w)
	t.mu.Unlock()
	select {
	case <-w.ready:
		return true
	case <-closed:
		t.abandon(w)
		return false
	}
}

// abandon removes w from the queue, or releases the turn that w was granted.
func (t *turns) abandon(w *waiter) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.waiting.remove(w) {
		return
	}
	t.free++
	t.grant()
}

func (t *turns) giveBack() {
	t.mu.Lock()
	t.free++
	t.grant()
	t.mu.Unlock()
}

// grant hands out free turns, alternating between the oldest and the smallest waiter.
func (t *turns) grant() {
	for len(t.waiting) > 0 && t.free > 0 && !t.overLimit() {
		t.free--
		w := t.waiting[0]
		if t.next {
			w = slices.MinFunc(t.waiting, func(a, b *waiter) int { return cmp.Compare(a.seq, b.seq) })
		}
		t.next = !t.next
		w.ready <- true
		t.waiting.remove(w)
	}
}

// writing charges a response of n bytes that c starts to write. The caller still holds the turn, so
// the total is up to date before the next turn is granted.
func (t *turns) writing(c *Conn, n int) {
	now := t.clock.Mono()
	t.mu.Lock()
	defer t.mu.Unlock()
	t.bytes += int64(n)
	t.writes[c] = pendingWrite{bytes: int64(n), began: now, since: now}
}

// taken records that c's client has read part of its response.
func (t *turns) taken(c *Conn) {
	now := t.clock.Mono()
	t.mu.Lock()
	defer t.mu.Unlock()
	if w, ok := t.writes[c]; ok {
		w.since = now
		t.writes[c] = w
	}
}

// written releases the charge for c's response.
func (t *turns) written(c *Conn) {
	t.mu.Lock()
	t.bytes -= t.writes[c].bytes
	delete(t.writes, c)
	t.grant()
	t.mu.Unlock()
}

// contended reports whether connections may have to be evicted to free response memory.
func (t *turns) contended() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.full()
}

// full reports whether responses exceed their limit while requests are waiting, or exceed
// unreadBytesMax.
func (t *turns) full() bool {
	return t.overLimit() && (len(t.waiting) > 0 || t.unread(true) > unreadBytesMax)
}

// overLimit reports whether unread responses exceed responseBytesMax.
func (t *turns) overLimit() bool {
	return t.bytes > responseBytesMax && t.unread(true) > responseBytesMax
}

// unread returns the size of the responses being written, excluding the largest. A single client
// therefore never blocks others, however large its response and however slowly it reads.
// Connections that are about to close are included only if ending is set.
func (t *turns) unread(ending bool) int64 {
	sum, largest := int64(0), int64(0)
	for _, w := range t.writes { //det:ok a sum and a maximum
		if ending || !w.ended {
			sum, largest = sum+w.bytes, max(largest, w.bytes)
		}
	}
	return sum - largest
}

// sweep evicts stalled or slow readers while responses use too much memory. It evicts the
// longest-waiting first, until memory is available or it has evicted evictionsMax. The janitor
// calls it.
func (t *turns) sweep() {
	now := t.clock.Mono()
	for _, c := range t.victims(now) {
		c.evict(errUnread)
	}
}

// victims chooses the connections that sweep evicts.
func (t *turns) victims(now clock.Mono) (victims []*Conn) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.full() {
		return nil
	}
	var stalled []*Conn
	for c, w := range t.writes { //det:ok sorted below
		if !w.ended && (now.Sub(w.since) >= writeStalledAfter || now.Sub(w.began) >= writeLongest) {
			stalled = append(stalled, c)
		}
	}
	slices.SortFunc(stalled, func(a, c *Conn) int {
		return cmp.Or(cmp.Compare(t.writes[a].since, t.writes[c].since), cmp.Compare(a.id, c.id))
	})
	for _, c := range stalled {
		if t.unread(false) <= responseBytesMax || len(victims) == evictionsMax {
			break
		}
		w := t.writes[c]
		w.ended = true
		t.writes[c] = w
		victims = append(victims, c)
	}
	return victims
}

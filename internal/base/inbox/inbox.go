// Package inbox is the bounded queue through which each event loop of the broker (shard, disk
// worker, controller) receives its messages. It consists of a mutex, a slice that the consumer
// swaps with an empty one, and a wakeup channel.
//
// There is one consumer and any number of producers. The consumer takes all pending items together,
// which gives group commit and coalesced responses without extra code.
package inbox

import (
	"sync"

	"github.com/moldau/moldau/internal/simhook/yield"
)

// Inbox is a bounded queue of T. Create it with New.
type Inbox[T any] struct {
	mu     sync.Mutex
	space  sync.Cond // signaled when space is available
	queue  []T
	max    int
	closed bool
	wake   chan struct{}
}

// New returns an empty inbox that holds at most maxLen items; maxLen is at least 1.
func New[T any](maxLen int) *Inbox[T] {
	in := &Inbox[T]{max: max(maxLen, 1), wake: make(chan struct{}, 1)}
	in.space.L = &in.mu
	return in
}

// Put appends item and wakes the consumer. It blocks while the inbox is full. If the inbox is
// closed, it drops item and returns false.
func (in *Inbox[T]) Put(item T) bool {
	yield.Point()
	in.mu.Lock()
	for len(in.queue) >= in.max && !in.closed {
		in.space.Wait()
	}
	return in.push(item)
}

// Offer is like Put, but ignores the limit and never blocks. Use it for completions and responses,
// whose number is limited by work that was already admitted.
func (in *Inbox[T]) Offer(item T) bool {
	yield.Point()
	in.mu.Lock()
	return in.push(item)
}

// TryPut appends item unless the inbox is full or closed.
func (in *Inbox[T]) TryPut(item T) bool {
	yield.Point()
	in.mu.Lock()
	if len(in.queue) >= in.max {
		in.mu.Unlock()
		return false
	}
	return in.push(item)
}

// push appends item for Put, Offer and TryPut. It unlocks mu.
func (in *Inbox[T]) push(item T) bool {
	if in.closed {
		in.mu.Unlock()
		return false
	}
	in.queue = append(in.queue, item)
	first := len(in.queue) == 1
	in.mu.Unlock()
	if first {
		select {
		case in.wake <- struct{}{}:
		default:
		}
	}
	return true
}

// Wake returns a channel that is ready when items may be pending or the inbox is closed. The
// consumer selects on it together with its timer, and then calls Take.
func (in *Inbox[T]) Wake() <-chan struct{} { return in.wake }

// Take returns the pending items and reuses buf, whose items the consumer must no longer need. It
// never blocks. open is false once the inbox is closed and empty.
func (in *Inbox[T]) Take(buf []T) (items []T, open bool) {
	yield.Point()
	clear(buf)
	in.mu.Lock()
	items, in.queue = in.queue, buf[:0]
	open = !in.closed || len(items) > 0
	in.mu.Unlock()
	in.space.Broadcast()
	return items, open
}

// Close rejects further items and wakes the consumer and all blocked producers. Pending items
// remain.
func (in *Inbox[T]) Close() {
	in.mu.Lock()
	in.closed = true
	in.mu.Unlock()
	in.space.Broadcast()
	select {
	case in.wake <- struct{}{}:
	default:
	}
}

// Len returns the number of pending items.
func (in *Inbox[T]) Len() int {
	in.mu.Lock()
	defer in.mu.Unlock()
	return len(in.queue)
}

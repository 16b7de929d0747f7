// Package ring is a queue in a ring buffer. Values are pushed at the back and popped at either end.
// It allocates only when it grows. It is not safe for concurrent use, and its owner must limit its
// size.
package ring

import "github.com/moldau/moldau/internal/base/invariant"

const (
	capMin  = 2   // small, because each of thousands of mostly idle replicas has a ring
	keepMax = 128 // the largest capacity that an empty ring keeps
)

// Ring is the queue. The zero Ring is empty and ready to use. Invariant: cap(buf) is 0 or a power
// of two, and the n values start at buf[head].
type Ring[T any] struct {
	buf  []T
	head int
	n    int
}

// Len returns the number of values.
func (r *Ring[T]) Len() int { return r.n }

// At returns a pointer to the i-th value from the front. The pointer is valid until the next push
// or pop.
func (r *Ring[T]) At(i int) *T {
	if uint(i) >= uint(r.n) { // not invariant.Check, whose arguments would be allocated
		invariant.Unreachable("ring has %d values, index is %d", r.n, i)
	}
	return &r.buf[(r.head+i)&(len(r.buf)-1)]
}

// Front returns the oldest value. REQUIRES: Len() > 0.
func (r *Ring[T]) Front() *T { return r.At(0) }

// Back returns the newest value. REQUIRES: Len() > 0.
func (r *Ring[T]) Back() *T { return r.At(r.n - 1) }

// Push adds a zero value at the back and returns a pointer to it.
func (r *Ring[T]) Push() *T {
	if r.n == len(r.buf) {
		r.grow()
	}
	r.n++
	return r.Back()
}

// PopFront removes the oldest value. REQUIRES: Len() > 0.
func (r *Ring[T]) PopFront() {
	clear(r.buf[r.head : r.head+1])
	r.head = (r.head + 1) & (len(r.buf) - 1)
	r.n--
	r.shrink()
}

// PopBack removes the newest value. REQUIRES: Len() > 0.
func (r *Ring[T]) PopBack() {
	var zero T
	*r.Back() = zero
	r.n--
	r.shrink()
}

// Reset empties the ring and releases its memory.
func (r *Ring[T]) Reset() { *r = Ring[T]{} }

// Clone returns a shallow copy of the ring.
func (r *Ring[T]) Clone() Ring[T] {
	if r.n == 0 {
		return Ring[T]{}
	}
	c := Ring[T]{buf: make([]T, len(r.buf)), head: r.head, n: r.n}
	copy(c.buf, r.buf)
	return c
}

// shrink releases a large buffer once the ring is empty.
func (r *Ring[T]) shrink() {
	if r.n == 0 && len(r.buf) > keepMax {
		r.Reset()
	}
}

func (r *Ring[T]) grow() {
	buf := make([]T, max(capMin, 2*len(r.buf)))
	n := copy(buf, r.buf[r.head:])
	copy(buf[n:], r.buf[:r.head])
	r.buf, r.head = buf, 0
}

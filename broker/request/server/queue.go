package server

import (
	"slices"
	"sort"
)

// queue holds frames that wait for memory, or requests that wait for a turn. It is ordered by size,
// smallest first, and then by arrival.
type queue []*waiter

type waiter struct {
	size  int64     // length of the frame or request
	ready chan bool // receives true when admitted and false when the wait is canceled
	seq   uint64    // turns only: sequence number among all waiters

	// Frames only: the waiting frame and the number of bytes that it needs.
	arr *arrival
	n   int64
}

func (q *queue) add(w *waiter) { *q = slices.Insert(*q, q.above(w.size), w) }

// above returns the index of the first waiter that is larger than size.
func (q *queue) above(size int64) int {
	return sort.Search(len(*q), func(i int) bool { return (*q)[i].size > size })
}

// split separates the waiters up to size from the larger ones.
func (q *queue) split(size int64) (most, others queue) {
	i := q.above(size)
	return (*q)[:i], (*q)[i:]
}

// remove removes w and reports whether it was still waiting.
func (q *queue) remove(w *waiter) bool {
	i := slices.Index(*q, w)
	if i >= 0 {
		*q = slices.Delete(*q, i, i+1)
	}
	return i >= 0
}

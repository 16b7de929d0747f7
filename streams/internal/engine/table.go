package engine

import "math/bits"

// table is a hash table with linear probing. The caller hashes and compares the keys, so it can keep a hash
// for several operations. A lookup usually reads one cache line, and growth reads no key.
type table[T any] struct {
	slots []tableSlot[T] // their number is 0 or a power of two; at most three quarters are in use
	len   int
}

type tableSlot[T any] struct {
	hash  keyHash // 0 if the slot is empty
	value T
}

// keyHash is the hash of a key. It is never 0.
type keyHash uint32

func shortHash(hash uint64) keyHash { return max(1, keyHash(hash)) }

const tableSlotsMin = 8

func (t *table[T]) home(hash keyHash) int { return int(hash) & (len(t.slots) - 1) }

func (t *table[T]) after(at int) int { return (at + 1) & (len(t.slots) - 1) }

// find returns the position of the value that has the hash and matches, or -1. Any change invalidates it.
func (t *table[T]) find(hash keyHash, matches func(T) bool) int {
	if t.len == 0 {
		return -1
	}
	for at := t.home(hash); t.slots[at].hash != 0; at = t.after(at) {
		if t.slots[at].hash == hash && matches(t.slots[at].value) {
			return at
		}
	}
	return -1
}

// insert adds a value whose key is not in the table.
func (t *table[T]) insert(hash keyHash, value T) {
	t.len++
	if 4*t.len > 3*len(t.slots) {
		old := t.slots
		t.slots = make([]tableSlot[T], max(tableSlotsMin, 2*len(old)))
		for _, s := range old {
			if s.hash != 0 {
				t.place(s)
			}
		}
	}
	t.place(tableSlot[T]{hash, value})
}

func (t *table[T]) place(s tableSlot[T]) {
	at := t.home(s.hash)
	for t.slots[at].hash != 0 {
		at = t.after(at)
	}
	t.slots[at] = s
}

// remove deletes the value at a position. It moves later values into the gap if find would otherwise stop before them.
func (t *table[T]) remove(gap int) {
	mask := len(t.slots) - 1
	for at := t.after(gap); t.slots[at].hash != 0; at = t.after(at) {
		if (at-t.home(t.slots[at].hash))&mask >= (at-gap)&mask {
			t.slots[gap], gap = t.slots[at], at
		}
	}
	t.slots[gap] = tableSlot[T]{}
	t.len--
}

// reset removes all values. It keeps room for as many, because the table would grow to that size again.
func (t *table[T]) reset() {
	fitting := max(tableSlotsMin, 1<<bits.Len(uint(2*t.len)))
	switch {
	case t.len == 0:
		t.slots = nil
	case len(t.slots) > fitting:
		t.slots = make([]tableSlot[T], fitting)
	default:
		clear(t.slots)
	}
	t.len = 0
}

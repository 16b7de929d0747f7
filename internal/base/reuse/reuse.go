// Package reuse recycles the messages that goroutines pass to each other, so that a steady flow of them
// allocates nothing. The receiver returns what the sender has taken. Whatever is not returned is collected.
package reuse

import "sync"

// Pool holds unused values. The zero value is ready, and all methods may be called concurrently.
type Pool[T any] struct{ pool sync.Pool }

// Get returns a value as it was passed to Put, or a zero value.
func (p *Pool[T]) Get() *T {
	if value, ok := p.pool.Get().(*T); ok {
		return value
	}
	return new(T)
}

// Put takes back a value, which the caller must not use afterwards. A nil Pool drops it.
func (p *Pool[T]) Put(value *T) {
	if p != nil {
		p.pool.Put(value)
	}
}

// lenMax is the capacity above which a slice is not kept, so that one large message pins no memory.
const lenMax = 4096

// Emptied returns a slice without elements that reuses the memory of list, or nil if list is large.
func Emptied[T any](list []T) []T {
	if cap(list) > lenMax {
		return nil
	}
	clear(list)
	return list[:0]
}

// Package responsemem holds and limits the records that fetch responses send from memory.
package responsemem

import (
	"sync"
	"sync/atomic"

	"github.com/moldau/moldau/broker/storage/buffer"
	"github.com/moldau/moldau/clock"
)

// Memory limits, in bytes.
const (
	// pooledMin is the smallest buffer that is reused. Smaller buffers are allocated exactly.
	pooledMin = 2 << 10
	// keptMax is the total size of the idle buffers.
	keptMax = 32 << 20
	// lentMax is the memory for records that have not been sent yet. A read takes at most readMax
	// bytes of it, and readMin while it is used up.
	lentMax = 64 << 20
	readMax = 8 << 20
	readMin = 64 << 10
)

// Pool reuses buffers. The zero value is ready for concurrent use.
type Pool struct {
	lent atomic.Int64 // bytes in the results of Borrow

	mu   sync.Mutex
	kept buffer.Kept
}

// Borrow returns an empty slice with room for n bytes of a response. The caller must pass it to Return.
func (p *Pool) Borrow(n int) []byte {
	b := p.Take(n)
	p.lent.Add(int64(cap(b)))
	return b
}

// Return takes back a result of Borrow, or nil.
func (p *Pool) Return(b []byte) {
	p.lent.Add(-int64(cap(b)))
	p.Put(b)
}

// Limit reduces the size limit of a read to the available memory.
func (p *Pool) Limit(bytes int) int {
	return min(bytes, readMax, max(lentMax-int(p.lent.Load()), readMin))
}

// Take is like Borrow, for memory that another budget limits. The caller must pass the slice to Put.
func (p *Pool) Take(n int) []byte {
	if n < pooledMin {
		return make([]byte, 0, n)
	}
	n = buffer.ClassSize(n)
	if b := p.takeKept(n); b != nil {
		return b[:0]
	}
	return make([]byte, 0, n)
}

func (p *Pool) takeKept(n int) []byte {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.kept.Take(n)
}

// Put takes back a result of Take.
func (p *Pool) Put(b []byte) {
	if cap(b) < pooledMin {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.kept.Put(b, keptMax)
}

// Trim frees the buffers that were not used since the last call, at most once in buffer.TrimEvery.
func (p *Pool) Trim(now clock.Mono) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.kept.Trim(now)
}

// Clear frees all idle buffers.
func (p *Pool) Clear() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.kept.Shrink(0)
}

// Size returns the bytes of the borrowed and of the idle buffers.
func (p *Pool) Size() (lent, idle int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.lent.Load(), p.kept.Size()
}

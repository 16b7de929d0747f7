// Package responsemem reuses the buffers of the records that fetch responses send from memory.
package responsemem

import (
	"cmp"
	"sync"
	"sync/atomic"

	"github.com/moldau/moldau/broker/storage/buffer"
	"github.com/moldau/moldau/clock"
)

// Memory limits, in bytes.
const (
	// pooledMin is the smallest buffer that is reused. Smaller buffers are allocated exactly.
	pooledMin = 2 << 10
	// sizeDefault is the size of a pool until SetSize is called.
	sizeDefault = 128 << 20
	// The idle buffers may use 1/keptShare of the size.
	keptShare = 4
	// Limit allows a read at most readMax bytes, and only readMin while 1/lentShare of the size is lent.
	lentShare = 2
	readMax   = 8 << 20
	readMin   = 64 << 10
)

// Pool reuses buffers. The zero value is ready for concurrent use.
type Pool struct {
	size int64
	lent atomic.Int64 // bytes in the results of Borrow

	mu   sync.Mutex
	kept buffer.Kept
}

// SetSize adapts the pool to the node's memory for responses. It must precede all other calls. Zero
// selects the default.
func (p *Pool) SetSize(bytes int64) { p.size = bytes }

func (p *Pool) part(share int64) int64 { return cmp.Or(p.size, sizeDefault) / share }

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
	return min(bytes, readMax, int(max(p.part(lentShare)-p.lent.Load(), readMin)))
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
	p.kept.Put(b, p.part(keptShare))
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

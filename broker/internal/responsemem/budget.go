// Package responsemem limits the records that fetch responses hold in memory until they are sent.
package responsemem

import "sync/atomic"

// Limits, in bytes. A read takes at most readMax, and readMin while totalMax is used up.
const (
	totalMax = 64 << 20
	readMax  = 8 << 20
	readMin  = 64 << 10
)

// Budget counts the memory of responses. The zero value is ready for concurrent use.
type Budget struct{ held atomic.Int64 }

// Hold counts a buffer until it is passed to Free.
func (b *Budget) Hold(buf []byte) { b.held.Add(int64(cap(buf))) }

// Free stops counting a buffer.
func (b *Budget) Free(buf []byte) { b.held.Add(-int64(cap(buf))) }

// Limit reduces the size limit of a read to the available memory.
func (b *Budget) Limit(bytes int) int {
	return min(bytes, readMax, max(totalMax-int(b.held.Load()), readMin))
}

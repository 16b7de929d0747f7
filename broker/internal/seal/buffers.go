package seal

import (
	"sync"

	"github.com/moldau/moldau/broker/batch"
	"github.com/moldau/moldau/broker/buffer"
	"github.com/moldau/moldau/broker/internal/responsemem"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/clock"
)

// Memory limits, in bytes.
const (
	// pooledMin is the smallest buffer that is reused. Smaller buffers are allocated exactly.
	pooledMin = 2 << 10
	// keptMax is the total size of the idle buffers.
	keptMax = 32 << 20
)

// buffers holds the memory of sealed and opened batches.
type buffers struct {
	lent responsemem.Budget // the results of Borrow

	mu   sync.Mutex
	kept buffer.Kept
}

// take returns an empty slice with room for n bytes.
func (p *buffers) take(n int) []byte {
	if n < pooledMin {
		return make([]byte, 0, n)
	}
	n = buffer.ClassSize(n)
	if b := p.takeKept(n); b != nil {
		return b[:0]
	}
	return make([]byte, 0, n)
}

func (p *buffers) takeKept(n int) []byte {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.kept.Take(n)
}

func (p *buffers) put(b []byte) {
	if cap(b) < pooledMin {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.kept.Put(b, keptMax)
}

// Trim frees the buffers that were not used since the last call, at most once in buffer.TrimEvery.
func (k *Keys) Trim(now clock.Mono) {
	k.buffers.mu.Lock()
	defer k.buffers.mu.Unlock()
	k.buffers.kept.Trim(now)
}

// Borrow returns n bytes for a response. The caller must pass them to Return.
func (k *Keys) Borrow(n int) []byte {
	b := k.buffers.take(n)
	k.buffers.lent.Hold(b)
	return b[:n]
}

// Return takes back a result of Borrow.
func (k *Keys) Return(b []byte) {
	k.buffers.lent.Free(b)
	k.buffers.put(b)
}

// ResponseBytes reduces the size limit of a fetch response to the memory that is available for
// decrypted records.
func (k *Keys) ResponseBytes(limit int) int {
	if !k.InUse() {
		return limit
	}
	return k.buffers.lent.Limit(limit)
}

// SealSlice returns the sealed form of one complete batch. On success it takes ownership of plain
// and releases it together with the result, so that the request memory budget limits both.
func (k *Keys) SealSlice(plain buffer.Slice, id kafka.TopicPartition) (buffer.Slice, error) {
	sealed, err := k.Seal(k.buffers.take(len(plain.Bytes)+batch.SealedOverhead), plain.Bytes, id, nil)
	if err != nil {
		return plain, err
	}
	frame := buffer.NewFrame(sealed, &sealedHome{&k.buffers, plain})
	defer frame.Release()
	return frame.Slice(sealed), nil
}

// sealedHome frees a sealed batch and its plaintext.
type sealedHome struct {
	pool  *buffers
	plain buffer.Slice
}

// TakeBack implements buffer.Home.
func (h *sealedHome) TakeBack(b []byte) {
	h.pool.put(b)
	h.plain.Release()
}

package seal

import (
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/buffer"
	"github.com/moldau/moldau/broker/storage/responsemem"
	"github.com/moldau/moldau/clock"
)

// Trim frees the buffers that were not used since the last call, at most once in buffer.TrimEvery.
func (k *Keys) Trim(now clock.Mono) { k.buffers.Trim(now) }

// Borrow returns n bytes for a response. The caller must pass them to Return.
func (k *Keys) Borrow(n int) []byte { return k.buffers.Borrow(n)[:n] }

// Return takes back a result of Borrow.
func (k *Keys) Return(b []byte) { k.buffers.Return(b) }

// SetBufferBytes adapts the cache of buffers to the node's memory for responses. It must precede their use.
func (k *Keys) SetBufferBytes(bytes int64) { k.buffers.SetSize(bytes) }

// SealSlice returns the sealed form of one complete batch. On success it takes ownership of plain
// and releases it together with the result, so that the request memory budget limits both.
func (k *Keys) SealSlice(plain buffer.Slice, id kafka.TopicPartition) (buffer.Slice, error) {
	sealed, err := k.Seal(k.buffers.Take(len(plain.Bytes)+batch.SealedOverhead), plain.Bytes, id, nil)
	if err != nil {
		return plain, err
	}
	frame := buffer.NewFrame(sealed, &sealedHome{&k.buffers, plain})
	defer frame.Release()
	return frame.Slice(sealed), nil
}

// sealedHome frees a sealed batch and its plaintext.
type sealedHome struct {
	pool  *responsemem.Pool
	plain buffer.Slice
}

// TakeBack implements buffer.Home.
func (h *sealedHome) TakeBack(b []byte) {
	h.pool.Put(b)
	h.plain.Release()
}

package consumerread

import (
	"cmp"
	"errors"
	"fmt"
	"io"

	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/responsemem"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir"
	"github.com/moldau/moldau/internal/simhook/bound"
)

const (
	// windowBytes is the size of a read among small batches.
	windowBytes = 32 << 10
	// smallBatchMax is the largest batch after which more than the next header is read.
	smallBatchMax = 2 << 10
)

// errInvalid means that the bytes at a position are not the next batch of the log.
var errInvalid = errors.New("invalid batch")

// window reads the batches of an extent in order. It reads only the headers of large batches.
type window struct {
	ext    *logdir.Extent
	memory *responsemem.Pool
	buf    []byte
	bufAt  int64 // position of buf in the extent

	at     int64        // position of the current batch
	header batch.Header // of the current batch; zero before the first
}

func (w *window) close() { w.memory.Return(w.buf) }

// advance moves to the next batch. It returns false at the end of the extent and after an error.
func (w *window) advance() (bool, error) {
	previous := w.header
	ahead := batch.HeaderSize
	if previous.Length > 0 {
		w.at += int64(previous.Size())
		if previous.Size() <= smallBatchMax {
			ahead = bound.Of("fetch.window-bytes", windowBytes, batch.HeaderSize, 512)
		}
	}
	if w.at == w.ext.Len {
		return false, nil
	}
	if w.at+batch.HeaderSize > w.ext.Len {
		return false, errInvalid
	}
	b, err := w.bytes(batch.HeaderSize, ahead)
	if err != nil {
		return false, err
	}
	h, err := batch.ParseHeader(b)
	if err != nil || w.at+int64(h.Size()) > w.ext.Len {
		return false, errInvalid
	}
	if previous.Length > 0 && !seglog.Follows(previous.NextOffset(), h.BaseOffset, h.LastOffset()) {
		return false, errInvalid
	}
	w.header = h
	return true, nil
}

// verified returns the current batch after checking its checksum. It is valid until the next call.
func (w *window) verified() ([]byte, error) {
	b, err := w.bytes(w.header.Size(), 0)
	if err != nil {
		return nil, err
	}
	again, err := batch.ParseHeader(b)
	if err != nil || again != w.header || batch.CheckCRC(b) != nil {
		return nil, errInvalid
	}
	return b, nil
}

// bytes returns n bytes at the current position. If it must read them, it reads up to ahead bytes.
func (w *window) bytes(n, ahead int) ([]byte, error) {
	if w.at+int64(n) <= w.bufAt+int64(len(w.buf)) {
		return w.buf[w.at-w.bufAt:][:n], nil
	}
	size := int(min(int64(max(n, ahead)), w.ext.Len-w.at))
	if size > cap(w.buf) {
		w.memory.Return(w.buf)
		w.buf = w.memory.Borrow(size)
	}
	got, err := w.ext.File.ReadAt(w.buf[:size], w.ext.Off+w.at)
	w.buf = w.buf[:got]
	w.bufAt = w.at
	if got < n {
		position := w.ext.Off + w.at + int64(got)
		w.ext.Unread(position, err)
		return nil, fmt.Errorf("%s, position %d: %w", w.ext.File.Name(), position, cmp.Or(err, io.ErrUnexpectedEOF))
	}
	return w.buf[:n], nil
}

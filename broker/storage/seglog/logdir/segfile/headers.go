package segfile

import (
	"cmp"
	"errors"
	"fmt"
	"io"

	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/internal/simhook/bound"
)

// headers reads the headers of a segment's batches, one window of the file at a time. No checksum
// covers a batch's base offset, so headers checks it against the previous batch or against an index
// entry.
type headers struct {
	f     vfs.File
	owner Segment // nil unless the headers belong to a Reader
	size  int64   // bytes of whole batches
	base  int64   // offset of the first batch
	buf   []byte
	at    int64 // position of buf

	// after and next are the position and the offset after the last batch read.
	after, next int64
	// entry is the index entry at which the search started. The batch at its position must end at
	// its offset.
	entry seglog.IndexEntry

	holes     *[]Hole // nil if the segment has no known holes
	skipHoles bool
}

func newHeaders(f vfs.File, base, size int64) headers {
	return headers{f: f, size: size, base: base, next: base}
}

// headerWindowBytes is the read size, a little more than one index interval.
const headerWindowBytes = 8 << 10

// read returns the header of the batch at position.
func (h *headers) read(position int64) (batch.Header, error) {
	if h.holes != nil {
		if head, found, err := h.inHole(position); found {
			return head, err
		}
	}
	if position < h.at || position+batch.HeaderSize > h.at+int64(len(h.buf)) {
		n := min(bound.Of[int64]("log.header-window-bytes", headerWindowBytes, batch.HeaderSize, 512), h.size-position)
		if n < batch.HeaderSize {
			return batch.Header{}, fmt.Errorf("%w: %s: no batch at position %d of %d", ErrCorrupt, h.f.Name(), position, h.size)
		}
		if cap(h.buf) == 0 {
			h.buf = make([]byte, headerWindowBytes)
		}
		h.buf, h.at = h.buf[:n], position
		if _, err := h.f.ReadAt(h.buf, position); err != nil {
			h.buf = h.buf[:0]
			if errors.Is(err, io.EOF) {
				return batch.Header{}, fmt.Errorf("%w: %s is shorter than %d bytes", ErrOutOfRange, h.f.Name(), position+n)
			}
			return batch.Header{}, err
		}
	}
	head, err := batch.ParseHeader(h.buf[position-h.at:])
	if err == nil && position+int64(head.Size()) > h.size {
		err = fmt.Errorf("batch of %d bytes does not end in the segment", head.Size())
	}
	if err == nil {
		err = h.follows(position, &head)
	}
	if err != nil {
		return head, fmt.Errorf("%w: %s, position %d: %w", ErrCorrupt, h.f.Name(), position, err)
	}
	h.after, h.next = position+int64(head.Size()), head.NextOffset()
	return head, nil
}

// follows checks the offsets of the batch at position, if the previous batch or an index entry
// determines them.
func (h *headers) follows(position int64, head *batch.Header) error {
	want, known := h.next, position == h.after
	if position == 0 {
		want, known = h.base, true
	}
	if known && !seglog.Follows(want, head.BaseOffset, head.LastOffset()) {
		return fmt.Errorf("batch at offset %d, expected %d", head.BaseOffset, want)
	}
	if position > 0 && position == h.entry.Position && head.LastOffset() != h.entry.Offset {
		return fmt.Errorf("batch ends at offset %d, but the index has %d", head.LastOffset(), h.entry.Offset)
	}
	return nil
}

// find returns the position and header of the first batch that ends at or above offset. The search
// starts at the position from, which must be the start of a batch. If there is no such batch, the
// position is the segment's size.
func (h *headers) find(from, offset int64) (int64, batch.Header, error) {
	for from < h.size {
		head, err := h.read(from)
		if err != nil {
			return 0, head, err
		}
		if head.LastOffset() >= offset {
			return from, head, nil
		}
		from += int64(head.Size())
	}
	return h.size, batch.Header{}, nil
}

// findFrom is like find but starts at an index entry. If that fails the index may be wrong, so it
// searches again from the start of the file.
func (h *headers) findFrom(entry seglog.IndexEntry, offset int64) (position int64, head batch.Header, err error) {
	h.entry = entry
	position, head, err = h.find(entry.Position, offset)
	h.entry = seglog.IndexEntry{}
	if err != nil && entry.Position > 0 {
		return h.find(0, offset)
	}
	return position, head, err
}

// EndOf returns the offset after the last batch of a segment file, or -1 if the batches are not
// contiguous up to the end of the file.
func EndOf(fsys vfs.FS, file string, base, size int64) (next int64, err error) {
	f, err := fsys.OpenRead(file)
	if err != nil {
		return 0, err
	}
	defer func() { err = cmp.Or(err, f.Close()) }()
	h := newHeaders(f, base, size)
	for at := int64(0); at < h.size; {
		head, err := h.read(at)
		if errors.Is(err, ErrCorrupt) {
			return -1, nil
		}
		if err != nil {
			return 0, err
		}
		at += int64(head.Size())
	}
	return h.next, nil
}

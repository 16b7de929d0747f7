package segfile

import (
	"errors"
	"io"

	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/internal/simhook/bound"
)

const (
	// scrubWindowBytes is the size of one read of a Scrub.
	scrubWindowBytes = 256 << 10
	// scrubPageBytes is the unit in which a Scrub isolates unreadable bytes.
	scrubPageBytes = 4 << 10
	// trustedLengthMax is the largest batch that a Scrub reads on the word of its length field alone.
	// A corrupt length must not make the broker allocate the size of a segment.
	trustedLengthMax = 16 << 20
)

// Scrub reads a whole segment without its indexes and finds its holes.
type Scrub struct {
	File vfs.File
	// Base and End delimit the segment's offsets, and Size is the number of bytes that hold them.
	Base, End, Size int64
	// HasEpoch reports whether a batch has the leader epoch that the log has at its offsets.
	HasEpoch func(*batch.Header) bool
	// Pace, if not nil, is called with the size of each read. It may block, and an error ends the scan.
	Pace func(bytes int) error

	buf []byte
	at  int64 // position of buf
	err error // the first error of File or Pace
}

// Holes returns the holes in ascending order. Bytes that the file is missing or that the disk cannot
// read are corrupt.
func (s *Scrub) Holes() (holes []Hole, err error) {
	s.buf, s.err = s.buf[:0], nil
	for at, next := int64(0), s.Base; at < s.Size && next < s.End && s.err == nil; {
		if h, ok := s.valid(at); ok && seglog.Follows(next, h.BaseOffset, h.LastOffset()) {
			at, next = at+int64(h.Size()), h.NextOffset()
			continue
		}
		position, offset := s.resume(at, next)
		holes = append(holes, Hole{From: next, To: offset, Position: at, Size: position - at})
		at, next = position, offset
	}
	if s.err != nil {
		return nil, s.err
	}
	return holes, nil
}

// resume returns the position and the offset of the first valid batch after the corrupt batch at
// position at, whose first offset is from. It returns the end of the segment if there is none.
func (s *Scrub) resume(at, from int64) (position, offset int64) {
	if bad, ok := s.header(at); ok { // usually the length and the number of offsets are intact
		position, offset = at+int64(bad.Size()), from+int64(bad.LastOffsetDelta)+1
		if h, ok := s.valid(position); ok && h.BaseOffset == offset {
			return position, offset
		}
	}
	// A record's value can contain a batch, and no checksum covers a base offset. The batch after a
	// candidate must therefore confirm the candidate.
	for position = at + batch.HeaderSize; position+batch.HeaderSize <= s.Size && s.err == nil; position++ {
		if b := s.bytes(position, batch.HeaderSize); b == nil || !batch.MayBeHeader(b) {
			continue
		}
		if h, ok := s.header(position); ok && h.BaseOffset > from && s.inSegment(&h) && s.confirmed(position, &h) {
			if _, ok := s.valid(position); ok {
				return position, h.BaseOffset
			}
		}
	}
	return s.Size, s.End
}

// header parses the header at a position. ok is false unless the batch ends within the segment.
func (s *Scrub) header(at int64) (h batch.Header, ok bool) {
	if at+batch.HeaderSize > s.Size {
		return h, false
	}
	h, err := batch.ParseHeader(s.bytes(at, batch.HeaderSize))
	return h, err == nil && at+int64(h.Size()) <= s.Size
}

func (s *Scrub) inSegment(h *batch.Header) bool {
	return h.BaseOffset >= s.Base && h.BaseOffset < s.End && h.LastOffset() < s.End
}

// confirmed reports whether the next header, or the end of the segment, continues the batch at a
// position.
func (s *Scrub) confirmed(at int64, h *batch.Header) bool {
	after := at + int64(h.Size())
	if after == s.Size {
		return h.NextOffset() == s.End
	}
	var b [batch.HeaderSize]byte
	if n, _ := s.File.ReadAt(b[:], after); n < len(b) { // bypasses the window, which the caller still needs
		return false
	}
	next, err := batch.ParseHeader(b[:])
	return err == nil && next.BaseOffset == h.NextOffset()
}

// valid reports whether the batch at a position has a correct checksum and leader epoch.
func (s *Scrub) valid(at int64) (h batch.Header, ok bool) {
	h, ok = s.header(at)
	if !ok || !s.inSegment(&h) || !s.HasEpoch(&h) || h.Size() > trustedLengthMax && !s.confirmed(at, &h) {
		return h, false
	}
	b := s.bytes(at, h.Size())
	return h, b != nil && batch.CheckCRC(b) == nil
}

// bytes returns n bytes from a position, or nil after an error. They are valid until the next call.
func (s *Scrub) bytes(at int64, n int) []byte {
	if s.err == nil && (at < s.at || at+int64(n) > s.at+int64(len(s.buf))) {
		size := int(min(int64(max(n, bound.Of("log.scrub-bytes", scrubWindowBytes, 128, 4096))), s.Size-at))
		if cap(s.buf) < size {
			s.buf = make([]byte, size)
		}
		s.buf, s.at = s.buf[:size], at
		if s.err = ReadSalvaging(s.File, s.buf, at); s.err == nil && s.Pace != nil {
			s.err = s.Pace(size)
		}
	}
	if s.err != nil {
		return nil
	}
	return s.buf[at-s.at:][:n]
}

// ReadSalvaging fills b from a position of f. It substitutes zeros for bytes after the end of the
// file and for unreadable pages. It fails if no page is readable, because the cause is then unlikely
// to be a bad sector.
func ReadSalvaging(f vfs.File, b []byte, at int64) error {
	read := func(b []byte, at int64) error {
		n, err := f.ReadAt(b, at)
		clear(b[n:])
		if n == len(b) || errors.Is(err, io.EOF) {
			return nil
		}
		return err
	}
	failure := read(b, at)
	if failure == nil {
		return nil
	}
	for len(b) > 0 {
		n := min(int64(len(b)), scrubPageBytes-at%scrubPageBytes)
		if read(b[:n], at) == nil {
			failure = nil
		}
		b, at = b[n:], at+n
	}
	return failure
}

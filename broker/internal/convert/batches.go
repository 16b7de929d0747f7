package convert

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"slices"

	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/disk/vfs"
)

// bufferBytes is the size of a read or write of a segment.
const bufferBytes = 64 << 10

// errOldFormat means that a segment has a valid message of a format older than v2.
var errOldFormat = errors.New("message format older than v2")

// invalidError describes the first bytes of a segment that are not a valid batch.
type invalidError struct {
	position int64
	// final is set if no other batch can follow the invalid bytes in the file.
	final bool
	cause error
}

func (e *invalidError) Error() string { return fmt.Sprintf("byte %d: %v", e.position, e.cause) }
func (e *invalidError) Unwrap() error { return e.cause }

// eachBatch calls visit for each batch of a segment file, after it has verified the checksum. It
// returns an *invalidError at the first invalid batch.
func eachBatch(fsys vfs.FS, path string, visit func(position int64, h *batch.Header, b []byte) error) (err error) {
	f, err := fsys.OpenRead(path)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	size, err := f.Size()
	if err != nil {
		return err
	}
	r := bufio.NewReaderSize(io.NewSectionReader(f, 0, size), int(min(size, bufferBytes)))
	var b []byte
	for position := int64(0); position < size; position += int64(len(b)) {
		prefix, err := r.Peek(int(min(batch.LogOverhead, size-position)))
		if err != nil {
			return err
		}
		n := batch.ClaimedSize(prefix)
		if n <= batch.LogOverhead || n > size-position {
			return &invalidError{position, n >= batch.LogOverhead, batch.ErrPartial}
		}
		b = slices.Grow(b[:0], int(n))[:n]
		if _, err := io.ReadFull(r, b); err != nil {
			return err
		}
		h, err := checkBatch(b)
		if err != nil {
			return &invalidError{position, position+n == size, err}
		}
		if err := visit(position, &h, b); err != nil {
			return err
		}
	}
	return nil
}

// checkBatch verifies a batch and returns its header.
func checkBatch(b []byte) (batch.Header, error) {
	// In the formats v0 and v1, the length is followed by a CRC-32 of the rest and by the magic byte.
	const magicAt = batch.LogOverhead + 4
	if len(b) > magicAt && b[magicAt] < 2 && binary.BigEndian.Uint32(b[batch.LogOverhead:]) == crc32.ChecksumIEEE(b[magicAt:]) {
		return batch.Header{}, errOldFormat
	}
	h, err := batch.ParseHeader(b)
	if err != nil {
		return h, err
	}
	return h, batch.CheckCRC(b)
}

package recovery

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"

	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/disk/vfs"
)

// A kill stops a write at a page boundary, and a direct write always ends at one. If a log ends there in the
// middle of a batch, that batch was never complete and never acknowledged, because a sync also makes the
// file's length durable. The replica is intact without it.
//
// Corruption cannot shorten a file, but it can enlarge the length field of a complete batch, which no
// checksum covers. The batch's checksum then matches at its real end.

// The position of a batch's checksum, and of the first byte that it covers.
const (
	checksumAt   = 17
	checksumFrom = 21
)

// unfinishedBatch reports whether the bytes of a file from position to size are the start of a batch with
// the offset next, whose write was interrupted. buf is scratch space for at least a header.
func unfinishedBatch(file vfs.File, position, size, next int64, buf []byte) (bool, error) {
	if size%vfs.PageBytes != 0 {
		return false, nil
	}
	if size-position < batch.HeaderSize {
		return true, nil
	}
	if _, err := file.ReadAt(buf[:batch.HeaderSize], position); err != nil {
		return false, err
	}
	h, err := batch.ParseHeader(buf[:batch.HeaderSize])
	if err != nil || h.BaseOffset > next || h.LastOffset() < next || int64(h.Size()) <= size-position {
		return false, nil
	}
	complete, err := hasChecksum(io.NewSectionReader(file, position+checksumFrom, size-position-checksumFrom), binary.BigEndian.Uint32(buf[checksumAt:]), buf)
	return !complete, err
}

// hasChecksum reports whether some prefix of r has the given CRC-32C.
func hasChecksum(r io.Reader, want uint32, buf []byte) (bool, error) {
	table, crc := crc32.MakeTable(crc32.Castagnoli), ^uint32(0)
	for {
		n, err := r.Read(buf)
		for _, b := range buf[:n] {
			crc = table[byte(crc)^b] ^ crc>>8
			if ^crc == want {
				return true, nil
			}
		}
		if errors.Is(err, io.EOF) {
			return false, nil
		}
		if err != nil {
			return false, err
		}
	}
}

package records

import (
	"encoding/binary"
	"hash/crc32"
)

// Sum recomputes the checksum of an encoded batch.
func Sum(raw []byte) {
	binary.BigEndian.PutUint32(raw[afterCRC-4:], crc32.Checksum(raw[afterCRC:], castagnoli))
}

package batch

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
)

// castagnoli is never modified after initialization.
var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// checksum returns the CRC-32C of a complete batch.
func checksum(b []byte) uint32 { return crc32.Checksum(b[attributesAt:], castagnoli) }

// CheckCRC verifies the checksum of b, which must be one complete batch as returned by Next. The
// error wraps ErrCorrupt and includes both checksums.
func CheckCRC(b []byte) error {
	if len(b) < HeaderSize {
		return fmt.Errorf("%w: %d of %d header bytes", ErrPartial, len(b), HeaderSize)
	}
	stored, computed := binary.BigEndian.Uint32(b[crcAt:]), checksum(b)
	if stored != computed {
		return corrupt("stored crc %08x, computed crc %08x, base offset %d", stored, computed, int64(binary.BigEndian.Uint64(b)))
	}
	return nil
}

// SetBaseOffset sets the base offset of the batch b, which the checksum does not cover. As for all
// setters, b must hold at least a header.
func SetBaseOffset(b []byte, offset int64) { binary.BigEndian.PutUint64(b, uint64(offset)) }

// SetLeaderEpoch sets the leader epoch of the batch b, which the checksum does not cover.
func SetLeaderEpoch(b []byte, epoch int32) {
	binary.BigEndian.PutUint32(b[leaderEpochAt:], uint32(epoch))
}

// SetMaxTimestamp sets the timestamp type and the maximum timestamp (wall ms) of the complete batch
// b. If either changes, it recomputes the checksum and, as Kafka does, clears unknown attribute
// bits.
func SetMaxTimestamp(b []byte, t TimestampType, maxTimestamp int64) {
	be := binary.BigEndian
	attributes := Attributes(be.Uint16(b[attributesAt:]))
	if attributes.TimestampType() == t && int64(be.Uint64(b[maxTimestampAt:])) == maxTimestamp {
		return
	}
	be.PutUint16(b[attributesAt:], uint16(attributes.withTimestampType(t)&attrKnown))
	be.PutUint64(b[maxTimestampAt:], uint64(maxTimestamp))
	be.PutUint32(b[crcAt:], checksum(b))
}

package validation

import (
	"encoding/binary"
	"errors"
	"math/bits"

	"github.com/moldau/moldau/internal/protocol/schemaapi"
)

// This file reads records that batch.Validate has accepted. It repeats no checks, which makes it several
// times as fast as batch.Records.

// The headers that can carry the schema ID.
const (
	keyHeader   = "__key_schema_id"
	valueHeader = "__value_schema_id"
)

// The magic bytes and the lengths of the two kinds of ID.
const (
	magicNumber, numberLen = 0, 5
	magicGUID, guidLen     = 1, 17
)

var (
	errNoID      = errors.New("it does not start with a schema ID: use a Schema Registry serializer")
	errBadHeader = errors.New("its schema ID header is malformed")
)

// varint returns the number at b[at:] and the position after it.
func varint(b []byte, at int) (n, next int) {
	u := uint32(b[at] & 0x7f)
	for shift := uint(7); b[at] >= 0x80; shift += 7 {
		at++
		u |= uint32(b[at]&0x7f) << (shift & 31)
	}
	return int(int32(u>>1) ^ -int32(u&1)), at + 1
}

func skipVarint(b []byte, at int) int {
	for b[at] >= 0x80 {
		at++
	}
	return at + 1
}

// nullable returns the n bytes at b[at:], or nil if n is negative.
func nullable(b []byte, at, n int) []byte {
	if n < 0 {
		return nil
	}
	return b[at : at+n]
}

// idHeaders returns the values of the last schema ID headers. The header count is at b[at:].
func idHeaders(b []byte, at int) (ofKey, ofValue []byte) {
	count, at := varint(b, at)
	for range count {
		nameLen, nameAt := varint(b, at)
		n, valueAt := varint(b, nameAt+nameLen)
		switch string(b[nameAt : nameAt+nameLen]) {
		case keyHeader:
			ofKey = nullable(b, valueAt, n)
		case valueHeader:
			ofValue = nullable(b, valueAt, n)
		}
		at = valueAt + max(n, 0)
	}
	return ofKey, ofValue
}

// splitID returns the schema ID at the start of b, and the bytes after it.
func splitID(b []byte) (id schemaapi.ID, rest []byte, ok bool) {
	switch {
	case len(b) >= numberLen && b[0] == magicNumber:
		return schemaapi.ID{Number: int32(binary.BigEndian.Uint32(b[1:]))}, b[numberLen:], true
	case len(b) >= guidLen && b[0] == magicGUID:
		id.GUID = [16]byte(b[1:guidLen])
		return id, b[guidLen:], id != schemaapi.ID{}
	}
	return id, nil, false
}

// idSet is a small direct-mapped set of numeric IDs. A slot holds an ID plus one.
type idSet [16]uint64

func (s *idSet) add(id uint32) { s[id%16] = uint64(id) + 1 }

// starts reports whether the n bytes at b[at:] start with an ID of the set.
func (s *idSet) starts(b []byte, at, n int) bool {
	if n < numberLen || b[at] != magicNumber {
		return false
	}
	id := binary.BigEndian.Uint32(b[at+1 : at+numberLen])
	return s[id%16] == uint64(id)+1
}

// skipPassed returns the position and the number of the records from b[at:] on that have no schema ID header,
// and whose value starts with an ID of the set. It decodes from registers, and stops at any unusual record.
func (s *idSet) skipPassed(b []byte, at int) (next int, records int32) {
	const continues = 0x8080808080808080
	for ; len(b)-at >= 16; records++ {
		head := (*[16]byte)(b[at:])
		size, n := short(binary.LittleEndian.Uint64(head[:]))
		u := binary.LittleEndian.Uint64(head[n&3+1:]) // after the attributes
		ends := ^u & continues
		deltas := (bits.TrailingZeros64(ends&(ends-1)) + 1) >> 3
		keyLen, k := short(u >> (8 * deltas & 63))
		valueAt := at + n + 1 + deltas + k + max(keyLen, 0)
		if n == 0 || k == 0 || deltas > 6 || valueAt > len(b)-8 {
			break
		}
		u = binary.LittleEndian.Uint64(b[valueAt:])
		valueLen, v := short(u)
		u >>= 8 * v & 63
		id, end := bits.ReverseBytes32(uint32(u>>8)), at+n+size
		if valueLen < numberLen || byte(u) != magicNumber || s[id%16] != uint64(id)+1 || end-valueAt-valueLen > len(keyHeader) {
			break
		}
		at = end
	}
	return at, records
}

// short decodes the varint in the lowest bytes of u. It returns zeros if the varint has more than two bytes.
func short(u uint64) (n, bytes int) {
	switch {
	case u&0x80 == 0:
		return int(u>>1&0x3f) ^ -int(u&1), 1
	case u&0x8000 == 0:
		return int(u>>1&0x3f|u>>2&0x1fc0) ^ -int(u&1), 2
	}
	return 0, 0
}

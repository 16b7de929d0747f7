package catalog

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"strings"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/protocol/backupapi"
)

// ErrCorrupt means that stored bytes fail their checksum or cannot be decoded.
var ErrCorrupt = errors.New("the data is corrupt")

// Object identifies an object that holds extents or pages.
type Object struct {
	// Sequence is the sequence number of the cut for which the object was written.
	Sequence int64
	Random   uint64
}

// NewObject returns an unused name for an object of the cut with the given sequence number.
func NewObject(sequence int64, entropy clock.Entropy) Object {
	var b [8]byte
	entropy.Read(b[:])
	return Object{sequence, binary.BigEndian.Uint64(b[:])}
}

// DataPrefix returns the prefix of the names of a cluster's Objects.
func DataPrefix(cluster string) string { return backupapi.Prefix(cluster) + "data/" }

// Name returns the object's name in the store. Names sort by sequence number.
func (o Object) Name(cluster string) string {
	return fmt.Sprintf("%s%012d-%016x", DataPrefix(cluster), o.Sequence, o.Random)
}

// ParseObject is the inverse of Object.Name.
func ParseObject(cluster, name string) (o Object, ok bool) {
	_, err := fmt.Sscanf(strings.TrimPrefix(name, DataPrefix(cluster)), "%d-%x", &o.Sequence, &o.Random)
	return o, err == nil && o.Name(cluster) == name
}

// Ref is a range of bytes in an object.
type Ref struct {
	Object
	Offset, Length int64
	CRC            uint32
}

// NewRef describes data that is stored at an offset of an object.
func NewRef(o Object, offset int, data []byte) Ref {
	return Ref{o, int64(offset), int64(len(data)), checksum(data)}
}

// Check returns ErrCorrupt unless data is the content of the range.
func (r Ref) Check(data []byte) error {
	if int64(len(data)) != r.Length || checksum(data) != r.CRC {
		return fmt.Errorf("%w: wrong checksum of the %d bytes at position %d", ErrCorrupt, r.Length, r.Offset)
	}
	return nil
}

func checksum(data []byte) uint32 { return crc32.Checksum(data, crc32.MakeTable(crc32.Castagnoli)) }

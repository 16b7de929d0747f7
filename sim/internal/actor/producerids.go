package actor

import (
	"bytes"
	"encoding/binary"

	"github.com/moldau/moldau/linearizability/history"
)

// producerIDsRecord is the prefix of a ProducerIdsRecord: frame version, type and version. The
// broker ID, the broker epoch and the next free producer ID follow.
var producerIDsRecord = [...]byte{1, 15, 0}

const idsLeftAt = len(producerIDsRecord) + 4 + 8

// idsLeft returns the next free producer ID in a ProducerIdsRecord, or Unknown for any other
// record.
func idsLeft(value []byte) int64 {
	if !bytes.HasPrefix(value, producerIDsRecord[:]) || len(value) < idsLeftAt+8 {
		return history.Unknown
	}
	return int64(binary.BigEndian.Uint64(value[idsLeftAt:]))
}

package load

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/client/kafkaclient/compression"
)

// batchesCount is the number of distinct batches that the Replay driver sends in turn.
const batchesCount = 32

// Positions in a batch header.
const (
	crcAt           = 17
	attributesAt    = 21
	baseTimestampAt = 27
	maxTimestampAt  = 35
	producerAt      = 43
	epochAt         = 51
	sequenceAt      = 53
)

// codec returns the scenario's codec at franz-go's default level.
func (s Scenario) codec() kgo.CompressionCodec {
	if codec, ok := compression.Codec(s.Codec); ok {
		return codec
	}
	return kgo.NoCompression()
}

// Batches returns full batches of the scenario, encoded and compressed by franz-go. They are valid
// batches without a producer and with the timestamp 0.
func (s Scenario) Batches() ([][]byte, error) {
	compressor, err := kgo.DefaultCompressor(s.codec())
	if err != nil {
		return nil, fmt.Errorf("scenario %s: %w", s.Name, err)
	}
	payload, n := s.payload(), s.recordsPerBatch()
	out := make([][]byte, batchesCount)
	for i := range out {
		b := kmsg.RecordBatch{PartitionLeaderEpoch: -1, Magic: 2, LastOffsetDelta: int32(n - 1), NumRecords: int32(n)}
		var scratch []byte
		for j := range n {
			r := kmsg.Record{OffsetDelta: int32(j), Value: payload[(i*n+j)%len(payload)]}
			scratch = r.AppendTo(scratch[:0])
			r.Length = int32(len(scratch) - 1) // without the one byte of the length 0
			b.Records = r.AppendTo(b.Records)
		}
		if s.Codec != "" {
			var codec kgo.CompressionCodecType
			b.Records, codec = compressor.Compress(new(bytes.Buffer), b.Records)
			b.Attributes = int16(codec)
		}
		b.Length = int32(batchHeadBytes - 12 + len(b.Records))
		out[i] = b.AppendTo(nil)
		stamp(out[i], identity{id: -1, epoch: -1}, -1, 0)
	}
	return out, nil
}

// identity is the ID and the epoch of an idempotent producer.
type identity struct {
	id    int64
	epoch int16
}

// stamp sets the producer, the sequence number and the time of a batch, and updates its checksum.
func stamp(b []byte, producer identity, sequence int32, nowMs int64) {
	be := binary.BigEndian
	be.PutUint64(b[baseTimestampAt:], uint64(nowMs))
	be.PutUint64(b[maxTimestampAt:], uint64(nowMs))
	be.PutUint64(b[producerAt:], uint64(producer.id))
	be.PutUint16(b[epochAt:], uint16(producer.epoch))
	be.PutUint32(b[sequenceAt:], uint32(sequence))
	be.PutUint32(b[crcAt:], crc32.Checksum(b[attributesAt:], crc32.MakeTable(crc32.Castagnoli)))
}

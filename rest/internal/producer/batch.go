package producer

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Positions in a record batch.
const (
	lengthEnd   = 12
	crcEnd      = 21
	headerBytes = 61
)

// size returns an upper limit of the encoded size.
func (r *Record) size() int {
	const recordOverhead, headerOverhead = 32, 10
	size := recordOverhead + len(r.Key) + len(r.Value)
	for _, h := range r.Headers {
		size += headerOverhead + len(h.Key) + len(h.Value)
	}
	return size
}

// encode returns a record batch.
func encode(records []*Record, producerID int64, at sequence, compressor kgo.Compressor) []byte {
	header := kmsg.RecordBatch{
		PartitionLeaderEpoch: -1, Magic: 2, NumRecords: int32(len(records)), LastOffsetDelta: int32(len(records) - 1),
		FirstTimestamp: records[0].Timestamp, ProducerID: producerID, ProducerEpoch: at.epoch, FirstSequence: at.next,
	}
	size := headerBytes
	for _, r := range records {
		size += r.size()
		header.MaxTimestamp = max(header.MaxTimestamp, r.Timestamp)
	}
	out := make([]byte, headerBytes, size)
	var scratch []byte
	for i, r := range records {
		record := kmsg.Record{TimestampDelta64: r.Timestamp - header.FirstTimestamp, OffsetDelta: int32(i), Key: r.Key, Value: r.Value, Headers: r.Headers}
		scratch = record.AppendTo(scratch[:0])
		out = kbin.AppendVarintBytes(out, scratch[1:]) // replaces the length, which was encoded as one zero byte
	}
	if compressor != nil {
		compressed, codec := compressor.Compress(new(bytes.Buffer), out[headerBytes:])
		if codec > 0 && len(compressed) < len(out)-headerBytes {
			out, header.Attributes = append(out[:headerBytes], compressed...), int16(codec)
		}
	}
	header.Length = int32(len(out) - lengthEnd)
	header.AppendTo(out[:0])
	binary.BigEndian.PutUint32(out[crcEnd-4:], crc32.Checksum(out[crcEnd:], crc32.MakeTable(crc32.Castagnoli)))
	return out
}

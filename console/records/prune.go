package records

import (
	"encoding/binary"
	"hash/crc32"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// The layout of a record batch.
const (
	lengthEnd    = 12 // the length counts the bytes after it
	magicAt      = 16
	crcEnd       = 21 // the checksum covers the bytes after it
	codecMask    = 0x07
	logAppendBit = 0x08
	controlBit   = 0x20
)

// pruner removes the batches without a matching record from a Fetch response. Most batches of a search
// have no match, and the pruner examines them without allocating memory for each record.
type pruner struct {
	filter       Filter
	decompressor kgo.Decompressor
	room         *room
	record       Record // load changes only the fields that differ between records
	decoded      [2]Decoded
	raw          kmsg.Record
	headers      []kgo.RecordHeader
}

// prune removes batches from data in place. It returns the remaining batches, and the offset after the
// last batch that it removed, or 0. It keeps control batches, which end aborted transactions. It also
// keeps everything from the first batch that it cannot read, so that the client's parser reports it.
func (p *pruner) prune(data []byte) (kept []byte, next int64) {
	kept, table := data[:0], crc32.MakeTable(crc32.Castagnoli)
	for len(data) > crcEnd && data[magicAt] == 2 {
		size := lengthEnd + int64(binary.BigEndian.Uint32(data[lengthEnd-4:]))
		var batch kmsg.RecordBatch
		if size > int64(len(data)) || batch.ReadFrom(data[:size]) != nil || uint32(batch.CRC) != crc32.Checksum(data[crcEnd:size], table) {
			break
		}
		if batch.Attributes&controlBit != 0 || p.mayMatch(&batch) {
			kept = append(kept, data[:size]...)
		} else {
			next = batch.FirstOffset + int64(batch.LastOffsetDelta) + 1
		}
		data = data[size:]
	}
	return append(kept, data...), next
}

// mayMatch reports whether a batch has a matching record, is malformed, or does not fit into memory.
func (p *pruner) mayMatch(batch *kmsg.RecordBatch) bool {
	data := batch.Records
	if codec := kgo.CompressionCodecType(batch.Attributes & codecMask); codec != kgo.CodecNone {
		var err error
		if data, err = p.decompressor.Decompress(data, codec); err != nil || p.room.cover(len(data)) != nil {
			return true
		}
	}
	for range batch.NumRecords {
		length, n := binary.Varint(data)
		if n <= 0 || length < 0 || length > int64(len(data)-n) || p.raw.UnsafeReadFrom(data[:n+int(length)]) != nil || p.filter(p.load(batch)) {
			return true
		}
		data = data[n+int(length):]
	}
	return batch.NumRecords < 0
}

// load returns p.raw as a Record that is valid until the next call.
func (p *pruner) load(batch *kmsg.RecordBatch) *Record {
	p.headers = p.headers[:0]
	for _, h := range p.raw.Headers {
		p.headers = append(p.headers, kgo.RecordHeader{Key: h.Key, Value: h.Value})
	}
	r := &p.record
	r.key, r.value = nil, nil
	r.Key, r.Value, r.Headers, r.spare = p.raw.Key, p.raw.Value, p.headers, &p.decoded
	r.Offset, r.Timestamp = batch.FirstOffset+int64(p.raw.OffsetDelta), batch.FirstTimestamp+p.raw.TimestampDelta64
	if batch.Attributes&logAppendBit != 0 {
		r.Timestamp = batch.MaxTimestamp
	}
	return r
}

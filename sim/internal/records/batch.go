package records

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Byte offsets in a batch, and attribute bits.
const (
	afterLength = 12 // the length counts from here
	afterCRC    = 21 // the checksum covers from here
	headerBytes = 61
	magic       = 2

	codecBits     = 0x07
	appendTimeBit = 0x08
	txnBit        = 0x10
	controlBit    = 0x20
	horizonBit    = 0x40

	commitMark = 1 // the type in the key of a commit marker, after the version
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// ErrPartial indicates that the data ends within a batch, as a fetch response may.
var ErrPartial = errors.New("incomplete batch")

// Batch is a record batch.
type Batch struct {
	BaseOffset    int64
	LeaderEpoch   int32
	Codec         Codec
	ProducerID    int64 // -1 without idempotence, as are the epoch and the sequence
	ProducerEpoch int16
	BaseSequence  int32
	Transactional bool
	Records       []Record

	// These fields are set when a batch is read. A Writer ignores them.
	CRC     uint32
	Control bool // the batch holds control records
	header  kmsg.RecordBatch
	covered []byte // the bytes that the checksum covers
}

// Record is one record. Its offset is the batch's base offset plus Delta.
type Record struct {
	Delta       int32
	TimestampMs int64
	Key, Value  []byte
	Headers     []kmsg.Header
}

// LastOffset returns the offset of the last record.
func (b *Batch) LastOffset() int64 { return b.BaseOffset + int64(b.header.LastOffsetDelta) }

// Empty reports whether the batch has no records.
func (b *Batch) Empty() bool { return b.header.NumRecords == 0 }

// MaxTimestamp returns the largest timestamp according to the header.
func (b *Batch) MaxTimestamp() int64 { return b.header.MaxTimestamp }

// AppendTime reports whether the timestamp type is LogAppendTime.
func (b *Batch) AppendTime() bool { return b.header.Attributes&appendTimeBit != 0 }

// DeleteHorizon returns the wall time (ms) from which the cleaner may remove the batch's tombstones or
// its marker. It returns -1 if the cleaner has not set that time.
func (b *Batch) DeleteHorizon() int64 {
	if b.header.Attributes&horizonBit == 0 {
		return -1
	}
	return b.header.FirstTimestamp
}

// Sequence returns the sequence number n after base. It wraps from the maximum int32 to 0.
func Sequence(base, n int32) int32 {
	return int32((int64(base) + int64(n)) & math.MaxInt32)
}

// Writer encodes batches. The zero value is ready to use.
type Writer struct {
	compressor
	plain, one []byte
}

// Write encodes a batch. It numbers the records 0, 1, ... and ignores their Delta fields.
func (w *Writer) Write(b *Batch) ([]byte, error) {
	if len(b.Records) == 0 {
		return nil, errors.New("a batch without records")
	}
	h := kmsg.RecordBatch{
		FirstOffset: b.BaseOffset, PartitionLeaderEpoch: b.LeaderEpoch, Magic: magic, Attributes: int16(b.Codec),
		LastOffsetDelta: int32(len(b.Records) - 1), FirstTimestamp: b.Records[0].TimestampMs, MaxTimestamp: b.Records[0].TimestampMs,
		ProducerID: b.ProducerID, ProducerEpoch: b.ProducerEpoch, FirstSequence: b.BaseSequence, NumRecords: int32(len(b.Records)),
	}
	w.plain = w.plain[:0]
	for i := range b.Records {
		r := &b.Records[i]
		h.MaxTimestamp = max(h.MaxTimestamp, r.TimestampMs)
		one := kmsg.Record{TimestampDelta64: r.TimestampMs - h.FirstTimestamp, OffsetDelta: int32(i), Key: r.Key, Value: r.Value, Headers: r.Headers}
		w.one = one.AppendTo(w.one[:0])[1:] // without its length, which is still a single zero byte
		w.plain = binary.AppendVarint(w.plain, int64(len(w.one)))
		w.plain = append(w.plain, w.one...)
	}
	var err error
	if h.Records, err = w.compress(b.Codec, w.plain); err != nil {
		return nil, fmt.Errorf("compress with %s: %w", b.Codec, err)
	}
	if b.Transactional {
		h.Attributes |= txnBit
	}
	h.Length = int32(headerBytes - afterLength + len(h.Records))
	raw := h.AppendTo(make([]byte, 0, headerBytes+len(h.Records)))
	binary.BigEndian.PutUint32(raw[afterCRC-4:], crc32.Checksum(raw[afterCRC:], castagnoli))
	return raw, nil
}

// Next returns the first batch in raw and the remaining bytes. It does not verify the checksum or
// decode the records.
func Next(raw []byte) (b *Batch, rest []byte, err error) {
	if len(raw) < afterLength {
		return nil, nil, ErrPartial
	}
	n := int64(int32(binary.BigEndian.Uint32(raw[afterLength-4:])))
	switch {
	case n < headerBytes-afterLength:
		return nil, nil, fmt.Errorf("invalid batch length %d", n)
	case n > int64(len(raw)-afterLength):
		return nil, nil, ErrPartial
	}
	raw, rest = raw[:afterLength+n], raw[afterLength+n:]
	b = &Batch{covered: raw[afterCRC:]}
	h := &b.header
	if err := h.ReadFrom(raw); err != nil {
		return nil, nil, err
	}
	b.BaseOffset, b.LeaderEpoch, b.CRC = h.FirstOffset, h.PartitionLeaderEpoch, uint32(h.CRC)
	b.Codec, b.Control = Codec(h.Attributes&codecBits), h.Attributes&controlBit != 0
	b.Transactional = h.Attributes&txnBit != 0
	b.ProducerID, b.ProducerEpoch, b.BaseSequence = h.ProducerID, h.ProducerEpoch, h.FirstSequence
	if h.Magic != magic {
		return nil, nil, fmt.Errorf("unsupported batch magic %d", h.Magic)
	}
	return b, rest, nil
}

// Check verifies the checksum of a batch that Next returned.
func (b *Batch) Check() error {
	if sum := crc32.Checksum(b.covered, castagnoli); sum != b.CRC {
		return fmt.Errorf("the batch at offset %d has the checksum %08x and claims %08x", b.BaseOffset, sum, b.CRC)
	}
	return nil
}

// Commits reports whether a decoded control batch is a commit marker.
func (b *Batch) Commits() bool {
	return len(b.Records) == 1 && len(b.Records[0].Key) >= 4 && binary.BigEndian.Uint16(b.Records[0].Key[2:]) == commitMark
}

// Reader decodes the records of batches. The zero value is ready to use.
type Reader struct{ decompressor }

// Read decodes the records of a batch that Next returned and Check accepted.
func (r *Reader) Read(b *Batch) error {
	body, err := r.decompress(b.Codec, b.header.Records)
	if err != nil {
		return fmt.Errorf("the batch at offset %d, compressed with %s: %w", b.BaseOffset, b.Codec, err)
	}
	h := &b.header
	newest := int64(math.MinInt64)
	b.Records = b.Records[:0]
	for len(body) > 0 {
		n, size := binary.Varint(body)
		if size <= 0 || n < 0 || n > int64(len(body)-size) {
			return fmt.Errorf("the batch at offset %d: its record %d is cut off", b.BaseOffset, len(b.Records))
		}
		var one kmsg.Record
		if err := one.ReadFrom(body[:size+int(n)]); err != nil {
			return fmt.Errorf("the batch at offset %d: its record %d: %w", b.BaseOffset, len(b.Records), err)
		}
		body = body[size+int(n):]
		at := h.FirstTimestamp + one.TimestampDelta64
		if h.Attributes&appendTimeBit != 0 {
			at = h.MaxTimestamp // applies to all records
		}
		newest = max(newest, at)
		b.Records = append(b.Records, Record{Delta: one.OffsetDelta, TimestampMs: at, Key: one.Key, Value: one.Value, Headers: one.Headers})
	}
	return b.checkHeader(newest)
}

// checkHeader returns an error if the header contradicts the records. newest is the highest
// timestamp of the records.
func (b *Batch) checkHeader(newest int64) error {
	h := &b.header
	last := int32(-1)
	for i := range b.Records {
		if b.Records[i].Delta <= last {
			return fmt.Errorf("the batch at offset %d: record %d is at %d, the one before at %d", b.BaseOffset, i, b.Records[i].Delta, last)
		}
		last = b.Records[i].Delta
	}
	switch {
	case int(h.NumRecords) != len(b.Records):
		return fmt.Errorf("the batch at offset %d claims %d records and has %d", b.BaseOffset, h.NumRecords, len(b.Records))
	case h.LastOffsetDelta < last:
		return fmt.Errorf("the batch at offset %d ends at %d before its last record, %d", b.BaseOffset, h.LastOffsetDelta, last)
	case len(b.Records) > 0 && h.MaxTimestamp != newest:
		return fmt.Errorf("the batch at offset %d claims %d for its greatest timestamp, which is %d", b.BaseOffset, h.MaxTimestamp, newest)
	}
	return nil
}

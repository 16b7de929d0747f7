package fetchlimit

import (
	"bytes"
	"encoding/binary"
	"iter"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kgo"
)

// The memory for the parts of a batch and for their reader's own form of them, excluding their bytes.
const (
	recordBytes = 320
	headerBytes = 128
)

// Size describes the records of batches before they are decoded.
type Size struct {
	Bytes            int // uncompressed
	records, headers int
}

// Memory returns the memory for the decoded records.
func (s Size) Memory() int { return s.Bytes + s.records*recordBytes + s.headers*headerBytes }

// Memory returns the memory for one decoded record.
func Memory(r *kgo.Record) int {
	size := Size{Bytes: len(r.Key) + len(r.Value), records: 1, headers: len(r.Headers)}
	for _, h := range r.Headers {
		size.Bytes += len(h.Key) + len(h.Value)
	}
	return size.Memory()
}

func (s Size) plus(more Size) Size {
	return Size{s.Bytes + more.Bytes, s.records + more.records, s.headers + more.headers}
}

// smallRecordBytes is the size below which it is faster to scan the bytes of records than to skip them.
const smallRecordBytes = 1 << 10

// sizeOf measures the uncompressed records of one batch. Like the client, it stops at a malformed record.
func sizeOf(records []byte) Size {
	size := Size{Bytes: len(records)}
	if len(records) > 0 && records[0] == 0 { // no record is empty, so this is the offset of a message of v0 or v1
		for range batchesOf(records) {
			size.records++
		}
		return size
	}
	first, _ := varintAt(records, 0)
	if first < smallRecordBytes {
		// This scan loads the batch into the processor's cache. Otherwise the loop would wait for memory at each
		// record. A benchmark that repeats one batch cannot show that.
		_ = bytes.Count(records, []byte{0})
	}
	for {
		length, start := varintAt(records, 0)
		if length <= 0 || length > len(records)-start {
			return size
		}
		size.records++
		size.headers += headersOf(records[start : start+length])
		records = records[start+length:]
	}
}

// headersOf returns the number of headers for which the client allocates memory when it decodes a record.
func headersOf(record []byte) int {
	_, at := varintAt(record, 1)                     // the timestamp, after the attributes
	_, at = varintAt(record, at)                     // the offset
	length, at := varintAt(record, at)               // of the key
	length, at = varintAt(record, at+max(0, length)) // of the value
	count, at := varintAt(record, at+max(0, length))
	if count > len(record)-at {
		return 0 // the client rejects the record
	}
	return max(0, count)
}

// varintAt returns the varint at an index, and the index after it. It returns 0 if the data ends before the varint.
// Unlike the readers of package kbin, it is small enough to be inlined.
func varintAt(data []byte, at int) (n, next int) {
	var zigzag uint32
	for shift := uint(0); at < len(data); shift += 7 {
		b := data[at]
		at++
		zigzag |= uint32(b&0x7f) << shift
		if b < 0x80 {
			return int(zigzag>>1) ^ -int(zigzag&1), at
		}
	}
	return 0, at
}

// The layout of a record batch. Messages of v0 and v1 have the same length and magic.
const (
	lengthAt, lengthEnd = 8, 12
	magicAt             = 16
	flagsAt             = 22 // the low byte of the attributes
	lastOffsetDeltaAt   = 23
	producerAt          = 43
	countAt             = 57
	recordsAt           = 61
	codecMask           = 0x07
)

// batch is a record batch, or a message of v0 or v1.
type batch []byte

// batchesOf returns the complete batches at the start of data.
func batchesOf(data []byte) iter.Seq[batch] {
	return func(yield func(batch) bool) {
		for rest := data; len(rest) > magicAt; {
			length := lengthEnd + int64(binary.BigEndian.Uint32(rest[lengthAt:]))
			if length <= magicAt || length > int64(len(rest)) || !yield(rest[:length]) {
				return
			}
			rest = rest[length:]
		}
	}
}

func (b batch) isLegacy() bool { return b[magicAt] < 2 || len(b) < recordsAt }

// payload returns the records of a batch, or the value of a message.
func (b batch) payload() ([]byte, kgo.CompressionCodecType) {
	if !b.isLegacy() {
		return b[recordsAt:], kgo.CompressionCodecType(b[flagsAt] & codecMask)
	}
	r := kbin.Reader{Src: b[magicAt:]}
	magic, flags := r.Int8(), r.Int8()
	if magic > 0 {
		r.Int64() // the timestamp
	}
	r.NullableBytes() // the key
	return r.NullableBytes(), kgo.CompressionCodecType(flags & codecMask)
}

func (b batch) lastOffset() int64 {
	offset := int64(binary.BigEndian.Uint64(b))
	if b.isLegacy() {
		return offset
	}
	return offset + int64(binary.BigEndian.Uint32(b[lastOffsetDeltaAt:]))
}

// plainSize measures an uncompressed batch. It returns nothing for a compressed one.
func (b batch) plainSize() Size {
	records, codec := b.payload()
	switch {
	case codec != kgo.CodecNone:
		return Size{}
	case b.isLegacy():
		return Size{Bytes: len(b), records: 1}
	}
	return sizeOf(records)
}

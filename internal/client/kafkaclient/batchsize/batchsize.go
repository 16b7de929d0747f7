// Package batchsize computes the size that a broker compares with max.message.bytes.
package batchsize

import (
	"bytes"
	"encoding/binary"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// headerBytes is the size of a batch header, which counts toward the size of the batch.
const headerBytes = 61

// Plain returns the uncompressed size of a batch that contains only r.
//
//	batch:  61 bytes | record
//	record: length | attributes | timestamp 0 | offset 0 | key | value | headers
func Plain(r *kgo.Record) int {
	const fixed = 3
	var scratch [binary.MaxVarintLen64]byte
	varint := func(n int) int { return binary.PutVarint(scratch[:], int64(n)) }
	field := func(b []byte) int {
		if b == nil {
			return varint(-1)
		}
		return varint(len(b)) + len(b)
	}
	n := fixed + field(r.Key) + field(r.Value) + varint(len(r.Headers))
	for _, h := range r.Headers {
		n += varint(len(h.Key)) + len(h.Key) + field(h.Value)
	}
	return headerBytes + varint(n) + n
}

// Compressed returns the size on the wire of a batch that contains only r. The batch is
// compressed unless that makes it larger or the compressor is nil.
func Compressed(r *kgo.Record, compressor kgo.Compressor) int {
	size := Plain(r)
	if compressor == nil {
		return size
	}
	record := kmsg.Record{Key: r.Key, Value: r.Value}
	for _, h := range r.Headers {
		record.Headers = append(record.Headers, kmsg.Header{Key: h.Key, Value: h.Value})
	}
	record.Length = int32(len(record.AppendTo(nil)) - 1) // excludes the length field, which is 0 and takes one byte here
	compressed, _ := compressor.Compress(new(bytes.Buffer), record.AppendTo(nil))
	if compressed == nil {
		return size
	}
	return min(size, headerBytes+len(compressed))
}

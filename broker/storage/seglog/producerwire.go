package seglog

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
)

// This big-endian format holds the complete producer state for a log that restarts at a new offset.
// It is used between brokers and on disk. Kafka's snapshot holds less: see ProducerEntry.
//
//	| version u16 = 1 | count u32 | count × producer | crc u32 |
//	producer: as in a producer snapshot; count u8 × batch before the last
//	batch: last sequence i32, offset delta i32, last offset i64, timestamp i64
//
// In moldau.marks the batch count may have the flag 0x80. The batches are then followed by a
// marker's offset (i64) and by the producer's state before that marker.
const (
	producersVersion = 1
	reopensFlag      = 0x80
	producersHeadLen = 2 + 4
	producersTailLen = 4
	// ProducerLen is the minimum encoded length of one producer.
	ProducerLen = snapshotEntryLen + 1
	earlierLen  = 4 + 4 + 8 + 8
)

// AppendTo appends the complete encoding of a producer.
func (e *ProducerEntry) AppendTo(b []byte) []byte {
	n := byte(len(e.Earlier))
	if e.Reopens != nil {
		n |= reopensFlag
	}
	b = append(appendProducer(b, e), n)
	for _, x := range e.Earlier {
		b = binary.BigEndian.AppendUint32(b, uint32(x.LastSequence))
		b = binary.BigEndian.AppendUint32(b, uint32(x.OffsetDelta))
		b = binary.BigEndian.AppendUint64(b, uint64(x.LastOffset))
		b = binary.BigEndian.AppendUint64(b, uint64(x.Timestamp))
	}
	if e.Reopens != nil {
		b = e.Reopens.AppendTo(binary.BigEndian.AppendUint64(b, uint64(e.Marker)))
	}
	return b
}

// TakeProducer decodes the output of AppendTo and returns the remaining bytes. ok is false if b is
// too short.
func TakeProducer(b []byte) (e ProducerEntry, rest []byte, ok bool) {
	e, rest, reopens, ok := takeProducer(b)
	if !ok || !reopens {
		return e, rest, ok
	}
	if len(rest) < 8 {
		return e, b, false
	}
	e.Marker = int64(binary.BigEndian.Uint64(rest))
	before, rest, again, ok := takeProducer(rest[8:])
	e.Reopens = &before
	return e, rest, ok && !again
}

// takeProducer decodes a producer up to its Reopens part, and reports whether that part follows.
func takeProducer(b []byte) (e ProducerEntry, rest []byte, reopens, ok bool) {
	if len(b) < ProducerLen {
		return e, b, false, false
	}
	e = producerAt(b)
	reopens = b[snapshotEntryLen]&reopensFlag != 0
	n, rest := int(b[snapshotEntryLen]&^reopensFlag), b[ProducerLen:]
	if n > ProducerEarlierMax || n*earlierLen > len(rest) {
		return e, b, false, false
	}
	for range n {
		e.Earlier = append(e.Earlier, ProducerBatch{
			LastSequence: int32(binary.BigEndian.Uint32(rest)), OffsetDelta: int32(binary.BigEndian.Uint32(rest[4:])),
			LastOffset: int64(binary.BigEndian.Uint64(rest[8:])), Timestamp: int64(binary.BigEndian.Uint64(rest[16:])),
		})
		rest = rest[earlierLen:]
	}
	return e, rest, reopens, true
}

// EncodeProducers encodes the complete state of producers.
func EncodeProducers(entries []ProducerEntry) []byte {
	b := make([]byte, 0, producersHeadLen+len(entries)*(ProducerLen+earlierLen)+producersTailLen)
	b = binary.BigEndian.AppendUint16(b, producersVersion)
	b = binary.BigEndian.AppendUint32(b, uint32(len(entries)))
	for _, e := range entries {
		e.Reopens = nil // committed markers are never truncated
		b = e.AppendTo(b)
	}
	return binary.BigEndian.AppendUint32(b, crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli)))
}

// DecodeProducers decodes the output of EncodeProducers. It returns an error for any other input.
func DecodeProducers(b []byte) ([]ProducerEntry, error) {
	if len(b) < producersHeadLen+producersTailLen {
		return nil, fmt.Errorf("producer state of %d bytes is shorter than its header", len(b))
	}
	body := b[:len(b)-producersTailLen]
	want, got := binary.BigEndian.Uint32(b[len(body):]), crc32.Checksum(body, crc32.MakeTable(crc32.Castagnoli))
	if want != got {
		return nil, fmt.Errorf("producer state: stored checksum %08x, computed %08x", want, got)
	}
	if v := binary.BigEndian.Uint16(b); v != producersVersion {
		return nil, fmt.Errorf("producer state has unsupported version %d, expected %d", v, producersVersion)
	}
	count, rest := int64(binary.BigEndian.Uint32(b[2:])), body[producersHeadLen:]
	if count*ProducerLen > int64(len(rest)) {
		return nil, fmt.Errorf("%d producers in %d bytes", count, len(rest))
	}
	entries := make([]ProducerEntry, 0, count)
	seen := make(map[int64]struct{}, count)
	for range count {
		e, after, ok := TakeProducer(rest)
		if _, dup := seen[e.ProducerID]; !ok || dup || e.ProducerID < 0 {
			return nil, fmt.Errorf("producer %d of %d is truncated, or its id %d is negative or a duplicate", len(entries), count, e.ProducerID)
		}
		seen[e.ProducerID] = struct{}{}
		entries, rest = append(entries, e), after
	}
	if len(rest) > 0 {
		return nil, errors.New("bytes follow the last producer")
	}
	return entries, nil
}

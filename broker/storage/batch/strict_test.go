package batch

import (
	"bytes"
	"encoding/binary"
	"slices"
	"testing"
)

// lz4FrameOf returns a frame of one compressed block, followed by trailer.
func lz4FrameOf(flags byte, block []byte, trailer ...byte) []byte {
	descriptor := []byte{lz4Version | lz4FlagIndependent | flags, lz4BlockSize64K << 4}
	return slices.Concat(binary.LittleEndian.AppendUint32(nil, lz4Magic), descriptor, []byte{byte(xxh32(descriptor) >> 8)},
		binary.LittleEndian.AppendUint32(nil, uint32(len(block))), block, make([]byte, 4), trailer)
}

// lz4Stored returns a frame that holds data in two stored blocks, with gap between them and tail after
// them.
func lz4Stored(data, gap, tail []byte) []byte {
	const headerLen = 7
	block := func(b []byte) []byte {
		return append(binary.LittleEndian.AppendUint32(nil, lz4NotCompressed|uint32(len(b))), b...)
	}
	return slices.Concat(lz4FrameOf(0, nil)[:headerLen], block(data[:3]), gap, block(data[3:]), tail, make([]byte, 4))
}

// Validate agrees with Kafka where Kafka's decoders and Go's libraries differ. A batch that is only
// rejected for that reason stays readable in a log.
func TestValidateDecodesAsKafka(t *testing.T) {
	// The record has no key, and a value of 12 zeros. It ends with the header count 0.
	head := []byte{36, 0, 0, 0, 1, 24, 0}
	record := append(bytes.Clone(head), make([]byte, 12)...)
	lz4Valid := slices.Concat([]byte{0x73}, head, []byte{1, 0, 0x50, 0, 0, 0, 0, 0})
	snappyStart := slices.Concat([]byte{19, 6 << 2}, head, []byte{2<<2 | 1, 1})
	emptyStored, emptyCompressed := []byte{0, 0, 0, 0x80}, []byte{1, 0, 0, 0, 0}
	littleEndian := appendXerial(nil, record)
	copy(littleEndian[len(xerialMagic):], []byte{1, 0, 0, 0, 1, 0, 0, 0})
	for name, c := range map[string]struct {
		codec              Codec
		data               []byte
		accepted, readable bool
	}{
		"lz4":                          {CodecLZ4, lz4FrameOf(0, lz4Valid), true, true},
		"lz4-wrong-content-checksum":   {CodecLZ4, lz4FrameOf(lz4FlagContentSum, lz4Valid, 1, 2, 3, 4), true, true},
		"lz4-short-content-checksum":   {CodecLZ4, lz4FrameOf(lz4FlagContentSum, lz4Valid, 1, 2, 3), false, false},
		"lz4-ends-with-a-match":        {CodecLZ4, lz4FrameOf(0, slices.Concat([]byte{0x78}, head, []byte{1, 0})), false, true},
		"lz4-four-last-literals":       {CodecLZ4, lz4FrameOf(0, slices.Concat([]byte{0x74}, head, []byte{1, 0, 0x40, 0, 0, 0, 0})), false, true},
		"lz4-empty-last-block":         {CodecLZ4, lz4Stored(record, nil, emptyStored), true, true},
		"lz4-empty-stored-block":       {CodecLZ4, lz4Stored(record, emptyStored, nil), false, true},
		"lz4-empty-compressed-block":   {CodecLZ4, lz4Stored(record, emptyCompressed, nil), false, true},
		"snappy-little-endian-version": {CodecSnappy, littleEndian, true, true},
		"snappy":                       {CodecSnappy, append(bytes.Clone(snappyStart), 2<<2|1, 1), true, true},
		"snappy-s2-repeat":             {CodecSnappy, append(bytes.Clone(snappyStart), 2<<2|1, 0), false, true},
	} {
		raw, codecs := withRecords(t, c.codec, c.data, nil), NewCodecs(Limits{})
		if _, err := Validate(codecs, raw, kafkaPolicy(), verdictNow); (err == nil) != c.accepted {
			t.Errorf("%s: Validate returns %v", name, err)
		}
		if body, err := codecs.Body(readHeader(raw), raw); bytes.Equal(body, record) != c.readable {
			t.Errorf("%s: Body returns %x, %v", name, body, err)
		}
	}
}

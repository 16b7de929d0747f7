package batches

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/base/budget"
	"github.com/moldau/moldau/internal/client/kafkaclient/fetchlimit"
)

const (
	// builtBytesMax limits the uncompressed size of a rebuilt batch, unless it has only one record.
	builtBytesMax = 512 << 10
	// smallBytes is the size below which a batch is merged with its neighbors.
	smallBytes = 4 << 10
)

// Converter converts fetch responses. One goroutine owns it.
type Converter struct {
	decompressor *fetchlimit.Decompressor
	compressors  [codecMask + 1]kgo.Compressor // by codec; created when first used
	plainCodec   uint16                        // the codec for uncompressed batches
}

// NewConverter returns a Converter that compresses uncompressed batches with the named codec.
func NewConverter(compression string) *Converter {
	codec := slices.Index([]string{"none", "gzip", "snappy", "lz4", "zstd"}, compression)
	return &Converter{decompressor: fetchlimit.NewDecompressor(budget.New()), plainCodec: uint16(max(codec, 0))}
}

func (c *Converter) compressor(codec uint16) kgo.Compressor {
	all := []kgo.CompressionCodec{kgo.NoCompression(), kgo.GzipCompression(), kgo.SnappyCompression(), kgo.Lz4Compression(), kgo.ZstdCompression()}
	if codec = cmp.Or(codec, c.plainCodec); codec > 0 && int(codec) < len(all) && c.compressors[codec] == nil {
		c.compressors[codec], _ = kgo.DefaultCompressor(all[codec]) // fails only for an unknown codec
	}
	return c.compressors[codec]
}

// conversion is the state of one call of Convert.
type conversion struct {
	*Converter
	at      Cursor
	limit   int
	out     []Batch
	open    builder
	codec   uint16 // of the open batch
	pending []kmsg.FetchResponseTopicPartitionAbortedTransaction
	aborted map[int64]bool // producers whose current transaction was aborted
}

// Convert returns the committed records of a read_committed fetch response from the cursor on, and
// the position after them. That position also covers markers and aborted records. A positive limit is
// the size above which a batch is split. The batches may share and change the response's memory.
//
// If a batch is corrupt, Convert returns the preceding batches together with the error.
func (c *Converter) Convert(p *kmsg.FetchResponseTopicPartition, from Cursor, limit int) ([]Batch, Cursor, error) {
	v := conversion{Converter: c, at: from, limit: limit, pending: p.AbortedTransactions, aborted: map[int64]bool{}}
	slices.SortFunc(v.pending, func(a, b kmsg.FetchResponseTopicPartitionAbortedTransaction) int {
		return cmp.Compare(a.FirstOffset, b.FirstOffset)
	})
	var err error
	for rest := p.RecordBatches; len(rest) > magicAt && err == nil; {
		size := int64(int32(binary.BigEndian.Uint32(rest[lengthAt:]))) + epochAt
		if size > int64(len(rest)) { // a response may end within a batch
			break
		}
		if size <= magicAt || rest[magicAt] >= 2 && size < headerBytes {
			err = fmt.Errorf("invalid length %d", size)
			break
		}
		err, rest = v.take(rest[:size:size], size == int64(len(rest))), rest[size:]
	}
	v.flush()
	if err != nil {
		err = fmt.Errorf("cannot read the source's batch at offset %d: %w", v.at.Next, err)
	}
	return v.out, v.at, err
}

// take converts one batch, or one message set of the formats before Kafka 0.11.
func (v *conversion) take(raw []byte, last bool) error {
	be := binary.BigEndian
	if raw[magicAt] < 2 {
		return v.rebuild(raw, 0, Cursor{int64(be.Uint64(raw)) + 1, -1})
	}
	if raw[magicAt] > 2 || checksum(raw) != be.Uint32(raw[crcAt:]) {
		return fmt.Errorf("the checksum or the magic byte %d is invalid", raw[magicAt])
	}
	base, attributes, count := int64(be.Uint64(raw)), be.Uint16(raw[attributesAt:]), int64(int32(be.Uint32(raw[countAt:])))
	after := Cursor{base + int64(int32(be.Uint32(raw[lastDeltaAt:]))) + 1, int32(be.Uint32(raw[epochAt:]))}
	if hidden := v.hides(raw, attributes, after.Next); hidden || count == 0 || after.Next <= v.at.Next {
		if after.Next > v.at.Next {
			v.at = after
		}
		return nil
	}
	intact := base >= v.at.Next && base+count == after.Next && attributes&^(codecMask|transactional) == 0
	worthwhile := len(raw) >= smallBytes || last && v.open.count == 0
	if !intact || !worthwhile || v.limit > 0 && len(raw) > v.limit && count > 1 {
		return v.rebuild(raw, attributes&codecMask, after)
	}
	v.flush()
	if attributes&codecMask == 0 && v.plainCodec != 0 {
		raw = assemble(raw[:headerBytes], raw[headerBytes:], v.compressor(0))
	}
	v.out, v.at = append(v.out, Batch{raw, []Span{{base, count}}, after}), after
	return nil
}

// hides reports whether a batch is a marker or belongs to an aborted transaction.
func (v *conversion) hides(raw []byte, attributes uint16, end int64) bool {
	producer := int64(binary.BigEndian.Uint64(raw[producerAt:]))
	for len(v.pending) > 0 && v.pending[0].FirstOffset < end {
		v.aborted[v.pending[0].ProducerID], v.pending = true, v.pending[1:]
	}
	if attributes&control == 0 {
		return attributes&transactional != 0 && v.aborted[producer]
	}
	var marker kmsg.Record
	if marker.ReadFrom(raw[headerBytes:]) == nil && len(marker.Key) >= 4 && binary.BigEndian.Uint16(marker.Key[2:]) == 0 {
		delete(v.aborted, producer)
	}
	return true
}

// rebuild adds the records of a batch to the open batch.
func (v *conversion) rebuild(raw []byte, codec uint16, after Cursor) error {
	options := kgo.ProcessFetchPartitionOpts{Offset: v.at.Next}
	parsed := v.decompressor.Parse(options, &kmsg.FetchResponseTopicPartition{RecordBatches: raw})
	if parsed.Err != nil {
		return parsed.Err
	}
	if raw[magicAt] == 2 && int64(binary.BigEndian.Uint64(raw)) >= v.at.Next { // the parser stops silently at a malformed record
		if count := int(binary.BigEndian.Uint32(raw[countAt:])); len(parsed.Records) != count {
			return fmt.Errorf("only %d of %d records are readable", len(parsed.Records), count)
		}
	}
	for _, r := range parsed.Records {
		if v.open.count > 0 && headerBytes+len(v.open.body)+recordBytes(r) > min(cmp.Or(v.limit, builtBytesMax), builtBytesMax) {
			v.flush()
		}
		millis := r.Timestamp.UnixMilli()
		if r.Timestamp.IsZero() { // the oldest format has no timestamps
			millis = -1
		}
		v.codec = cmp.Or(v.codec, codec)
		v.open.add(r, millis)
	}
	if after.Next > v.at.Next {
		v.at = after
	}
	return nil
}

func (v *conversion) flush() {
	if v.open.count > 0 {
		v.out, v.codec = append(v.out, v.open.finish(v.compressor(v.codec))), 0
	}
}

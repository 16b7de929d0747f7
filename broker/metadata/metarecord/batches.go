package metarecord

import (
	"errors"
	"fmt"
	"math"

	"github.com/moldau/moldau/broker/storage/batch"
)

// Limits on one batch of metadata records. A larger change is wrapped in a metadata transaction and
// written as several batches.
const (
	BatchBytesMax   = 512 << 10 // encoded values with their overhead, in bytes
	BatchRecordsMax = 10_000    // records
)

// decompressedBytesMax is the maximum decompressed size of a batch from another writer. Kafka and
// Moldau write metadata uncompressed.
const decompressedBytesMax = 16 << 20

// recordOverheadMax is the maximum size of a record in a batch, excluding its value.
const recordOverheadMax = 24

// Batch is a record batch of __cluster_metadata. It is uncompressed, and its records have null
// keys.
type Batch struct {
	BaseOffset int64
	Epoch      int32 // the batch's partition leader epoch, which is the Raft term
	Timestamp  int64 // wall ms, shared by all records
	Control    bool  // a control batch of the log; Records is empty
	LastOffset int64 // of the last record; set by decoding only
	Records    []Record
}

// anyLevel is the metadata.version that is used before one is finalized.
const anyLevel = math.MaxInt16

// EncodeBatch encodes b into a new buffer. It writes the record versions that the finalized
// metadataVersion selects. Before the bootstrap records, metadataVersion is 0, and it writes the
// newest versions.
func EncodeBatch(b Batch, metadataVersion int16) ([]byte, error) {
	if metadataVersion == 0 {
		metadataVersion = anyLevel
	}
	builder := batch.NewBuilder(batch.BuilderOptions{BaseOffset: b.BaseOffset, LeaderEpoch: b.Epoch})
	var value []byte
	for _, r := range b.Records {
		var err error
		if value, err = EncodeAt(value[:0], r, metadataVersion); err != nil {
			return nil, err
		}
		if raisesLevel(r) {
			value[0] = frameVersionLevel
		}
		if err = builder.Append(batch.NewRecord{Timestamp: b.Timestamp, Value: value}); err != nil {
			return nil, fmt.Errorf("metadata batch at offset %d: %w", b.BaseOffset, err)
		}
	}
	bytes, err := builder.Build(nil)
	if err != nil {
		return nil, fmt.Errorf("metadata batch at offset %d: %w", b.BaseOffset, err)
	}
	return bytes, nil
}

// raisesLevel reports whether r sets the cluster level.
func raisesLevel(r Record) bool {
	f, ok := r.(*FeatureLevel)
	return ok && f.Level > 0
}

// SizeOf returns an upper bound on the size of r in a batch, in bytes.
func SizeOf(r Record) int { return new(Sizer).SizeOf(r) }

// Sizer computes SizeOf for many records with a reused buffer.
type Sizer struct{ buf []byte }

// SizeOf returns an upper bound on the size of r in a batch, in bytes.
func (s *Sizer) SizeOf(r Record) int {
	s.buf = Encode(s.buf[:0], r, r.Type().MaxVersion())
	return len(s.buf) + recordOverheadMax
}

// DecodeBatch decodes the first batch in bytes and verifies its checksum. The error wraps
// batch.ErrPartial if bytes ends within the batch.
func DecodeBatch(bytes []byte, codecs *batch.Codecs) (b Batch, rest []byte, err error) {
	h, whole, rest, err := nextChecked(bytes)
	if err != nil {
		return Batch{}, nil, err
	}
	b = Batch{BaseOffset: h.BaseOffset, Epoch: h.LeaderEpoch, Timestamp: h.MaxTimestamp, Control: h.IsControl(), LastOffset: h.LastOffset()}
	if b.Control {
		return b, rest, nil
	}
	err = eachRecord(h, whole, codecs, func(r batch.Record) error {
		if r.Offset != b.BaseOffset+int64(len(b.Records)) {
			return fmt.Errorf("gap before offset %d: %w", r.Offset, ErrCorrupt)
		}
		rec, err := Decode(r.Value)
		if err != nil {
			return fmt.Errorf("metadata offset %d: %w", r.Offset, err)
		}
		b.Records = append(b.Records, rec)
		return nil
	})
	if err != nil {
		return Batch{}, nil, err
	}
	return b, rest, nil
}

// NewCodecs returns the codecs for decoding batches. Use one set per goroutine.
func NewCodecs() *batch.Codecs {
	return batch.NewCodecs(batch.Limits{MaxDecompressed: decompressedBytesMax})
}

func nextChecked(bytes []byte) (h batch.Header, whole, rest []byte, err error) {
	h, whole, rest, err = batch.Next(bytes)
	if err == nil {
		err = batch.CheckCRC(whole)
	}
	if err != nil && !errors.Is(err, batch.ErrPartial) {
		err = fmt.Errorf("metadata batch: %w: %w", ErrCorrupt, err)
	}
	return h, whole, rest, err
}

func eachRecord(h batch.Header, whole []byte, codecs *batch.Codecs, visit func(batch.Record) error) error {
	body, err := codecs.Body(h, whole)
	if err != nil {
		return fmt.Errorf("metadata batch at offset %d: %w: %w", h.BaseOffset, ErrCorrupt, err)
	}
	it := batch.Records(h, body)
	for {
		r, more, err := it.Next()
		if err != nil {
			return fmt.Errorf("metadata batch at offset %d: %w: %w", h.BaseOffset, ErrCorrupt, err)
		}
		if !more {
			return nil
		}
		if err := visit(r); err != nil {
			return err
		}
	}
}

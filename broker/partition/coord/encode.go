package coord

import (
	"encoding/binary"
	"fmt"

	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/internal/simhook/bound"
)

// encoderKeepMax is the size in bytes of the largest batch whose buffer an Encoder reuses.
const encoderKeepMax = 4 << 20

// Encoder builds the record batch of one Outcome. All records get the time of the decision as their
// timestamp. The log sets the base offset and the leader epoch. The zero value is ready to use. An
// Encoder is not safe for concurrent use.
type Encoder struct {
	// Codec compresses the batches. A batch that fits only without compression is left
	// uncompressed.
	Codec   batch.Codec
	codecs  *batch.Codecs // created on first use
	builder batch.Builder
}

// Encode returns the encoded batch in newly allocated memory. It returns ErrTooLarge if the batch
// would exceed maxMessageBytes.
func (e *Encoder) Encode(t Times, b Batch, maxMessageBytes int) ([]byte, error) {
	if b.Marker != nil {
		return EncodeMarker(t.Wall, b.Marker)
	}
	plain := BatchSize(b.Records)
	if e.Codec != batch.CodecNone && plain <= compressedPlainMax {
		if raw, err := e.build(t, b, e.Codec); err != nil || len(raw) <= maxMessageBytes {
			return raw, err
		}
	}
	if plain > maxMessageBytes {
		return nil, fmt.Errorf("%d records, %d bytes, max.message.bytes %d: %w", len(b.Records), plain, maxMessageBytes, ErrTooLarge)
	}
	return e.build(t, b, batch.CodecNone)
}

func (e *Encoder) build(t Times, of Batch, codec batch.Codec) ([]byte, error) {
	records := of.Records
	if codec != batch.CodecNone && e.codecs == nil {
		e.codecs = batch.NewCodecs(batch.Limits{})
	}
	opts := batch.BuilderOptions{Compression: batch.Compression{Codec: codec}}
	if of.Txn != nil {
		opts.Producer = &batch.Producer{ID: of.Txn.ID, Epoch: of.Txn.Epoch, BaseSequence: batch.NoSequence}
		opts.Transactional = true
	}
	e.builder.Reset(opts)
	for i := range records {
		if err := e.builder.Append(batch.NewRecord{Timestamp: t.Wall, Key: records[i].Key, Value: records[i].Value}); err != nil {
			return nil, fmt.Errorf("encode coordinator record %d: %w", i, err)
		}
	}
	b, err := e.builder.Build(e.codecs)
	if e.builder.Size() > bound.Of("coord.encoder-bytes", encoderKeepMax, 1, 256) {
		e.builder = batch.Builder{}
	}
	return b, err
}

// Control record types of transaction markers.
const (
	controlAbort  = 0
	controlCommit = 1
)

// EncodeMarker returns the control batch that ends a producer's transaction in a partition. The
// batch has one record, with the key {version i16, kind i16} and the value {version i16,
// coordinator epoch i32}.
func EncodeMarker(wall int64, m *Marker) ([]byte, error) {
	kind := uint16(controlAbort)
	if m.Commit {
		kind = controlCommit
	}
	b := batch.NewBuilder(batch.BuilderOptions{
		Producer:      &batch.Producer{ID: m.ID, Epoch: m.Epoch, BaseSequence: batch.NoSequence},
		Transactional: true, Control: true,
	})
	key := binary.BigEndian.AppendUint16(make([]byte, 2, 4), kind)
	value := binary.BigEndian.AppendUint32(make([]byte, 2, 6), uint32(m.CoordinatorEpoch))
	if err := b.Append(batch.NewRecord{Timestamp: wall, Key: key, Value: value}); err != nil {
		return nil, fmt.Errorf("encode the marker of producer %d: %w", m.ID, err)
	}
	return b.Build(nil)
}

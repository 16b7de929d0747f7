package seglog

import (
	"encoding/binary"
	"fmt"

	"github.com/moldau/moldau/broker/storage/batch"
)

// Batch describes the fields of a record batch (format v2) that a log needs.
type Batch struct {
	BaseOffset      int64 // from the header; AppendFollower keeps it, Append assigns its own
	LeaderEpoch     int32 // from the header; AppendFollower keeps it
	LastOffsetDelta int32
	Size            int64 // whole batch in bytes
	MaxTimestamp    int64 // ms, -1 for none
	AppendTime      bool  // timestamp type LogAppendTime
	Empty           bool  // compaction removed all records, so the timestamp belongs to no record
	Compacted       bool  // some of its offsets have no record

	ProducerID    int64 // -1 for none
	ProducerEpoch int16
	BaseSequence  int32 // -1 for none

	// RecordsEnd is one past the offset of the last record, or 0 if the records were not inspected.
	// After compaction it can be less than LastOffset+1.
	RecordsEnd int64

	Transactional bool
	Control       bool
	// Marker is the transaction marker of a control batch. Data batches and other kinds of control
	// batches have NoMarker.
	Marker           Marker
	CoordinatorEpoch int32 // of the marker
	// OwnEpoch is set on a marker if each transaction of its producer has its own epoch, which is
	// lower than the marker's epoch (KIP-890). It is known only for a marker that is about to be
	// appended.
	OwnEpoch bool
	// Attempt orders the requests with which a coordinator epoch writes markers, or is 0. It is also known
	// only for a marker that is about to be appended.
	Attempt int64
}

// EndsTransaction turns b into a transaction marker written under the given transaction.version.
func (b *Batch) EndsTransaction(commit bool, coordinatorEpoch int32, version int8) {
	b.Control, b.Marker, b.CoordinatorEpoch, b.OwnEpoch = true, MarkerAbort, coordinatorEpoch, version >= 2
	if commit {
		b.Marker = MarkerCommit
	}
}

// Marker is the kind of an end-of-transaction marker.
type Marker uint8

const (
	NoMarker Marker = iota
	MarkerAbort
	MarkerCommit
)

// BatchOf describes a batch from its header alone. For a control batch it omits the marker.
func BatchOf(h *batch.Header) Batch {
	return Batch{
		BaseOffset:      h.BaseOffset,
		LeaderEpoch:     h.LeaderEpoch,
		LastOffsetDelta: h.LastOffsetDelta,
		Size:            int64(h.Size()),
		MaxTimestamp:    h.MaxTimestamp,
		AppendTime:      h.TimestampType() == batch.LogAppendTime,
		Empty:           h.Count == 0,
		Compacted:       h.Count <= h.LastOffsetDelta,
		ProducerID:      h.ProducerID,
		ProducerEpoch:   h.ProducerEpoch,
		BaseSequence:    h.BaseSequence,
		Transactional:   h.IsTransactional(),
		Control:         h.IsControl(),
	}
}

// ReadBatch describes the batch with header h and bytes b, including the marker of a control batch.
// Control batches are never compressed.
func ReadBatch(h *batch.Header, b []byte) (Batch, error) {
	d := BatchOf(h)
	if !d.Control {
		return d, nil
	}
	if h.Codec() != batch.CodecNone || len(b) < batch.HeaderSize {
		return d, fmt.Errorf("control batch at offset %d: codec %s, %d bytes", h.BaseOffset, h.Codec(), len(b))
	}
	records := batch.Records(*h, b[batch.HeaderSize:])
	record, ok, err := records.Next()
	if err != nil {
		return d, fmt.Errorf("control batch at offset %d: %w", h.BaseOffset, err)
	}
	if !ok {
		return d, nil // compaction removed this marker's transaction
	}
	return d, d.readMarker(record.Key, record.Value)
}

// readMarker reads the marker from a control record: key {version i16, type i16}, value {version
// i16, coordinator epoch i32}.
func (d *Batch) readMarker(key, value []byte) error {
	if len(key) < 4 {
		return fmt.Errorf("control record at offset %d: key of %d bytes", d.BaseOffset, len(key))
	}
	switch binary.BigEndian.Uint16(key[2:]) {
	case 0:
		d.Marker = MarkerAbort
	case 1:
		d.Marker = MarkerCommit
	default:
		return nil
	}
	if len(value) < 6 {
		return fmt.Errorf("transaction marker at offset %d: value of %d bytes", d.BaseOffset, len(value))
	}
	d.CoordinatorEpoch = int32(binary.BigEndian.Uint32(value[2:]))
	return nil
}

// LastOffset returns the offset of the batch's last record.
func (b *Batch) LastOffset() int64 { return b.BaseOffset + int64(b.LastOffsetDelta) }

// LastSequence returns the sequence number of the batch's last record, or -1 if the batch has none.
// Sequence numbers wrap to 0 after the largest int32.
func (b *Batch) LastSequence() int32 {
	if b.BaseSequence < 0 {
		return batch.NoSequence
	}
	return batch.AddSequence(b.BaseSequence, b.LastOffsetDelta)
}

package state

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/coord"
	"github.com/moldau/moldau/internal/protocol/extension"
)

// Record types of __share_group_state.
const (
	typeSnapshot = 0
	typeUpdate   = 1
)

// tagComplete is the tagged field of a value that holds DeliveryCompleteCount.
const tagComplete = 0

// batchBytesMin is the encoded size of a state batch without tagged fields.
const batchBytesMin = 20

var (
	be           = binary.BigEndian
	errMalformed = errors.New("malformed share state record")
)

// stored is the stored state of a share partition.
type stored struct {
	Snapshot
	snapshotEpoch int32
}

func encodeKey(k Key) []byte {
	b := be.AppendUint16(make([]byte, 0, 24+len(k.Group)), typeSnapshot)
	b = append(be.AppendUint16(b, uint16(len(k.Group))), k.Group...)
	return be.AppendUint32(append(b, k.Topic[:]...), uint32(k.Partition))
}

// record returns the ShareSnapshot record of s.
func (s *stored) record(k Key, wallMs int64) coord.Record {
	b := make([]byte, 2, 64+batchBytesMin*len(s.Batches)) // version 0
	for _, epoch := range [...]int32{s.snapshotEpoch, s.StateEpoch, s.LeaderEpoch} {
		b = be.AppendUint32(b, uint32(epoch))
	}
	for _, n := range [...]int64{s.Start, wallMs, wallMs} {
		b = be.AppendUint64(b, uint64(n))
	}
	b = binary.AppendUvarint(b, uint64(len(s.Batches)+1))
	for _, x := range s.Batches {
		b = be.AppendUint64(be.AppendUint64(b, uint64(x.First)), uint64(x.Last))
		b = be.AppendUint16(append(b, byte(x.State)), uint16(x.Count))
		if x.DueMs == 0 {
			b = append(b, 0)
			continue
		}
		b = be.AppendUint64(append(binary.AppendUvarint(append(b, 1), extension.TagShareDue), 8), uint64(x.DueMs))
	}
	tags := len(b)
	b = append(b, 0)
	if s.Complete != None {
		b[tags]++
		b = be.AppendUint32(append(b, tagComplete, 4), uint32(s.Complete))
	}
	if s.EpochsBelow != 0 {
		b[tags]++
		b = be.AppendUint32(append(binary.AppendUvarint(b, extension.TagShareEpochsBelow), 4), uint32(s.EpochsBelow))
	}
	if len(s.Epochs) > 0 {
		b[tags]++
		b = binary.AppendUvarint(b, extension.TagShareEpochs)
		b = binary.AppendUvarint(b, uint64(len(s.Epochs)*epochBytes))
		b = appendEpochs(b, s.Epochs)
	}
	return coord.Record{Key: encodeKey(k), Value: b}
}

// Entry is a decoded record of __share_group_state.
type Entry struct {
	Key Key
	// Update reports that the record holds changes instead of the complete state.
	Update        bool
	Tombstone     bool
	SnapshotEpoch int32
	Snapshot
}

// Decode decodes a ShareSnapshot or ShareUpdate record.
func Decode(rec coord.Record) (e Entry, err error) {
	r := kafka.NewReader(rec.Key)
	kind := r.Int16()
	if !r.Bad() && kind != typeSnapshot && kind != typeUpdate {
		return e, fmt.Errorf("share state record type %d is not supported", kind)
	}
	e.Key.Group = string(r.Take(int(r.Uint16())))
	e.Key.Topic, e.Key.Partition = r.UUID(), r.Int32()
	e.Update, e.Tombstone = kind == typeUpdate, rec.Value == nil
	if r.Bad() {
		return e, errMalformed
	}
	if e.Tombstone {
		return e, nil
	}
	r = kafka.NewReader(rec.Value)
	if version := r.Int16(); version != 0 {
		return e, fmt.Errorf("share state record version %d is not supported", version)
	}
	e.SnapshotEpoch = r.Int32()
	if !e.Update {
		e.StateEpoch = r.Int32()
	}
	e.LeaderEpoch, e.Start, e.Complete = r.Int32(), r.Int64(), None
	if !e.Update {
		r.Take(16) // timestamps
	}
	n := r.Uvarint() - 1
	if n > uint64(r.Len()/batchBytesMin) {
		return e, errMalformed
	}
	for range n {
		b := Batch{First: r.Int64(), Last: r.Int64(), State: Delivery(r.Int8()), Count: r.Int16()}
		if due := readTag(&r, extension.TagShareDue); len(due) == 8 {
			b.DueMs = int64(be.Uint64(due))
		}
		e.Batches = append(e.Batches, b)
	}
	if epochs := readTag(new(r), extension.TagShareEpochsBelow); len(epochs) == 4 { // with a copy of the reader
		e.EpochsBelow = int32(be.Uint32(epochs))
	}
	e.Epochs = decodeEpochs(readTag(new(r), extension.TagShareEpochs))
	if count := readTag(&r, tagComplete); len(count) == 4 {
		e.Complete = int32(be.Uint32(count))
	}
	if r.Bad() || !allValid(e.Batches) {
		return e, errMalformed
	}
	return e, nil
}

// readTag reads a list of tagged fields and returns the value of one tag, or nil.
func readTag(r *kafka.Reader, want uint64) (value []byte) {
	for n := r.Uvarint(); n > 0 && !r.Bad(); n-- {
		tag, size := r.Uvarint(), r.Uvarint()
		if b := r.Take(int(min(size, uint64(r.Len()+1)))); tag == want {
			value = b
		}
	}
	return value
}

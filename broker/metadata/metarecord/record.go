package metarecord

import (
	"encoding/binary"
	"fmt"

	"github.com/moldau/moldau/internal/base/invariant"
	"github.com/moldau/moldau/internal/protocol/extension"
)

// Type is a record's number in Kafka's MetadataRecordType.
type Type int16

// Record is a pointer to one of the structs in records_gen.go. A record must not be modified after
// it has been passed to other code.
type Record interface {
	// Type returns the record's type number.
	Type() Type

	appendTo(dst []byte, version int16) []byte
	readFrom(r *reader, version int16)
}

// Tag is a tagged field that this package does not know.
type Tag struct {
	Key   uint32
	Value []byte
}

type typeRow struct {
	name string
	// levels[v] is the lowest metadata.version that allows record version v.
	levels []int16
}

// Every record's value starts with a frame version. In the log, a record that raises the cluster
// level has Moldau's own frame version. A release without levels therefore stops at that record and
// reports that it is too old, instead of misinterpreting later records. Checkpoints use only
// Kafka's frame version.
const (
	frameVersion      = 1
	frameVersionLevel = extension.FrameVersionLevel
)

// Known reports whether t is a record type of Kafka 4.4.
func (t Type) Known() bool { return t >= 0 && int(t) < len(types) && types[t].name != "" }

// String returns Kafka's name for the record type.
func (t Type) String() string {
	if t.Known() {
		return types[t].name
	}
	return fmt.Sprintf("record type %d", int16(t))
}

// MaxVersion returns the newest supported version of the record. t must be Known.
func (t Type) MaxVersion() int16 { return int16(len(types[t].levels)) - 1 }

// VersionAt returns the version in which records of type t are written at a finalized
// metadata.version. ok is false if that metadata.version does not have the record.
func (t Type) VersionAt(metadataVersion int16) (version int16, ok bool) {
	invariant.Check(t.Known(), "version of %s", t)
	for v := t.MaxVersion(); v >= 0; v-- {
		if types[t].levels[v] <= metadataVersion {
			return v, true
		}
	}
	return 0, false
}

// Encode appends r's value in the given version. An unknown version, or a set field that the
// version cannot hold, is a programming error.
func Encode(dst []byte, r Record, version int16) []byte {
	t := r.Type()
	invariant.Check(version >= 0 && version <= t.MaxVersion(), "encode %s: no version %d", t, version)
	dst = append(dst, frameVersion)
	dst = binary.AppendUvarint(dst, uint64(t))
	dst = binary.AppendUvarint(dst, uint64(version))
	return r.appendTo(dst, version)
}

// EncodeAt appends r's value in the version that a finalized metadata.version selects. It fails if
// that metadata.version does not have the record.
func EncodeAt(dst []byte, r Record, metadataVersion int16) ([]byte, error) {
	version, ok := r.Type().VersionAt(metadataVersion)
	if !ok {
		return dst, fmt.Errorf("encode %s: metadata.version %d does not allow it", r.Type(), metadataVersion)
	}
	return Encode(dst, r, version), nil
}

// Decode decodes a record's value. For an unknown type or a newer version, the error names it and
// wraps ErrTooNew. The record shares no memory with value.
func Decode(value []byte) (Record, error) {
	r, _, err := DecodeVersion(value)
	return r, err
}

// DecodeVersion is like Decode, but also returns the record's version.
func DecodeVersion(value []byte) (Record, int16, error) {
	rd := newReader(value)
	frame, typ, version := rd.Uvarint(), rd.Uvarint(), rd.Uvarint()
	if rd.Bad() {
		return nil, 0, fmt.Errorf("metadata record of %d bytes: %w", len(value), rd.failure())
	}
	if frame != frameVersion && frame != frameVersionLevel {
		return nil, 0, fmt.Errorf("metadata record with frame version %d: %w", frame, ErrTooNew)
	}
	if typ > uint64(len(types)) || !Type(typ).Known() {
		return nil, 0, fmt.Errorf("metadata record of unknown type %d: %w", typ, ErrTooNew)
	}
	t := Type(typ)
	if version > uint64(t.MaxVersion()) {
		return nil, 0, fmt.Errorf("%s version %d, newest known is %d: %w", t, version, t.MaxVersion(), ErrTooNew)
	}
	r := newRecord(t)
	r.readFrom(&rd, int16(version))
	if err := rd.failure(); err != nil {
		return nil, 0, fmt.Errorf("%s version %d: %w", t, version, err)
	}
	return r, int16(version), nil
}

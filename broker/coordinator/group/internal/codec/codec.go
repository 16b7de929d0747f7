// Package codec encodes and decodes the fields of the records in __consumer_offsets.
//
// A key is a record type followed by strings with int16 lengths. A value is a version followed by
// fields in Kafka's flexible encoding, in which every struct ends with its tagged fields.
package codec

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/moldau/moldau/broker/kafka"
)

// ErrVersion is the error for a value whose version is not supported.
var ErrVersion = errors.New("unknown version")

// Key returns a record key that consists of strings.
func Key(recordType int16, parts ...string) []byte {
	n := 2
	for _, s := range parts {
		n += 2 + len(s)
	}
	b := binary.BigEndian.AppendUint16(make([]byte, 0, n), uint16(recordType))
	for _, s := range parts {
		b = append(binary.BigEndian.AppendUint16(b, uint16(len(s))), s...)
	}
	return b
}

// ParseKey decodes the strings that follow the record type into parts.
func ParseKey(key []byte, parts ...*string) error {
	r := kafka.NewReader(key)
	for _, s := range parts {
		*s = string(r.Take(int(r.Int16())))
	}
	if r.Bad() {
		return fmt.Errorf("group key: %w", kafka.ErrShort)
	}
	return nil
}

// Writer encodes a value. The zero value is an empty buffer without a version.
type Writer struct{ B []byte }

// NewWriter returns a Writer for a value of the given version.
func NewWriter(version int16) *Writer {
	return &Writer{B: binary.BigEndian.AppendUint16(make([]byte, 0, 64), uint16(version))}
}

// Int8 writes one byte.
func (w *Writer) Int8(v int8) { w.B = append(w.B, byte(v)) }

// Int16 writes two bytes.
func (w *Writer) Int16(v int16) { w.B = binary.BigEndian.AppendUint16(w.B, uint16(v)) }

// Int32 writes four bytes.
func (w *Writer) Int32(v int32) { w.B = binary.BigEndian.AppendUint32(w.B, uint32(v)) }

// Int64 writes eight bytes.
func (w *Writer) Int64(v int64) { w.B = binary.BigEndian.AppendUint64(w.B, uint64(v)) }

// UUID writes sixteen bytes.
func (w *Writer) UUID(v kafka.UUID) { w.B = append(w.B, v[:]...) }

// Length writes the length of a compact array. The length of a null array is -1.
func (w *Writer) Length(n int) { w.B = binary.AppendUvarint(w.B, uint64(n+1)) }

// String writes a compact string.
func (w *Writer) String(s string) {
	w.Length(len(s))
	w.B = append(w.B, s...)
}

// NullableString writes a compact string that may be null.
func (w *Writer) NullableString(s *string) {
	if s == nil {
		w.Length(-1)
		return
	}
	w.String(*s)
}

// Bytes writes compact bytes.
func (w *Writer) Bytes(b []byte) {
	w.Length(len(b))
	w.B = append(w.B, b...)
}

// Strings writes an array of strings.
func (w *Writer) Strings(list []string) {
	w.Length(len(list))
	for _, s := range list {
		w.String(s)
	}
}

// Int32s writes an array of integers.
func (w *Writer) Int32s(list []int32) {
	w.Length(len(list))
	for _, v := range list {
		w.Int32(v)
	}
}

// Tag is a tagged field. A field with a nil Value is omitted.
type Tag struct {
	Number uint64
	Value  []byte
}

// Int64Tag returns a tagged integer that is omitted if it is 0.
func Int64Tag(number uint64, v int64) Tag {
	if v == 0 {
		return Tag{}
	}
	return Tag{number, binary.BigEndian.AppendUint64(nil, uint64(v))}
}

// End ends a struct with its tagged fields, which must be in ascending order.
func (w *Writer) End(tags ...Tag) {
	n := uint64(0)
	for _, t := range tags {
		if t.Value != nil {
			n++
		}
	}
	w.B = binary.AppendUvarint(w.B, n)
	for _, t := range tags {
		if t.Value != nil {
			w.B = binary.AppendUvarint(binary.AppendUvarint(w.B, t.Number), uint64(len(t.Value)))
			w.B = append(w.B, t.Value...)
		}
	}
}

// Reader decodes a value. Its results do not share memory with the input. After the first error,
// all reads return zero, and Err returns the error.
type Reader struct{ kafka.Reader }

// NewReader returns a Reader for a value whose version must be between 0 and versionMax.
func NewReader(value []byte, versionMax int16) *Reader {
	r := &Reader{kafka.NewReader(value)}
	if v := r.Int16(); v < 0 || v > versionMax {
		r.Fail(fmt.Errorf("%w %d", ErrVersion, v))
	}
	return r
}

// Length reads the length of a compact array, or -1 for a null array. The length is at most the
// number of remaining bytes.
func (r *Reader) Length() int {
	n := int(r.Uvarint()) - 1
	if r.Bad() || n > r.Len() {
		r.Fail(kafka.ErrShort)
		return 0
	}
	return n
}

// Text reads a compact string.
func (r *Reader) Text() string { return string(r.Take(r.Length())) }

// NullableString reads a compact string that may be null.
func (r *Reader) NullableString() *string {
	n := r.Length()
	if n < 0 {
		return nil
	}
	return new(string(r.Take(n)))
}

// Bytes reads compact bytes.
func (r *Reader) Bytes() []byte { return append([]byte{}, r.Take(r.Length())...) }

// Strings reads an array of strings.
func (r *Reader) Strings() (list []string) {
	for n := r.Length(); n > 0 && !r.Bad(); n-- {
		list = append(list, r.Text())
	}
	return list
}

// Int32s reads an array of integers.
func (r *Reader) Int32s() (list []int32) {
	for n := r.Length(); n > 0 && !r.Bad(); n-- {
		list = append(list, r.Int32())
	}
	return list
}

// End reads the tagged fields that end a struct and calls field, if it is not nil, for each of them.
func (r *Reader) End(field func(number uint64, r *Reader)) {
	for n := r.Uvarint(); n > 0 && !r.Bad(); n-- {
		number := r.Uvarint()
		inner := Reader{kafka.NewReader(r.Take(int(r.Uvarint())))}
		if field == nil || r.Bad() {
			continue
		}
		if field(number, &inner); inner.Bad() {
			r.Fail(inner.Err())
		}
	}
}

// EndInt64 ends a struct and returns its tagged integer with the given number, or 0.
func (r *Reader) EndInt64(number uint64) (v int64) {
	r.End(func(n uint64, r *Reader) {
		if n == number {
			v = r.Int64()
		}
	})
	return v
}

// Package avrobin implements Avro's binary encoding: variable-length integers,
// floating-point numbers, length-prefixed bytes, enum and union indexes, and the
// blocks of arrays and maps.
//
// It does not know schemas or value types. Its callers walk a schema and convert
// each part: serde to and from JSON, and connect/avro to and from Connect's
// values. The caller chooses the order of map entries, so equal values can have
// equal encodings. The S3 sink relies on that to rewrite identical files after a
// restart.
package avrobin

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
)

// AppendLong appends an int, a long, an enum index or a union index.
func AppendLong(to []byte, n int64) []byte { return binary.AppendVarint(to, n) }

// AppendFloat appends a float.
func AppendFloat(to []byte, f float32) []byte {
	return binary.LittleEndian.AppendUint32(to, math.Float32bits(f))
}

// AppendDouble appends a double.
func AppendDouble(to []byte, f float64) []byte {
	return binary.LittleEndian.AppendUint64(to, math.Float64bits(f))
}

// AppendBoolean appends a boolean.
func AppendBoolean(to []byte, b bool) []byte {
	if b {
		return append(to, 1)
	}
	return append(to, 0)
}

// AppendBytes appends a string, a bytes value or a map key, preceded by its length.
func AppendBytes[T string | []byte](to []byte, b T) []byte {
	return append(AppendLong(to, int64(len(b))), b...)
}

// AppendItemsStart starts an array or map. The caller appends count items and then calls [AppendItemsEnd].
func AppendItemsStart(to []byte, count int) []byte {
	if count == 0 {
		return to
	}
	return AppendLong(to, int64(count))
}

// AppendItemsEnd ends an array or map.
func AppendItemsEnd(to []byte) []byte { return append(to, 0) }

// ErrShort reports that the input ends before the value does.
var ErrShort = errors.New("the value ends too early: it is truncated or was written with a different schema")

// emptyItemsMax limits the array items of one value that occupy no bytes, such as
// nulls. Without a limit, a few bytes of input could require unbounded memory.
const emptyItemsMax = 1 << 20

// Reader decodes one Avro value. It keeps the first error, and all later reads
// return zero values, so callers can check [Reader.Err] once at the end.
type Reader struct {
	in         []byte
	err        error
	emptyItems int
}

// NewReader returns a Reader for payload. Byte slices that it returns share payload's memory.
func NewReader(payload []byte) Reader { return Reader{in: payload} }

// Err returns the first error.
func (r *Reader) Err() error { return r.err }

// Fail records err, unless there is an earlier error, and stops the reader.
func (r *Reader) Fail(err error) {
	if r.err == nil {
		r.err = err
	}
	r.in = nil
}

// End returns the first error, or an error if any input is unread.
func (r *Reader) End() error {
	if len(r.in) > 0 {
		r.Fail(fmt.Errorf("%d bytes are left after the value: it was written with another schema", len(r.in)))
	}
	return r.err
}

// Long reads an int or a long.
func (r *Reader) Long() int64 {
	n, size := binary.Varint(r.in)
	if size <= 0 {
		r.Fail(ErrShort)
		return 0
	}
	r.in = r.in[size:]
	return n
}

// Float reads a float.
func (r *Reader) Float() float32 {
	if b := r.Fixed(4); r.err == nil {
		return math.Float32frombits(binary.LittleEndian.Uint32(b))
	}
	return 0
}

// Double reads a double.
func (r *Reader) Double() float64 {
	if b := r.Fixed(8); r.err == nil {
		return math.Float64frombits(binary.LittleEndian.Uint64(b))
	}
	return 0
}

// Boolean reads a boolean. Any byte other than zero is true.
func (r *Reader) Boolean() bool {
	b := r.Fixed(1)
	return r.err == nil && b[0] != 0
}

// Bytes reads a string, a bytes value or a map key.
func (r *Reader) Bytes() []byte { return r.take(r.Long()) }

// Fixed reads a fixed value of the given size.
func (r *Reader) Fixed(size int) []byte { return r.take(int64(size)) }

func (r *Reader) take(n int64) []byte {
	if n < 0 || n > int64(len(r.in)) {
		r.Fail(ErrShort)
		return nil
	}
	b := r.in[:n:n]
	r.in = r.in[n:]
	return b
}

// Symbol reads the index of one of an enum's symbols and returns that symbol.
// The enum's name is used in the error message.
func (r *Reader) Symbol(enum interface{ FullName() string }, symbols []string) string {
	n := r.Long()
	if n < 0 || n >= int64(len(symbols)) {
		r.Fail(fmt.Errorf("symbol %d of %s, which has %d", n, enum.FullName(), len(symbols)))
		return ""
	}
	return symbols[n]
}

// Branch reads the index of one of a union's count branches. After an error, ok is false.
func (r *Reader) Branch(count int) (index int, ok bool) {
	n := r.Long()
	if n < 0 || n >= int64(count) {
		r.Fail(fmt.Errorf("branch %d of a union that has %d", n, count))
		return 0, false
	}
	return int(n), r.err == nil
}

// Items reads an array or map. It calls read once per item, until the end or the first error.
//
// Items are stored in blocks. Each block starts with its item count, and a count of
// zero ends the list. A negative count is followed by the block's size in bytes.
func (r *Reader) Items(read func()) { r.items(read, false) }

// ExactItems is like Items, but fails if a block does not have its declared size. A reader that skips
// the block by that size would continue at another position.
func (r *Reader) ExactItems(read func()) { r.items(read, true) }

// Len returns the number of unread bytes.
func (r *Reader) Len() int { return len(r.in) }

func (r *Reader) items(read func(), exact bool) {
	for n := r.Long(); n != 0; n = r.Long() {
		isSized := n < 0
		var size int64
		if isSized {
			size = r.Long()
			n = -n
		}
		start := len(r.in)
		for ; n > 0 && r.err == nil; n-- {
			before := len(r.in)
			read()
			if len(r.in) == before {
				if r.emptyItems++; r.emptyItems > emptyItemsMax {
					r.Fail(fmt.Errorf("the value has more than %d array items without content", emptyItemsMax))
				}
			}
		}
		if exact && isSized && size != int64(start-len(r.in)) {
			r.Fail(fmt.Errorf("a block declares %d bytes, but its items have %d", size, start-len(r.in)))
		}
	}
}

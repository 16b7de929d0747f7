package iceberg

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/moldau/moldau/connect/internal/connectors/internal/tabular"
	"github.com/moldau/moldau/connect/sdk"
)

const (
	microDigits  = 6
	uuidBytes    = 16
	secondsInDay = 24 * 60 * 60
)

func int32Value(n int64) []byte { return binary.LittleEndian.AppendUint32(nil, uint32(n)) }
func int64Value(n int64) []byte { return binary.LittleEndian.AppendUint64(nil, uint64(n)) }

// integerOf decodes the result of int32Value or int64Value.
func integerOf(b []byte) int64 {
	if len(b) == 4 {
		return int64(int32(binary.LittleEndian.Uint32(b)))
	}
	return int64(binary.LittleEndian.Uint64(b))
}

// isInteger reports whether the values of a type are integers.
func (t *dataType) isInteger() bool {
	return t.kind == kindInt || t.kind == kindLong || t.kind == kindTime || t.hasDate()
}

func (t *dataType) hasDate() bool {
	return t.kind == kindDate || t.kind == kindTimestamp || t.kind == kindTimestampTZ
}

func (t *dataType) isFloat() bool { return t.kind == kindFloat || t.kind == kindDouble }

// rules returns the column that checks the values of a primitive type.
func (t *dataType) rules() tabular.Column {
	switch t.kind {
	case kindBoolean:
		return tabular.Column{Kind: tabular.Bool}
	case kindInt:
		return tabular.Column{Kind: tabular.Int, Bits: 32}
	case kindLong:
		return tabular.Column{Kind: tabular.Int}
	case kindFloat:
		return tabular.Column{Kind: tabular.Float, Bits: 32}
	case kindDouble:
		return tabular.Column{Kind: tabular.Float}
	case kindDecimal:
		return tabular.Column{Kind: tabular.Decimal, Precision: t.size, Scale: t.scale}
	case kindDate:
		return tabular.Column{Kind: tabular.Date}
	case kindTime:
		return tabular.Column{Kind: tabular.Time, Scale: microDigits}
	case kindTimestamp, kindTimestampTZ:
		return tabular.Column{Kind: tabular.Timestamp, Scale: microDigits}
	case kindString:
		return tabular.Column{Kind: tabular.String}
	}
	return tabular.Column{Kind: tabular.Bytes}
}

// convert returns a value of a primitive type. It fails if the type cannot hold the value exactly.
func (t *dataType) convert(d sdk.Data) ([]byte, error) {
	if f, ok := d.Value.(float32); ok && t.kind == kindFloat {
		return int32Value(int64(math.Float32bits(f))), nil
	}
	if text, ok := d.Value.(string); ok && t.kind == kindUUID {
		b, err := hex.DecodeString(strings.ReplaceAll(text, "-", ""))
		if d.Value = b; err != nil {
			return nil, errors.New("the string is not a UUID")
		}
	}
	d, err := t.coerce(d)
	if err != nil {
		return nil, err
	}
	rules := t.rules()
	converted, err := rules.Convert(d)
	if err != nil {
		return nil, err
	}
	return t.serialize(converted)
}

// serialize encodes a value of the Go type that package tabular defines for the type's rules.
func (t *dataType) serialize(value any) ([]byte, error) {
	switch v := value.(type) {
	case bool:
		if v {
			return []byte{1}, nil
		}
		return []byte{0}, nil
	case int64:
		if t.kind == kindInt {
			return int32Value(v), nil
		}
		return int64Value(v), nil
	case float64:
		if t.kind == kindFloat {
			return int32Value(int64(math.Float32bits(float32(v)))), nil
		}
		return int64Value(int64(math.Float64bits(v))), nil
	case sdk.Decimal:
		return sdk.TwosComplement(v.Rescale(int32(t.scale)).Unscaled), nil
	case time.Duration:
		return int64Value(v.Microseconds()), nil
	case time.Time:
		if t.kind == kindDate {
			return int32Value(v.Unix() / secondsInDay), nil
		}
		return int64Value(v.UnixMicro()), nil
	case string:
		return []byte(v), nil
	}
	b, _ := value.([]byte)
	if size := t.fixedBytes(); size > 0 && len(b) != size {
		return nil, fmt.Errorf("the value has %d bytes instead of %d", len(b), size)
	}
	return append([]byte{}, b...), nil // nil would mean null
}

// fixedBytes returns the size of a type in an Avro or Parquet field of fixed length, or 0.
func (t *dataType) fixedBytes() int {
	switch t.kind {
	case kindUUID:
		return uuidBytes
	case kindFixed:
		return t.size
	case kindDecimal:
		return int(math.Ceil((float64(t.size)*math.Log2(10) + 1) / 8))
	}
	return 0
}

// signExtend pads a two's complement number to size bytes.
func signExtend(b []byte, size int) []byte {
	return append(bytes.Repeat([]byte{byte(int8(b[0]) >> 7)}, size-len(b)), b...)
}

// trimSign returns a two's complement number without redundant leading bytes.
func trimSign(b []byte) []byte {
	for len(b) > 1 && b[0] == byte(int8(b[1])>>7) {
		b = b[1:]
	}
	return b
}

// compare orders two values of a type that is not floating point.
func (t *dataType) compare(a, b []byte) int {
	switch {
	case t.isInteger():
		return cmp.Compare(integerOf(a), integerOf(b))
	case t.kind == kindDecimal:
		return sdk.FromTwosComplement(a).Cmp(sdk.FromTwosComplement(b))
	}
	return bytes.Compare(a, b)
}

// boundBytesMax is the maximum size of a lower or upper bound in a manifest.
const boundBytesMax = 64

// stats summarizes the values of a column. Readers use it to skip files.
type stats struct {
	values, nulls int64
	lower, upper  []byte
	omitted       bool // the manifest must not describe the column
}

// add adds a value, which is nil for null. It does not keep the slice.
func (s *stats) add(t *dataType, value []byte) {
	switch s.values++; {
	case value == nil:
		s.nulls++
	case t.isFloat(): // NaN and the two zeros have no order on which all readers agree
	case s.lower == nil:
		s.lower = bytes.Clone(value)
		s.upper = bytes.Clone(value)
	case t.compare(value, s.lower) < 0:
		s.lower = append(s.lower[:0], value...)
	case t.compare(value, s.upper) > 0:
		s.upper = append(s.upper[:0], value...)
	}
}

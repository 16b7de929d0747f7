package convert

import (
	"cmp"
	"math"
	"slices"
	"time"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/moldau/moldau/connect/sdk"
)

// structReader decodes the messages of one type.
type structReader struct {
	format *protobufFormat
	schema *sdk.Schema
	fields []fieldReader // in the order of wireMessage.fields, or nil if the reader declines all messages
}

type fieldReader struct {
	*wireField
	index  int         // in the struct; the positions of nulls follow its fields
	schema *sdk.Schema // of the value or its elements
	inner  *structReader
}

// newStructReader returns the reader for a message type, which may be nil, and the result of fromMessage.
func (p *protobufFormat) newStructReader(m *wireMessage, s *sdk.Schema) *structReader {
	r := &structReader{format: p, schema: s}
	if m == nil {
		return r
	}
	fields, extra := make([]fieldReader, len(m.fields)), len(s.Fields)
	for i, f := range s.Fields {
		fields[m.byName[f.Name]] = fieldReader{index: i, schema: cmp.Or(f.Schema.Elem, f.Schema)}
	}
	for i := range fields {
		f := &fields[i]
		f.wireField = &m.fields[i]
		switch {
		case f.role == wireUnsupported, f.role == wireTimestamp && f.schema.Name != sdk.TimestampName:
			return r
		case f.role == wireNulls:
			f.index, f.schema = extra, sdk.Required(sdk.Int32)
			extra++
		case f.message != nil:
			f.inner = p.newStructReader(f.message, f.schema)
		}
	}
	r.fields = fields
	return r
}

// read decodes a message. It reports false if it declines the message.
func (r *structReader) read(b []byte) (*sdk.Struct, bool) {
	if r.fields == nil {
		return nil, false
	}
	values, next := make([]any, len(r.fields)), 0
	for len(b) > 0 {
		number, encoding, n := protowire.ConsumeTag(b)
		if n < 0 || number > protowire.MaxValidNumber {
			return nil, false
		}
		b = b[n:]
		known := next < len(r.fields) && r.fields[next].number == number
		if !known {
			next, known = slices.BinarySearchFunc(r.fields, number, func(f fieldReader, n protowire.Number) int {
				return cmp.Compare(f.number, n)
			})
		}
		if known {
			f := &r.fields[next]
			n = r.consumeField(f, &values[f.index], encoding, b)
			next++
		} else {
			n = protowire.ConsumeFieldValue(number, encoding, b)
		}
		if n < 0 {
			return nil, false
		}
		b = b[n:]
	}
	count := len(r.schema.Fields)
	return &sdk.Struct{Schema: r.schema, Values: values[:count:count]}, r.complete(values)
}

// complete sets the absent fields, and restores the nulls of arrays.
func (r *structReader) complete(values []any) bool {
	for i := range r.fields {
		f := &r.fields[i]
		value := &values[f.index]
		var err error
		switch {
		case *value != nil || f.presence:
		case f.repeated:
			*value = []any{}
		default:
			*value, err = r.format.fieldValue(f.schema, f.FieldDescriptor, f.Default())
		}
		if f.nulls >= 0 {
			positions, _ := values[r.fields[f.nulls].index].([]any)
			*value, err = withNulls(*value, positions)
		}
		if err != nil {
			return false
		}
	}
	return true
}

// consumeField decodes the data after a tag. Like the other such functions, it returns a negative length to decline.
func (r *structReader) consumeField(f *fieldReader, value *any, t protowire.Type, b []byte) int {
	if !f.repeated {
		if t != f.wireType() || *value != nil { // the occurrences of a message would have to be merged
			return -1
		}
		var n int
		*value, n = r.consumeValue(f, b)
		return n
	}
	// A list is stored once for all adjacent elements, because that allocates.
	list, _ := (*value).([]any)
	defer func() { *value = list }()
	if t != f.wireType() {
		packed, length := protowire.ConsumeBytes(b)
		if t != protowire.BytesType {
			return -1
		}
		for list = slices.Grow(list, 1); len(packed) > 0; {
			element, n := r.consumeValue(f, packed)
			if n < 0 {
				return n
			}
			list, packed = append(list, element), packed[n:]
		}
		return length
	}
	for length := 0; ; {
		element, n := r.consumeValue(f, b[length:])
		if n < 0 {
			return n
		}
		list, length = append(list, element), length+n
		following, encoding, n := protowire.ConsumeTag(b[length:])
		if following != f.number || encoding != t {
			return length
		}
		length += n
	}
}

func (r *structReader) consumeValue(f *fieldReader, b []byte) (any, int) {
	var number uint64
	var data []byte
	var n int
	switch f.wireType() {
	case protowire.BytesType:
		data, n = protowire.ConsumeBytes(b)
	case protowire.Fixed32Type:
		var narrow uint32
		narrow, n = protowire.ConsumeFixed32(b)
		number = uint64(narrow)
	case protowire.Fixed64Type:
		number, n = protowire.ConsumeFixed64(b)
	default:
		number, n = protowire.ConsumeVarint(b)
	}
	var value any
	ok := f.kind != protoreflect.StringKind || utf8.Valid(data)
	switch {
	case f.inner != nil:
		value, ok = f.inner.read(data)
	case f.role == wireTimestamp:
		value, ok = readTimestamp(data)
	case ok:
		var err error
		value, err = r.format.fieldValue(f.schema, f.FieldDescriptor, scalarValue(f.kind, number, data))
		ok = err == nil
	}
	if !ok {
		return nil, -1
	}
	return value, n
}

func scalarValue(kind protoreflect.Kind, number uint64, data []byte) protoreflect.Value {
	switch kind {
	case protoreflect.StringKind:
		return protoreflect.ValueOfString(string(data))
	case protoreflect.BytesKind:
		return protoreflect.ValueOfBytes(append([]byte{}, data...))
	case protoreflect.BoolKind:
		return protoreflect.ValueOfBool(number != 0)
	case protoreflect.EnumKind:
		return protoreflect.ValueOfEnum(protoreflect.EnumNumber(number))
	case protoreflect.Int32Kind, protoreflect.Sfixed32Kind:
		return protoreflect.ValueOfInt32(int32(number))
	case protoreflect.Sint32Kind:
		return protoreflect.ValueOfInt32(int32(protowire.DecodeZigZag(number & math.MaxUint32)))
	case protoreflect.Sint64Kind:
		return protoreflect.ValueOfInt64(protowire.DecodeZigZag(number))
	case protoreflect.Uint32Kind, protoreflect.Fixed32Kind:
		return protoreflect.ValueOfUint32(uint32(number))
	case protoreflect.Uint64Kind, protoreflect.Fixed64Kind:
		return protoreflect.ValueOfUint64(number)
	case protoreflect.FloatKind:
		return protoreflect.ValueOfFloat32(math.Float32frombits(uint32(number)))
	case protoreflect.DoubleKind:
		return protoreflect.ValueOfFloat64(math.Float64frombits(number))
	}
	return protoreflect.ValueOfInt64(int64(number))
}

func readTimestamp(b []byte) (time.Time, bool) {
	var parts [2]uint64 // the seconds and the nanoseconds
	for len(b) > 0 {
		number, encoding, n := protowire.ConsumeTag(b)
		if n < 0 || int(number) > len(parts) || encoding != protowire.VarintType {
			return time.Time{}, false
		}
		part, length := protowire.ConsumeVarint(b[n:])
		if length < 0 {
			return time.Time{}, false
		}
		parts[number-1], b = part, b[n+length:]
	}
	return time.Unix(int64(parts[0]), int64(int32(parts[1]))).UTC(), true
}

package convert

import (
	"bytes"
	"math"
	"slices"
	"time"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/moldau/moldau/connect/avro"
	"github.com/moldau/moldau/connect/sdk"
)

// append encodes a struct. It reports false if it declines the value.
func (m *wireMessage) append(to []byte, value any) ([]byte, bool) {
	v, _ := value.(*sdk.Struct)
	if v == nil {
		return to, false
	}
	var few [24]sdk.Data // on the stack
	values := slices.Grow(few[:0], len(m.fields))[:len(m.fields)]
	if !m.arrange(values, v) {
		return to, false
	}
	for i, d := range values {
		if d.Value == nil {
			continue
		}
		var ok bool
		to, ok = m.fields[i].append(to, d)
		if !ok {
			return to, false
		}
	}
	return to, true
}

// arrange stores the values of a struct at the indexes of their fields.
func (m *wireMessage) arrange(values []sdk.Data, v *sdk.Struct) bool {
	for i, from := range v.Schema.Fields {
		at, exists := i, true
		if i >= len(m.fields) || m.fields[i].name != from.Name {
			at, exists = m.byName[avro.Name(from.Name)]
		}
		value := v.Values[i]
		if value == nil && !from.Schema.Optional {
			value = from.Schema.Default
		}
		if !exists && value == nil {
			continue
		}
		if !exists || values[at].Schema != nil || m.fields[at].role == wireNulls {
			return false
		}
		nulls := m.fields[at].nulls
		if nulls >= 0 {
			var positions []any
			value, positions = withoutNulls(value)
			if positions != nil {
				values[nulls].Value = positions
			}
		}
		values[at] = sdk.Data{Schema: from.Schema, Value: value}
	}
	return true
}

func (f *wireField) append(to []byte, d sdk.Data) (_ []byte, ok bool) {
	if f.role == wireUnsupported {
		return to, false
	}
	if !f.repeated {
		tagged := protowire.AppendTag(to, f.number, f.wireType())
		out, ok := f.appendValue(tagged, d.Schema, d.Value)
		// The encoding of a default consists of zeros: a number, or the length of an empty text.
		if !f.presence && !slices.ContainsFunc(out[len(tagged):], func(b byte) bool { return b != 0 }) {
			return out[:len(to)], ok
		}
		return out, ok
	}
	list, ok := d.Value.([]any)
	if len(list) == 0 {
		return to, ok
	}
	if f.packed {
		to = append(protowire.AppendTag(to, f.number, protowire.BytesType), 0)
	}
	start := len(to)
	for i := 0; i < len(list) && ok; i++ {
		if !f.packed {
			to = protowire.AppendTag(to, f.number, f.wireType())
		}
		to, ok = f.appendValue(to, elemOf(d.Schema), list[i])
	}
	if f.packed {
		to = insertLength(to, start)
	}
	return to, ok
}

// insertLength stores the length of the data from start on before that data, where one byte is reserved.
func insertLength(to []byte, start int) []byte {
	var space [10]byte
	return slices.Replace(to, start-1, start, protowire.AppendVarint(space[:0], uint64(len(to)-start))...)
}

// appendValue appends a value or an element without its tag.
func (f *wireField) appendValue(to []byte, s *sdk.Schema, value any) ([]byte, bool) {
	if f.message != nil {
		out, ok := f.message.append(append(to, 0), value)
		return insertLength(out, len(to)+1), ok
	}
	switch v := value.(type) {
	case bool:
		return protowire.AppendVarint(to, protowire.EncodeBool(v)), f.kind == protoreflect.BoolKind
	case int:
		return f.appendInteger(to, int64(v))
	case int8:
		return f.appendInteger(to, int64(v))
	case int16:
		return f.appendInteger(to, int64(v))
	case int32:
		return f.appendInteger(to, int64(v))
	case int64:
		return f.appendInteger(to, v)
	case float32:
		ok := f.kind == protoreflect.FloatKind && !math.IsNaN(float64(v))
		return protowire.AppendFixed32(to, math.Float32bits(v)), ok
	case float64:
		return protowire.AppendFixed64(to, math.Float64bits(v)), f.kind == protoreflect.DoubleKind && !math.IsNaN(v)
	case []byte:
		return protowire.AppendBytes(to, v), f.kind == protoreflect.BytesKind
	case string:
		return f.appendText(to, v)
	case sdk.Decimal:
		return f.appendText(to, v.String())
	case time.Time:
		if f.role == wireTimestamp {
			isInstant := s == nil || (s.Name != sdk.DateName && s.Name != sdk.TimeName)
			return appendTimestamp(to, v), isInstant && v.UTC().Year() >= 1 && v.UTC().Year() <= 9999
		}
		text, _ := sdk.JSON{TimesAsText: true}.Append(nil, sdk.Data{Schema: s, Value: v}) // every time has a text
		return f.appendText(to, string(bytes.Trim(text, `"`)))
	}
	return to, false
}

func (f *wireField) appendText(to []byte, text string) ([]byte, bool) {
	if f.kind != protoreflect.EnumKind {
		return protowire.AppendString(to, text), f.kind == protoreflect.StringKind && utf8.ValidString(text)
	}
	symbol := f.Enum().Values().ByName(protoreflect.Name(text))
	if symbol == nil {
		return to, false
	}
	return protowire.AppendVarint(to, uint64(symbol.Number())), true
}

func (f *wireField) appendInteger(to []byte, n int64) ([]byte, bool) {
	switch f.kind {
	case protoreflect.Int64Kind:
		return protowire.AppendVarint(to, uint64(n)), true
	case protoreflect.Int32Kind:
		return protowire.AppendVarint(to, uint64(n)), n == int64(int32(n))
	case protoreflect.Uint64Kind:
		return protowire.AppendVarint(to, uint64(n)), n >= 0
	case protoreflect.Uint32Kind:
		return protowire.AppendVarint(to, uint64(n)), n == int64(uint32(n))
	case protoreflect.Sint64Kind:
		return protowire.AppendVarint(to, protowire.EncodeZigZag(n)), true
	case protoreflect.Sint32Kind:
		return protowire.AppendVarint(to, protowire.EncodeZigZag(n)), n == int64(int32(n))
	}
	return to, false
}

func appendTimestamp(to []byte, at time.Time) []byte {
	to = append(to, 0)
	start := len(to)
	for i, n := range [...]int64{at.Unix(), int64(at.Nanosecond())} {
		if n != 0 {
			to = protowire.AppendVarint(protowire.AppendTag(to, protowire.Number(i+1), protowire.VarintType), uint64(n))
		}
	}
	return insertLength(to, start)
}

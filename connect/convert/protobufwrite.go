package convert

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/moldau/moldau/connect/avro"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/serde"
)

func (p *protobufFormat) write(codec *serde.Codec, d sdk.Data) ([]byte, error) {
	m, known := p.writers[codec]
	if !known {
		first := firstMessage(codec)
		if first != nil {
			m = wireMessages{}.of(first)
		}
		remember(p.writers, codec, m)
	}
	if m != nil {
		payload, ok := m.append(append(p.buffer[:0], firstMessageIndex), d.Value)
		if ok {
			p.buffer = payload
			return payload, nil
		}
	}
	return writeThroughJSON(codec, d)
}

// firstMessageIndex starts a payload that holds the first message type of its schema.
const firstMessageIndex = 0

func writeThroughJSON(codec *serde.Codec, d sdk.Data) ([]byte, error) {
	value, err := protobufValue(firstMessage(codec), d.Schema, d.Value)
	if err != nil {
		return nil, err
	}
	text, err := sdk.JSON{}.Append(nil, sdk.Data{Value: value})
	if err != nil {
		return nil, err
	}
	return codec.FromJSON(text)
}

// protobufValue prepares a value for the JSON mapping. to is the message type that receives the
// value or its elements, or nil if that type is not a message.
func protobufValue(to protoreflect.MessageDescriptor, s *sdk.Schema, value any) (out any, err error) {
	switch v := value.(type) {
	case *sdk.Struct:
		if holdsJSON(to) {
			return sdk.Plain(v), nil
		}
		return protobufFields(to, v)
	case []any:
		list := make([]any, len(v))
		for i := 0; i < len(v) && err == nil; i++ {
			list[i], err = protobufValue(to, elemOf(s), v[i])
		}
		return list, err
	case map[string]any:
		members := map[string]any{}
		for _, name := range sdk.SortedKeys(v) {
			if members[name], err = protobufValue(to, elemOf(s), v[name]); err != nil {
				return nil, err
			}
		}
		return members, nil
	case string:
		if holdsJSON(to) && (to.Name() != "Value" || s != nil && s.Name == jsonName) {
			return sdk.ParseJSON([]byte(v))
		}
	case sdk.Decimal:
		return v.String(), nil
	case time.Time:
		text, err := sdk.JSON{TimesAsText: true}.Append(nil, sdk.Data{Schema: s, Value: v})
		return string(bytes.Trim(text, `"`)), err
	}
	return value, nil
}

// holdsJSON reports whether a message type is Struct, ListValue or Value.
func holdsJSON(d protoreflect.MessageDescriptor) bool {
	return d != nil && d.ParentFile().Path() == "google/protobuf/struct.proto"
}

// protobufFields prepares the fields of a struct. It omits null fields.
func protobufFields(to protoreflect.MessageDescriptor, v *sdk.Struct) (map[string]any, error) {
	out := make(map[string]any, len(v.Values))
	for i, f := range v.Schema.Fields {
		name, value := avro.Name(f.Name), v.Values[i]
		if value == nil && !f.Schema.Optional {
			value = f.Schema.Default
		}
		var inner protoreflect.MessageDescriptor
		var nulls protoreflect.FieldDescriptor
		var enum protoreflect.EnumDescriptor
		var float sdk.Type
		if to != nil {
			if field := to.Fields().ByName(protoreflect.Name(name)); field != nil {
				nulls = nullsOf(field)
				if field.IsMap() {
					field = field.MapValue()
				}
				inner = field.Message()
				enum = field.Enum()
				float = floatType(field.Kind())
			}
		}
		if nulls != nil {
			value, out[string(nulls.Name())] = withoutNulls(value)
		}
		if value == nil {
			continue
		}
		err := checkFloats(float, value)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", f.Name, err)
		}
		if out[name], err = protobufValue(inner, f.Schema, value); err != nil {
			return nil, fmt.Errorf("%s: %w", f.Name, err)
		}
		if enum != nil && !enum.IsClosed() {
			out[name] = withEnumNumbers(out[name])
		}
	}
	return out, nil
}

// floatType returns the Connect type for a floating-point field, or 0 for any other field.
func floatType(kind protoreflect.Kind) sdk.Type {
	switch kind {
	case protoreflect.FloatKind:
		return sdk.Float32
	case protoreflect.DoubleKind:
		return sdk.Float64
	}
	return 0
}

// checkFloats returns an error if a field of a floating-point type would round a value or its elements. The JSON
// mapping would not report that.
func checkFloats(t sdk.Type, value any) error {
	if t == 0 {
		return nil
	}
	numbers := []any{value}
	switch v := value.(type) {
	case []any:
		numbers = v
	case map[string]any:
		numbers = slices.Collect(maps.Values(v)) //det:ok any error will do
	}
	for _, n := range numbers {
		_, err := sdk.Cast(n, t)
		if err != nil {
			return err
		}
	}
	return nil
}

// withEnumNumbers converts the strings with which the reader returns the unknown numbers of an enum. It
// changes a list or a map in place.
func withEnumNumbers(value any) any {
	switch v := value.(type) {
	case string:
		number, err := strconv.ParseInt(v, 10, 32)
		if err == nil {
			return int32(number)
		}
	case []any:
		for i := range v {
			v[i] = withEnumNumbers(v[i])
		}
	case map[string]any:
		for name := range v { //det:ok the entries are independent
			v[name] = withEnumNumbers(v[name])
		}
	}
	return value
}

// withoutNulls removes the null elements of an array, and returns their positions.
func withoutNulls(value any) (rest any, positions []any) {
	list, ok := value.([]any)
	switch {
	case value == nil:
		return nil, []any{nullCollection}
	case !ok || !slices.Contains(list, nil):
		return value, nil
	}
	var kept []any
	for i, e := range list {
		if e == nil {
			positions = append(positions, i)
		} else {
			kept = append(kept, e)
		}
	}
	return kept, positions
}

// withNulls reverses withoutNulls. The positions have the type int32.
func withNulls(value any, positions []any) (any, error) {
	if len(positions) == 0 {
		return value, nil
	}
	if positions[0] == int32(nullCollection) {
		return nil, nil
	}
	rest, _ := value.([]any)
	var out []any
	for _, position := range positions {
		before := int(position.(int32)) - len(out)
		if before < 0 || before > len(rest) {
			return nil, fmt.Errorf("the position %d of a null element is out of range", position)
		}
		out, rest = append(append(out, rest[:before]...), nil), rest[before:]
	}
	return append(out, rest...), nil
}

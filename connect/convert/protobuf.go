package convert

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"math/big"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/moldau/moldau/connect/avro"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/codec/logical"
	"github.com/moldau/moldau/serde"
	"github.com/moldau/moldau/serde/schema"
)

// protobufFormat encodes values as the Protobuf JSON mapping does. Timestamps become
// google.protobuf.Timestamp. Dates, times of day and decimals become strings. Field options record
// the Connect types, so that a sink receives the values that the source produced.
type protobufFormat struct {
	readers map[messageUse]*structReader
	writers map[*serde.Codec]*wireMessage
	buffer  []byte // holds the last result of write

	uint64Mapping string // empty for the default
}

// messageUse identifies a message type by its schema and by the indexes with which a payload starts.
type messageUse struct {
	codec   *serde.Codec
	indexes string
}

var uint64Key = sdk.Key{Name: "uint64.mapping", OneOf: []string{"int64", "decimal"},
	Doc: "The type that sinks receive for Protobuf uint64 and fixed64 fields. The default is int64, and rejects " +
		"values from 2^63. If int64 is set explicitly, they become negative."}

var errUnsigned = errors.New("the unsigned number does not fit into int64")

func newProtobufFormat(c *sdk.Config) format {
	return &protobufFormat{
		readers: map[messageUse]*structReader{}, writers: map[*serde.Codec]*wireMessage{},
		uint64Mapping: c.Lower(uint64Key.Name),
	}
}

func (*protobufFormat) kind() schema.Type { return schema.Protobuf }

func (p *protobufFormat) read(codec *serde.Codec, payload []byte) (sdk.Data, error) {
	start := indexesLength(payload)
	use := messageUse{codec, string(payload[:start])}
	reader := p.readers[use]
	if reader != nil {
		value, ok := reader.read(payload[start:])
		if ok {
			return sdk.Data{Schema: reader.schema, Value: value}, nil
		}
	}
	var m proto.Message
	if err := codec.Unmarshal(payload, &m); err != nil {
		return sdk.Data{}, err
	}
	r := m.ProtoReflect()
	if reader == nil {
		s, err := p.fromMessage(r.Descriptor(), 0)
		if err != nil {
			return sdk.Data{}, err
		}
		reader = p.newStructReader(wireMessages{}.of(r.Descriptor()), s)
		remember(p.readers, use, reader)
	}
	value, err := p.messageValue(reader.schema, r)
	return sdk.Data{Schema: reader.schema, Value: value}, err
}

// indexesLength returns the size of the message indexes with which a payload starts, or 0 if they are incomplete.
func indexesLength(payload []byte) int {
	count, length := binary.Varint(payload)
	for ; count > 0 && length > 0; count-- {
		_, n := binary.Varint(payload[length:])
		if n <= 0 {
			return 0
		}
		length += n
	}
	return max(length, 0)
}

func (p *protobufFormat) fromMessage(d protoreflect.MessageDescriptor, depth int) (*sdk.Schema, error) {
	if depth > schemaDepthMax {
		return nil, fmt.Errorf("message %s %w", d.FullName(), avro.ErrRecursive)
	}
	s := &sdk.Schema{Type: sdk.Object, Name: string(d.FullName())}
	for i := range d.Fields().Len() {
		f := d.Fields().Get(i)
		if listsNulls(f) {
			continue
		}
		one := f
		if f.IsMap() {
			one = f.MapValue()
		}
		inner, err := p.fromField(one, depth)
		if err == nil {
			inner, err = restore(inner, logical.FieldParameters(f))
		}
		if err != nil {
			return nil, err
		}
		switch {
		case f.IsMap():
			inner = &sdk.Schema{Type: sdk.Map, Elem: inner}
		case f.IsList():
			inner = &sdk.Schema{Type: sdk.Array, Elem: inner}
		case f.HasPresence():
			inner = inner.AsOptional()
		}
		if nullsOf(f) != nil {
			inner.Optional, inner.Elem.Optional = true, f.IsList()
		}
		s.Fields = append(s.Fields, sdk.Field{Name: string(f.Name()), Schema: inner})
	}
	return s, nil
}

func (p *protobufFormat) fromField(f protoreflect.FieldDescriptor, depth int) (*sdk.Schema, error) {
	switch f.Kind() {
	case protoreflect.BoolKind:
		return sdk.Required(sdk.Boolean), nil
	case protoreflect.Int32Kind, protoreflect.Sint32Kind, protoreflect.Sfixed32Kind:
		return sdk.Required(sdk.Int32), nil
	case protoreflect.FloatKind:
		return sdk.Required(sdk.Float32), nil
	case protoreflect.DoubleKind:
		return sdk.Required(sdk.Float64), nil
	case protoreflect.StringKind, protoreflect.EnumKind:
		return sdk.Required(sdk.String), nil
	case protoreflect.BytesKind:
		return sdk.Required(sdk.Bytes), nil
	case protoreflect.Uint64Kind, protoreflect.Fixed64Kind:
		if p.uint64Mapping == "decimal" {
			return sdk.DecimalSchema(0), nil
		}
	case protoreflect.MessageKind, protoreflect.GroupKind:
		if scalar, ok := scalarOf(f.Message()); ok {
			if t, declared := logical.DeclaredDecimal(f); declared {
				s := sdk.DecimalSchema(int32(t.Scale))
				_, err := s.Scale()
				return s, err
			}
			return scalar.schema(), nil
		}
		return p.fromMessage(f.Message(), depth+1)
	}
	return sdk.Required(sdk.Int64), nil
}

func (p *protobufFormat) messageValue(s *sdk.Schema, m protoreflect.Message) (any, error) {
	out := sdk.NewStruct(s)
	for i, f := range s.Fields {
		d := m.Descriptor().Fields().ByName(protoreflect.Name(f.Name))
		var err error
		switch {
		case d.HasPresence() && !m.Has(d):
		case d.IsMap():
			values := map[string]any{}
			m.Get(d).Map().Range(func(k protoreflect.MapKey, v protoreflect.Value) bool {
				values[k.String()], err = p.fieldValue(f.Schema.Elem, d.MapValue(), v)
				return err == nil
			})
			out.Values[i] = values
		case d.IsList():
			list := m.Get(d).List()
			values := make([]any, list.Len())
			for at := 0; at < len(values) && err == nil; at++ {
				values[at], err = p.fieldValue(f.Schema.Elem, d, list.Get(at))
			}
			out.Values[i] = values
		default:
			out.Values[i], err = p.fieldValue(f.Schema, d, m.Get(d))
		}
		if nulls := nullsOf(d); nulls != nil && err == nil {
			list := m.Get(nulls).List()
			positions := make([]any, list.Len())
			for at := range positions {
				positions[at] = list.Get(at).Interface()
			}
			out.Values[i], err = withNulls(out.Values[i], positions)
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", f.Name, err)
		}
	}
	return out, nil
}

func (p *protobufFormat) fieldValue(s *sdk.Schema, d protoreflect.FieldDescriptor, v protoreflect.Value) (any, error) {
	switch d.Kind() {
	case protoreflect.MessageKind, protoreflect.GroupKind:
		if s.Name == sdk.DecimalName {
			return scaledDecimalValue(s, v.Message())
		}
		if s.Type != sdk.Object {
			return scalarMessages[d.Message().FullName()].value(v.Message())
		}
		return p.messageValue(s, v.Message())
	case protoreflect.EnumKind:
		if e := d.Enum().Values().ByNumber(v.Enum()); e != nil {
			return string(e.Name()), nil
		}
		return fmt.Sprint(v.Enum()), nil
	case protoreflect.Uint32Kind, protoreflect.Fixed32Kind, protoreflect.Uint64Kind, protoreflect.Fixed64Kind:
		if s.Name == sdk.DecimalName {
			return sdk.Decimal{Unscaled: new(big.Int).SetUint64(v.Uint())}, nil
		}
		if v.Uint() > math.MaxInt64 && p.uint64Mapping == "" {
			return nil, errUnsigned
		}
		return int64(v.Uint()), nil
	case protoreflect.StringKind:
		return stringValue(s, v.String())
	}
	if s.Type == sdk.Int8 || s.Type == sdk.Int16 {
		return sdk.Cast(v.Int(), s.Type)
	}
	return v.Interface(), nil
}

// stringValue parses the types that protobufValue writes as strings.
func stringValue(s *sdk.Schema, text string) (any, error) {
	switch s.Name {
	case sdk.DecimalName:
		return shapeDecimal(s, json.Number(text))
	case sdk.TimeName:
		at, err := time.Parse("15:04:05.999999999", text)
		return at.AddDate(1970, 0, 0), err
	case sdk.DateName: // time.Parse accepts only years of four digits
		var year, month, day int
		_, err := fmt.Sscanf(text, "%d-%d-%d", &year, &month, &day)
		at := time.Date(year, time.Month(month), day, 0, 0, 0, 0, time.UTC)
		if err != nil || at.Format(time.DateOnly) != text {
			return nil, fmt.Errorf("%.60q is not a valid date", text)
		}
		return at, nil
	}
	return text, nil
}

func elemOf(s *sdk.Schema) *sdk.Schema {
	if s == nil {
		return nil
	}
	return s.Elem
}

package ksqltest

import (
	"encoding/binary"
	"fmt"
	"strconv"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"

	"github.com/moldau/moldau/internal/schema/tree"
	"github.com/moldau/moldau/serde/schema"
	"github.com/moldau/moldau/sql/internal/format"
)

func protoMessages(s format.Schema) protoreflect.MessageDescriptors {
	return must(must(s.Parse()).(*schema.ProtobufSchema).Descriptor()).Messages()
}

// encodeProto encodes an input as the top-level message with a name, or else as the first message.
func encodeProto(v *tree.Value, s format.Schema, name string, framed bool) []byte {
	messages, index := protoMessages(s), 0
	if named := messages.ByName(protoreflect.FullName(name).Name()); named != nil {
		index = named.Index()
	}
	out := []byte{}
	if framed {
		out = binary.AppendVarint(binary.AppendVarint(out, 1), int64(index))
	}
	m := dynamicpb.NewMessage(messages.Get(index))
	setFields(m, v)
	return must(proto.MarshalOptions{}.MarshalAppend(out, m))
}

func decodeProto(payload []byte, s format.Schema, framed bool) any {
	next := func() int {
		n, size := binary.Varint(payload)
		payload = payload[max(size, 0):]
		return int(n)
	}
	list := protoMessages(s)
	descriptor := list.Get(0)
	if framed {
		for count := next(); count > 0; count-- {
			descriptor = list.Get(next())
			list = descriptor.Messages()
		}
	}
	m := dynamicpb.NewMessage(descriptor)
	if err := proto.Unmarshal(payload, m); err != nil || len(m.GetUnknown()) > 0 {
		failf("the value is not a message of its schema: %v", err)
	}
	return fromMessage(m)
}

// oneofName returns the name of the object that holds a field in the cases, or "".
func oneofName(f protoreflect.FieldDescriptor) string {
	if o := f.ContainingOneof(); o != nil && !o.IsSynthetic() {
		return fmt.Sprintf("%s_%d", o.Name(), o.Index())
	}
	return ""
}

func setFields(m protoreflect.Message, v *tree.Value) {
	for fields, i := m.Descriptor().Fields(), 0; i < fields.Len(); i++ {
		f, holder := fields.Get(i), v
		if name := oneofName(f); name != "" {
			holder = member(v, name)
		}
		switch field := member(holder, string(f.Name())); {
		case field.Kind == tree.Null:
		case f.IsMap():
			for _, e := range field.Members {
				key := toProto(&tree.Value{Text: e.Name}, f.MapKey())
				m.Mutable(f).Map().Set(key.MapKey(), toProto(&e.Value, f.MapValue()))
			}
		case f.IsList():
			if field.Kind == tree.Object {
				field = entries(field)
			}
			for _, e := range field.Members {
				m.Mutable(f).List().Append(toProto(&e.Value, f))
			}
		default:
			m.Set(f, toProto(field, f))
		}
	}
}

func toProto(v *tree.Value, f protoreflect.FieldDescriptor) protoreflect.Value {
	integer := func() int64 { return must(strconv.ParseInt(v.Text, 10, 64)) }
	switch f.Kind() {
	case protoreflect.MessageKind:
		m := dynamicpb.NewMessage(f.Message())
		setMessage(m, v)
		return protoreflect.ValueOfMessage(m)
	case protoreflect.BoolKind:
		return protoreflect.ValueOfBool(v.Text == "true")
	case protoreflect.StringKind:
		return protoreflect.ValueOfString(scalarText(v))
	case protoreflect.BytesKind:
		return protoreflect.ValueOfBytes(inputBytes(v, false, 0))
	case protoreflect.EnumKind:
		return protoreflect.ValueOfEnum(f.Enum().Values().ByName(protoreflect.Name(v.Text)).Number())
	case protoreflect.FloatKind:
		return protoreflect.ValueOfFloat32(float32(must(strconv.ParseFloat(v.Text, 32))))
	case protoreflect.DoubleKind:
		return protoreflect.ValueOfFloat64(must(strconv.ParseFloat(v.Text, 64)))
	case protoreflect.Int32Kind, protoreflect.Sint32Kind, protoreflect.Sfixed32Kind:
		return protoreflect.ValueOfInt32(int32(integer()))
	case protoreflect.Uint32Kind, protoreflect.Fixed32Kind:
		return protoreflect.ValueOfUint32(uint32(integer()))
	case protoreflect.Uint64Kind, protoreflect.Fixed64Kind:
		return protoreflect.ValueOfUint64(uint64(integer()))
	}
	return protoreflect.ValueOfInt64(integer())
}

func isWrapper(d protoreflect.MessageDescriptor) bool {
	return d.ParentFile().Path() == "google/protobuf/wrappers.proto"
}

const millisPerDay = 24 * 60 * 60 * 1000

// setMessage fills a message. The cases write times, decimals and wrapped values as scalars.
func setMessage(m protoreflect.Message, v *tree.Value) {
	fields := m.Descriptor().Fields()
	set := func(values ...int) {
		for i, n := range values {
			m.Set(fields.Get(i), toProto(&tree.Value{Text: strconv.Itoa(n)}, fields.Get(i)))
		}
	}
	at := func(unit int64) time.Time { return time.UnixMilli(unit * must(strconv.ParseInt(v.Text, 10, 64))).UTC() }
	switch m.Descriptor().FullName() {
	case "google.protobuf.Timestamp":
		set(int(at(1).Unix()), at(1).Nanosecond())
	case "google.type.TimeOfDay":
		set(at(1).Hour(), at(1).Minute(), at(1).Second(), at(1).Nanosecond())
	case "google.type.Date":
		year, month, day := at(millisPerDay).Date()
		set(year, int(month), day)
	case "confluent.type.Decimal":
		d, _ := parseDecimal(v.Text)
		m.Set(fields.Get(0), protoreflect.ValueOfBytes(inputBytes(v, true, d.scale)))
		m.Set(fields.Get(2), protoreflect.ValueOfInt32(int32(d.scale)))
	default:
		if isWrapper(m.Descriptor()) {
			v = new(object(tree.Member{Name: "value", Value: *v}))
		}
		setFields(m, v)
	}
}

func fromMessage(m protoreflect.Message) any {
	fields := m.Descriptor().Fields()
	part := func(i int) int { return int(m.Get(fields.Get(i)).Int()) }
	switch m.Descriptor().FullName() {
	case "google.protobuf.Timestamp":
		return time.Unix(int64(part(0)), int64(part(1))).UnixMilli()
	case "google.type.TimeOfDay":
		return time.Date(1970, 1, 1, part(0), part(1), part(2), part(3), time.UTC).UnixMilli()
	case "google.type.Date":
		return time.Date(part(0), time.Month(part(1)), part(2), 0, 0, 0, 0, time.UTC).UnixMilli() / millisPerDay
	case "confluent.type.Decimal":
		return decimalFromBytes(m.Get(fields.Get(0)).Bytes(), part(2))
	}
	out := map[string]any{}
	for i := range fields.Len() {
		f, holder := fields.Get(i), out
		if name := oneofName(f); name != "" {
			if m.WhichOneof(f.ContainingOneof()) == nil {
				out[name] = nil
				continue
			}
			if out[name] == nil {
				out[name] = map[string]any{}
			}
			holder = out[name].(map[string]any)
		}
		holder[string(f.Name())] = fromField(m, f)
	}
	if isWrapper(m.Descriptor()) {
		return out["value"]
	}
	return out
}

func fromField(m protoreflect.Message, f protoreflect.FieldDescriptor) any {
	switch v := m.Get(f); {
	case f.IsMap():
		fields := map[string]any{}
		for key, value := range v.Map().Range {
			fields[key.String()] = fromProto(value, f.MapValue())
		}
		return fields
	case f.IsList():
		list := make([]any, v.List().Len())
		for i := range list {
			list[i] = fromProto(v.List().Get(i), f)
		}
		if f.Message() != nil && strings.HasSuffix(string(f.Message().Name()), "Entry") {
			return fromEntries(list)
		}
		return list
	case f.HasPresence() && !m.Has(f):
		return nil
	default:
		return fromProto(v, f)
	}
}

func fromProto(v protoreflect.Value, f protoreflect.FieldDescriptor) any {
	switch value := v.Interface().(type) {
	case protoreflect.Message:
		return fromMessage(value)
	case protoreflect.EnumNumber:
		return string(f.Enum().Values().ByNumber(value).Name())
	case int32:
		return v.Int()
	case uint32, uint64:
		return int64(v.Uint())
	case float32:
		return v.Float()
	default:
		return value
	}
}

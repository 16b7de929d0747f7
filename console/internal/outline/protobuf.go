package outline

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/moldau/moldau/internal/schema/tree"
	"github.com/moldau/moldau/serde/schema"
)

// firstMessage returns the message that the console serializes.
func firstMessage(s *schema.ProtobufSchema) (protoreflect.MessageDescriptor, error) {
	file, err := s.Descriptor()
	if err != nil {
		return nil, err
	}
	if file.Messages().Len() == 0 {
		return nil, errors.New("the schema has no message")
	}
	return file.Messages().Get(0), nil
}

// isStandard reports whether a message is one of the types that every registry bundles.
func isStandard(m protoreflect.MessageDescriptor) bool {
	p := m.ParentFile().Package()
	return p == "google.protobuf" || p == "google.type" || p == "confluent.type"
}

func protobufStructure(m protoreflect.MessageDescriptor) structure {
	return structure{m.FullName(), func() (fields []Field) {
		for i := range m.Fields().Len() {
			fields = append(fields, protobufRow(m.Fields().Get(i)))
		}
		return fields
	}}
}

func protobufRow(f protoreflect.FieldDescriptor) Field {
	row := Field{Name: string(f.Name()), Type: protobufTypeName(f), Required: f.Cardinality() == protoreflect.Required}
	row.jsonName = f.JSONName()
	row.open = f.IsMap() || (f.Message() != nil && isStandard(f.Message()))
	item, oneof := f, f.ContainingOneof()
	switch {
	case f.IsMap():
		item = f.MapValue()
		row.Type = "map<" + protobufTypeName(f.MapKey()) + ", " + protobufTypeName(item) + ">"
	case f.IsList():
		row.Type = "repeated " + row.Type
	case oneof != nil && !oneof.IsSynthetic():
		row.Type += " (oneof " + string(oneof.Name()) + ")"
	}
	if f.HasDefault() {
		row.Default = fmt.Sprint(f.Default().Interface())
		if f.Enum() != nil {
			row.Default = string(f.DefaultEnumValue().Name())
		}
	}
	if item.Message() != nil && !isStandard(item.Message()) {
		row.nested = []structure{protobufStructure(item.Message())}
	}
	return row
}

func protobufTypeName(f protoreflect.FieldDescriptor) string {
	switch {
	case f.Message() != nil:
		return string(f.Message().Name())
	case f.Enum() != nil:
		var names []string
		for i := range f.Enum().Values().Len() {
			names = append(names, string(f.Enum().Values().Get(i).Name()))
		}
		return enumType(names)
	}
	return f.Kind().String()
}

func (g *sampler) protobufMessage(m protoreflect.MessageDescriptor) (tree.Value, bool) {
	if g.open[m.FullName()] {
		return tree.Value{}, false
	}
	g.open[m.FullName()] = true
	defer delete(g.open, m.FullName())
	message := tree.Value{Kind: tree.Object}
	chosen := map[protoreflect.OneofDescriptor]bool{}
	for i := range m.Fields().Len() {
		f := m.Fields().Get(i)
		required, oneof := f.Cardinality() == protoreflect.Required, f.ContainingOneof()
		if !required && !g.rich() || oneof != nil && chosen[oneof] {
			continue
		}
		v, ok := g.protobufField(f)
		if ok && g.spend(len(f.JSONName())) {
			message.Members = append(message.Members, tree.Member{Name: f.JSONName(), Value: v})
			chosen[oneof] = true
		} else if required {
			return tree.Value{}, false
		}
	}
	return message, true
}

func (g *sampler) protobufField(f protoreflect.FieldDescriptor) (tree.Value, bool) {
	item, kind, name := f, tree.Array, ""
	if f.IsMap() {
		key, _ := g.protobufValue(f.MapKey()) // a key is a scalar
		item, kind, name = f.MapValue(), tree.Object, key.Text
	}
	v, ok := g.protobufValue(item)
	switch {
	case !f.IsMap() && !f.IsList():
		return v, ok
	case !ok:
		return tree.Value{Kind: kind}, true
	}
	return single(kind, name, v), true
}

func (g *sampler) protobufValue(f protoreflect.FieldDescriptor) (tree.Value, bool) {
	switch f.Kind() {
	case protoreflect.BoolKind:
		return boolean(), true
	case protoreflect.StringKind:
		return text(sampleText), true
	case protoreflect.BytesKind:
		return text("AA=="), true
	case protoreflect.FloatKind, protoreflect.DoubleKind:
		return number("0.0"), true
	case protoreflect.EnumKind:
		name := string(f.Enum().Values().Get(0).Name())
		return text(name), g.spend(len(name))
	case protoreflect.MessageKind, protoreflect.GroupKind:
		if !g.spend(0) {
			return tree.Value{}, false
		}
		if isStandard(f.Message()) {
			return g.protobufStandard(f.Message())
		}
		return g.protobufMessage(f.Message())
	}
	return number("0"), true
}

// protobufStandard returns a bundled type. Most of these types have a JSON form other than their fields.
func (g *sampler) protobufStandard(m protoreflect.MessageDescriptor) (tree.Value, bool) {
	switch m.FullName() {
	case "google.protobuf.Timestamp", "google.type.DateTime":
		return text(g.now.Format(time.RFC3339)), true
	case "google.type.Date":
		return text(g.now.Format(time.DateOnly)), true
	case "google.type.TimeOfDay":
		return text(g.now.Format(time.TimeOnly)), true
	case "google.protobuf.Duration":
		return text("1s"), true
	case "google.protobuf.FieldMask", "google.protobuf.Value":
		return text(sampleText), true
	case "google.protobuf.Any", "google.protobuf.Struct":
		return tree.Value{Kind: tree.Object}, true
	case "google.protobuf.ListValue":
		return tree.Value{Kind: tree.Array}, true
	case "google.type.Decimal", "confluent.type.Decimal":
		return number("0"), true
	case "google.type.Money":
		money := single(tree.Object, "currencyCode", text("EUR"))
		money.Set("amount", number("0"))
		return money, true
	}
	if strings.HasSuffix(m.ParentFile().Path(), "/wrappers.proto") && m.Fields().Len() == 1 {
		return g.protobufValue(m.Fields().Get(0))
	}
	return g.protobufMessage(m)
}

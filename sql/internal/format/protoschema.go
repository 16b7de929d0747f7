package format

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/moldau/moldau/internal/codec/logical"
	"github.com/moldau/moldau/serde/schema"
	"github.com/moldau/moldau/sql/internal/types"
)

// The bundled messages that correspond to one SQL value.
const (
	timestampMessage = "google.protobuf.Timestamp"
	dateMessage      = "google.type.Date"
	timeMessage      = "google.type.TimeOfDay"
	decimalMessage   = "confluent.type.Decimal"
)

// defaultMessage starts the names of generated messages, which are numbered.
const defaultMessage = "ConnectDefault"

// generateProto returns the schema that ksqlDB registers for a struct.
func generateProto(root *types.Type, s Spec) (string, error) {
	g := protoGenerator{nullable: s.Nullable, imports: map[string]bool{}}
	text, name := "syntax = \"proto3\";\n", s.FullName
	if name == "" || strings.HasPrefix(name, defaultMessage) {
		name = g.nextName()
	} else if g.err = checkFullName(name); strings.Contains(name, ".") {
		dot := strings.LastIndexByte(name, '.')
		text, name = text+"package "+name[:dot]+";\n", name[dot+1:]
	}
	message := g.message(name, root)
	for _, path := range slices.Sorted(maps.Keys(g.imports)) {
		text += fmt.Sprintf("import %q;\n", path)
	}
	return text + message, g.err
}

type protoGenerator struct {
	nullable Nullable
	imports  map[string]bool
	count    int // of the generated names
	err      error
}

func (g *protoGenerator) nextName() string {
	g.count++
	return fmt.Sprint(defaultMessage, g.count)
}

func (g *protoGenerator) message(name string, t *types.Type) string {
	g.err = cmp.Or(g.err, checkNames(Protobuf, t))
	var fields, nested strings.Builder
	for i, f := range t.Fields {
		label, elem, typeName, options := "", f.Type, "", ""
		if elem.Kind == types.KindArray {
			label, elem = "repeated ", elem.Elem
			if elem.Kind == types.KindArray || elem.Kind == types.KindMap {
				g.err = cmp.Or(g.err, unsuitable("Protobuf cannot hold field %s, which is an array of arrays or maps", types.Quote(f.Name)))
			}
		} else if g.nullable == NullableOptional {
			label = "optional "
		}
		switch elem.Kind {
		case types.KindMap:
			label, typeName = "repeated ", g.nextName()+"Entry"
			nested.WriteString(g.message(typeName, entryType(elem)))
		case types.KindStruct:
			typeName = g.nextName()
			nested.WriteString(g.message(typeName, elem))
		case types.KindDecimal:
			options = fmt.Sprintf(` [(confluent.field_meta) = {params: [{key: "precision", value: "%d"}, {key: "scale", value: "%d"}]}]`, elem.Precision, elem.Scale)
			fallthrough
		default:
			typeName = g.scalar(elem.Kind)
		}
		fmt.Fprintf(&fields, "%s%s %s = %d%s;\n", label, typeName, identifierOf(f.Name), i+1, options)
	}
	return "message " + name + " {\n" + fields.String() + nested.String() + "}\n"
}

func (g *protoGenerator) scalar(kind types.Kind) string {
	bundled := func(name, path string) string {
		g.imports[path] = true
		return name
	}
	plain, wrapper := "string", "String"
	switch kind {
	case types.KindDecimal:
		return bundled(decimalMessage, "confluent/type/decimal.proto")
	case types.KindTimestamp:
		return bundled(timestampMessage, "google/protobuf/timestamp.proto")
	case types.KindDate:
		return bundled(dateMessage, "google/type/date.proto")
	case types.KindTime:
		return bundled(timeMessage, "google/type/timeofday.proto")
	case types.KindBoolean:
		plain, wrapper = "bool", "Bool"
	case types.KindInt:
		plain, wrapper = "int32", "Int32"
	case types.KindBigInt:
		plain, wrapper = "int64", "Int64"
	case types.KindDouble:
		plain, wrapper = "double", "Double"
	case types.KindBytes:
		plain, wrapper = "bytes", "Bytes"
	}
	if g.nullable == NullableWrapper {
		return bundled("google.protobuf."+wrapper+"Value", "google/protobuf/wrappers.proto")
	}
	return plain
}

// findMessage returns the message with a full or simple name, or the first message if name is empty.
func findMessage(s *schema.ProtobufSchema, name string) (protoreflect.MessageDescriptor, error) {
	file, err := s.Descriptor()
	if err != nil {
		return nil, err
	}
	indexes, ok := s.File.MessageIndexes(name)
	if !ok {
		indexes, ok = s.File.MessageIndexes(s.File.Package + "." + name)
	}
	if !ok && name != "" && !strings.HasPrefix(name, defaultMessage) {
		return nil, fmt.Errorf("it has no message %s", name)
	} else if !ok {
		indexes = []int{0}
	}
	return messageAt(file, indexes)
}

// messageAt returns the message at a path of indexes into nested declarations.
func messageAt(file protoreflect.FileDescriptor, indexes []int) (m protoreflect.MessageDescriptor, err error) {
	list := file.Messages()
	for _, index := range indexes {
		declared := declaredMessages(list)
		if index < 0 || index >= len(declared) {
			return nil, errors.New("the schema has no message with the given index")
		}
		m = declared[index]
		list = m.Messages()
	}
	return m, nil
}

// declaredMessages returns the messages without the entries that the compiler adds for maps.
func declaredMessages(list protoreflect.MessageDescriptors) (declared []protoreflect.MessageDescriptor) {
	for i := range list.Len() {
		if m := list.Get(i); !m.IsMapEntry() {
			declared = append(declared, m)
		}
	}
	return declared
}

// protoMember is a field of a message, or a oneof. A oneof corresponds to a struct of its fields.
type protoMember struct {
	name   string
	fields []protoreflect.FieldDescriptor
	oneof  bool
}

// protoMembers returns the members of a message, with the oneofs first as in ksqlDB.
func protoMembers(m protoreflect.MessageDescriptor) (members []protoMember) {
	for i := range m.Oneofs().Len() {
		if o := m.Oneofs().Get(i); !o.IsSynthetic() {
			member := protoMember{name: fmt.Sprintf("%s_%d", o.Name(), i), oneof: true}
			for j := range o.Fields().Len() {
				member.fields = append(member.fields, o.Fields().Get(j))
			}
			members = append(members, member)
		}
	}
	for i := range m.Fields().Len() {
		if f := m.Fields().Get(i); f.ContainingOneof() == nil || f.ContainingOneof().IsSynthetic() {
			members = append(members, protoMember{name: string(f.Name()), fields: []protoreflect.FieldDescriptor{f}})
		}
	}
	return members
}

// protoBinding connects a field of a message to a field of a struct.
type protoBinding struct {
	field protoreflect.FieldDescriptor
	t     *types.Type
	index int // in the struct
	inner int // in the struct of a oneof, or -1
}

// bindProto matches the fields of a message and a struct. The fields of a oneof match the fields of
// the oneof's struct if there is one, and otherwise fields of t itself.
func bindProto(m protoreflect.MessageDescriptor, t *types.Type) (bindings []protoBinding) {
	names := make([]string, m.Fields().Len())
	for i := range names {
		names[i] = string(m.Fields().Get(i).Name())
	}
	for _, member := range protoMembers(m) {
		outer := fieldFor(t, member.name, names)
		for _, f := range member.fields {
			if member.oneof && outer >= 0 {
				oneof := t.Fields[outer].Type
				if inner := fieldFor(oneof, string(f.Name()), names); inner >= 0 {
					bindings = append(bindings, protoBinding{f, oneof.Fields[inner].Type, outer, inner})
				}
			} else if index := fieldFor(t, string(f.Name()), names); index >= 0 {
				bindings = append(bindings, protoBinding{f, t.Fields[index].Type, index, -1})
			}
		}
	}
	return bindings
}

func isRepeated(f protoreflect.FieldDescriptor) bool { return f.Cardinality() == protoreflect.Repeated }

// protoEntry returns the key and value of a repeated field that can represent a map, or nil.
func protoEntry(f protoreflect.FieldDescriptor) (key, value protoreflect.FieldDescriptor) {
	if m := f.Message(); m != nil && isRepeated(f) && m.Fields().Len() == 2 {
		if key, value = m.Fields().ByName("key"), m.Fields().ByName("value"); key != nil && value != nil {
			return key, value
		}
	}
	return nil, nil
}

// wrapped returns the field of a message such as google.protobuf.Int32Value, or nil.
func wrapped(m protoreflect.MessageDescriptor) protoreflect.FieldDescriptor {
	if m.FullName().Parent() == "google.protobuf" && strings.HasSuffix(string(m.Name()), "Value") && m.Fields().Len() == 1 {
		if f := m.Fields().ByName("value"); f != nil && f.Message() == nil {
			return f
		}
	}
	return nil
}

func protoClass(f protoreflect.FieldDescriptor) scalarClass {
	switch f.Kind() {
	case protoreflect.BoolKind:
		return boolClass
	case protoreflect.Int32Kind, protoreflect.Sint32Kind, protoreflect.Sfixed32Kind:
		return int32Class
	case protoreflect.FloatKind:
		return floatClass
	case protoreflect.DoubleKind:
		return doubleClass
	case protoreflect.StringKind, protoreflect.EnumKind:
		return stringClass
	case protoreflect.BytesKind:
		return bytesClass
	case protoreflect.MessageKind, protoreflect.GroupKind:
		return 0
	}
	return int64Class
}

// protoScalar returns the type of a field that holds one SQL value in each element, or nil.
func protoScalar(f protoreflect.FieldDescriptor) *types.Type {
	m := f.Message()
	if m == nil {
		return [...]*types.Type{boolClass: types.Boolean, int32Class: types.Int, int64Class: types.BigInt, floatClass: types.Double,
			doubleClass: types.Double, stringClass: types.String, bytesClass: types.Bytes}[protoClass(f)]
	}
	switch m.FullName() {
	case timestampMessage:
		return types.Timestamp
	case dateMessage:
		return types.Date
	case timeMessage:
		return types.Time
	case decimalMessage:
		parameters := logical.FieldParameters(f)
		return decimalOf(parameters["precision"], parameters["scale"])
	}
	if inner := wrapped(m); inner != nil {
		return protoScalar(inner)
	}
	return nil
}

func (n *inference) message(m protoreflect.MessageDescriptor) *types.Type {
	if !n.enter(m.FullName()) {
		return nil
	}
	defer n.leave()
	var fields []types.Field
	for _, member := range protoMembers(m) {
		if !member.oneof {
			fields = n.addField(fields, member.name, n.protoField(member.fields[0]))
			continue
		}
		var branches []types.Field
		for _, f := range member.fields {
			branches = n.addField(branches, string(f.Name()), n.protoField(f))
		}
		fields = n.addField(fields, member.name, types.Struct(branches...))
	}
	return types.Struct(fields...)
}

func (n *inference) protoField(f protoreflect.FieldDescriptor) *types.Type {
	if key, value := protoEntry(f); key != nil && strings.HasSuffix(string(f.Message().Name()), "Entry") {
		if !n.enter(f.Message().FullName()) {
			return nil
		}
		defer n.leave()
		return stringMapOf(n.protoField(value))
	}
	t := protoScalar(f)
	if t == nil && f.Kind() == protoreflect.MessageKind {
		t = n.message(f.Message())
	}
	if isRepeated(f) {
		return arrayOf(t)
	}
	return t
}

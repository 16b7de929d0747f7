package convert

import (
	"cmp"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// wireMessage describes a message type for the conversion between structs and Protobuf's encoding. That conversion
// covers valid values of the common types. It declines all others, which then pass through the library's dynamic
// messages. Both ways give the same result, and only the library words errors.
type wireMessage struct {
	fields []wireField // ordered by number
	byName map[string]int
}

type wireField struct {
	protoreflect.FieldDescriptor
	name     string
	number   protowire.Number
	kind     protoreflect.Kind // of the value or its elements
	repeated bool
	packed   bool
	presence bool
	message  *wireMessage // nil for a scalar
	role     wireRole
	nulls    int // the index of the result of nullsOf, or -1
}

// wireRole says what a field is in a struct.
type wireRole uint8

const (
	wireUnsupported wireRole = iota
	wirePlain
	wireTimestamp
	wireNulls // see listsNulls
)

// wireMessages holds the descriptions for one schema. An entry is nil if no value of the type is supported.
type wireMessages map[protoreflect.MessageDescriptor]*wireMessage

func (all wireMessages) of(d protoreflect.MessageDescriptor) *wireMessage {
	m, known := all[d]
	if known {
		return m
	}
	all[d] = nil // a recursive field is not supported
	// Required fields and closed enums need checks, and the bundled types have their own forms.
	if d.Syntax() != protoreflect.Proto3 || isBundled(d) {
		return nil
	}
	m = &wireMessage{byName: map[string]int{}}
	for i := range d.Fields().Len() {
		m.fields = append(m.fields, all.field(d.Fields().Get(i)))
	}
	slices.SortFunc(m.fields, func(a, b wireField) int { return cmp.Compare(a.number, b.number) })
	for i, f := range m.fields {
		m.byName[f.name] = i
	}
	for i := range m.fields {
		f := &m.fields[i]
		nulls := nullsOf(f.FieldDescriptor)
		if nulls != nil {
			f.nulls = m.byName[string(nulls.Name())]
		}
		other := d.Fields().ByJSONName(f.name)
		if other != nil && other != f.FieldDescriptor {
			return nil // the JSON mapping prefers that field
		}
	}
	all[d] = m
	return m
}

func isBundled(d protoreflect.MessageDescriptor) bool {
	switch d.ParentFile().Package() {
	case "google.protobuf", "google.type", "confluent.type":
		return true
	}
	return false
}

func (all wireMessages) field(d protoreflect.FieldDescriptor) wireField {
	f := wireField{
		FieldDescriptor: d, name: string(d.Name()), number: d.Number(), kind: d.Kind(), repeated: d.IsList(),
		packed: d.IsPacked(), presence: d.HasPresence(), nulls: -1,
	}
	oneof := d.ContainingOneof()
	switch {
	case d.IsMap(), oneof != nil && !oneof.IsSynthetic():
	case listsNulls(d):
		f.role = wireNulls
	case f.kind != messageKind:
		f.role = wirePlain
	case d.Message().FullName() == timestampMessage:
		_, isStandard := scalarOf(d.Message())
		if isStandard {
			f.role = wireTimestamp
		}
	default:
		f.message = all.of(d.Message())
		if f.message != nil {
			f.role = wirePlain
		}
	}
	return f
}

// wireType returns the encoding of a value or of one element.
func (f *wireField) wireType() protowire.Type {
	switch f.kind {
	case protoreflect.StringKind, protoreflect.BytesKind, messageKind:
		return protowire.BytesType
	case protoreflect.FloatKind, protoreflect.Fixed32Kind, protoreflect.Sfixed32Kind:
		return protowire.Fixed32Type
	case protoreflect.DoubleKind, protoreflect.Fixed64Kind, protoreflect.Sfixed64Kind:
		return protowire.Fixed64Type
	}
	return protowire.VarintType
}

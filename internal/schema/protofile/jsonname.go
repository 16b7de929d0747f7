package protofile

import (
	"slices"

	"google.golang.org/protobuf/types/descriptorpb"
)

// KeepJSONNames keeps only the explicit json_name options in a descriptor, and removes those that
// the compiler generated. Otherwise a client that fetches the descriptor and registers it again
// would create a different schema.
func (f *File) KeepJSONNames(d *descriptorpb.FileDescriptorProto) {
	for _, e := range d.GetExtension() {
		e.JsonName = nil
	}
	keepJSONNames(d.GetMessageType(), f.Messages)
}

func keepJSONNames(described []*descriptorpb.DescriptorProto, messages []*Message) {
	for _, d := range described {
		m := &Message{} // a map entry or a group, which has no message declaration
		if at := slices.IndexFunc(messages, func(m *Message) bool { return m.Name == d.GetName() }); at >= 0 {
			m = messages[at]
		}
		given := make(map[string]bool)
		for _, fields := range append([][]*Field{m.Fields}, oneofFields(m)...) {
			for _, f := range fields {
				given[f.Name] = f.JSON != nil
			}
		}
		for _, field := range slices.Concat(d.GetField(), d.GetExtension()) {
			if !given[field.GetName()] {
				field.JsonName = nil
			}
		}
		keepJSONNames(d.GetNestedType(), m.Messages)
	}
}

func oneofFields(m *Message) (lists [][]*Field) {
	for _, o := range m.Oneofs {
		lists = append(lists, o.Fields)
	}
	return lists
}

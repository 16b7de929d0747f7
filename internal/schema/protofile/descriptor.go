package protofile

import (
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
)

// FromDescriptor converts a file descriptor to a File. Python clients register schemas as
// descriptors. In the result, type names are fully qualified, and a map is a repeated message with
// the option map_entry.
func FromDescriptor(d *descriptorpb.FileDescriptorProto) *File {
	f := &File{Syntax: "proto2", Package: d.GetPackage(), Options: options(d.GetOptions())}
	switch d.GetSyntax() {
	case "proto3":
		f.Syntax = "proto3"
	case "editions":
		f.Syntax, f.Edition = "", strings.TrimPrefix(d.GetEdition().String(), "EDITION_")
	}
	public := make(map[int32]bool)
	for _, i := range d.GetPublicDependency() {
		public[i] = true
	}
	weak := make(map[int32]bool)
	for _, i := range d.GetWeakDependency() {
		weak[i] = true
	}
	for i, name := range d.GetDependency() {
		switch {
		case public[int32(i)]:
			f.PublicImports = append(f.PublicImports, name)
		case !weak[int32(i)]:
			f.Imports = append(f.Imports, name)
		}
	}
	c := converter{syntax: f.Syntax}
	for _, m := range d.GetMessageType() {
		f.Messages = append(f.Messages, c.message(m))
	}
	for _, e := range d.GetEnumType() {
		f.Enums = append(f.Enums, c.enum(e))
	}
	f.Extends = c.extends(d.GetExtension())
	for _, s := range d.GetService() {
		f.Services = append(f.Services, service(s))
	}
	return f
}

// converter converts the declarations of one file. Its syntax is empty for an edition.
type converter struct{ syntax string }

func (c *converter) message(d *descriptorpb.DescriptorProto) *Message {
	m := &Message{Name: d.GetName(), Options: options(d.GetOptions())}
	oneofs := make([]*Oneof, len(d.GetOneofDecl()))
	for i, o := range d.GetOneofDecl() {
		oneofs[i] = &Oneof{Name: o.GetName(), Options: options(o.GetOptions())}
	}
	for _, fd := range d.GetField() {
		if fd.OneofIndex != nil && !fd.GetProto3Optional() && int(fd.GetOneofIndex()) < len(oneofs) {
			f := c.field(fd)
			f.Label = ""
			o := oneofs[fd.GetOneofIndex()]
			o.Fields = append(o.Fields, f)
			continue
		}
		m.Fields = append(m.Fields, c.field(fd))
	}
	for _, o := range oneofs {
		if len(o.Fields) > 0 {
			m.Oneofs = append(m.Oneofs, o)
		}
	}
	for _, n := range d.GetNestedType() {
		m.Messages = append(m.Messages, c.message(n))
	}
	for _, e := range d.GetEnumType() {
		m.Enums = append(m.Enums, c.enum(e))
	}
	for _, r := range d.GetReservedRange() {
		m.Reserved = append(m.Reserved, Reserved{{Start: r.GetStart(), End: r.GetEnd() - 1, Single: r.GetStart() == r.GetEnd()-1}})
	}
	for _, name := range d.GetReservedName() {
		m.Reserved = append(m.Reserved, Reserved{{Name: name}})
	}
	for _, r := range d.GetExtensionRange() {
		m.Extensions = append(m.Extensions, Extensions{
			Ranges:  []Range{{Start: r.GetStart(), End: r.GetEnd() - 1, Single: r.GetStart() == r.GetEnd()-1}},
			Options: options(r.GetOptions()),
		})
	}
	m.Extends = c.extends(d.GetExtension())
	return m
}

func (c *converter) field(d *descriptorpb.FieldDescriptorProto) *Field {
	f := &Field{Name: d.GetName(), Number: d.GetNumber(), Type: d.GetTypeName(), JSON: d.JsonName, Options: options(d.GetOptions())}
	if f.Type == "" {
		f.Type = strings.ToLower(strings.TrimPrefix(d.GetType().String(), "TYPE_"))
	}
	switch {
	case d.GetProto3Optional():
		f.Label = "optional"
	case d.GetLabel() == descriptorpb.FieldDescriptorProto_LABEL_REPEATED:
		f.Label = "repeated"
	case c.syntax != "proto2": // an edition expresses presence with features, and allows no other label
	case d.GetLabel() == descriptorpb.FieldDescriptorProto_LABEL_REQUIRED:
		f.Label = "required"
	default:
		f.Label = "optional"
	}
	if c.syntax != "proto3" {
		f.Default = d.DefaultValue
	}
	return f
}

func (c *converter) extends(fields []*descriptorpb.FieldDescriptorProto) (extends []Extend) {
next:
	for _, fd := range fields {
		for i := range extends {
			if extends[i].Name == fd.GetExtendee() {
				extends[i].Fields = append(extends[i].Fields, c.field(fd))
				continue next
			}
		}
		extends = append(extends, Extend{Name: fd.GetExtendee(), Fields: []*Field{c.field(fd)}})
	}
	return extends
}

func (c *converter) enum(d *descriptorpb.EnumDescriptorProto) *Enum {
	e := &Enum{Name: d.GetName(), Options: options(d.GetOptions())}
	for _, v := range d.GetValue() {
		e.Values = append(e.Values, EnumValue{Name: v.GetName(), Number: v.GetNumber(), Options: options(v.GetOptions())})
	}
	for _, r := range d.GetReservedRange() {
		e.Reserved = append(e.Reserved, Reserved{{Start: r.GetStart(), End: r.GetEnd(), Single: r.GetStart() == r.GetEnd()}})
	}
	for _, name := range d.GetReservedName() {
		e.Reserved = append(e.Reserved, Reserved{{Name: name}})
	}
	return e
}

func service(d *descriptorpb.ServiceDescriptorProto) Service {
	s := Service{Name: d.GetName(), Options: options(d.GetOptions())}
	for _, m := range d.GetMethod() {
		s.Methods = append(s.Methods, Method{
			Name: m.GetName(), Request: m.GetInputType(), Response: m.GetOutputType(),
			RequestStream: m.GetClientStreaming(), ResponseStream: m.GetServerStreaming(),
			Options: options(m.GetOptions()),
		})
	}
	return s
}

// options returns the standard options of a descriptor in field number order, followed by
// Confluent's options. It omits other custom options.
func options(message proto.Message) (list []Option) {
	m := message.ProtoReflect()
	if !m.IsValid() {
		return nil
	}
	fields := m.Descriptor().Fields()
	for i := range fields.Len() {
		fd := fields.Get(i)
		if !m.Has(fd) || fd.Name() == "uninterpreted_option" {
			continue
		}
		v := m.Get(fd)
		if fd.IsList() {
			for j := range v.List().Len() {
				list = append(list, Option{Name: string(fd.Name()), Value: value(fd, v.List().Get(j))})
			}
			continue
		}
		list = append(list, Option{Name: string(fd.Name()), Value: value(fd, v)})
	}
	if meta := confluentMeta(m); meta != nil {
		list = append(list, *meta)
	}
	return list
}

func value(fd protoreflect.FieldDescriptor, v protoreflect.Value) Value {
	switch fd.Kind() {
	case protoreflect.BoolKind:
		return Value{Kind: Word, Text: v.String()}
	case protoreflect.EnumKind:
		if named := fd.Enum().Values().ByNumber(v.Enum()); named != nil {
			return Value{Kind: Word, Text: string(named.Name())}
		}
		return Value{Kind: Number, Text: v.String()}
	case protoreflect.StringKind, protoreflect.BytesKind:
		return Value{Kind: String, Text: v.String()}
	case protoreflect.MessageKind, protoreflect.GroupKind:
		m := Value{Kind: Map}
		for _, o := range options(v.Message().Interface()) {
			m.Entries = append(m.Entries, Entry{Name: o.Name, Value: o.Value})
		}
		return m
	}
	return Value{Kind: Number, Text: v.String()}
}

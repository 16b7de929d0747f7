package format

import (
	"errors"
	"fmt"
	"slices"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/moldau/moldau/serde/schema"
	"github.com/moldau/moldau/sql/internal/types"
)

// The number of a Protobuf field shows that an older schema has it under another name. A query stops there instead of
// following the number, because converters and ksqlDB number fields by position. A column that replaces a dropped one
// then has its number too.

// noteRenames finds the fields that a written message lacks, but whose numbers it has under other names.
func (f *Fields) noteRenames(p *presence, written Schema, indexes []int) error {
	old := protoMessageOf(written, indexes)
	if old == nil || f.target.unwrapped() || !p.lacksAny(f.Needed) {
		return nil
	}
	latest, err := f.target.Registry.Latest(f.target.subject())
	if err != nil && !errors.Is(err, ErrNotFound) {
		return fmt.Errorf("cannot get the latest schema of the subject %s: %w", f.target.subject(), err)
	}
	file := protoFileOf(latest)
	if file == nil {
		return nil
	}
	current := messageNamed(file.Messages(), old.FullName())
	if current == nil { // the numbers of other messages are unrelated
		return nil
	}
	p.renamed, p.earlierNames = make(FieldSet, len(p.FieldSet)), map[int]string{}
	visitRenames(old, current, p.root, nil, func(path []string, name string) {
		i := slices.IndexFunc(p.fields, func(field numberedField) bool { return slices.Equal(field.path, path) })
		if i >= 0 && !p.has(i) {
			p.renamed.put(i)
			p.earlierNames[i] = name
		}
	})
	return nil
}

// visitRenames passes the path and the old name of each field of a struct whose name differs between two messages.
func visitRenames(old, current protoreflect.MessageDescriptor, t *types.Type, parent []string,
	visit func(path []string, name string),
) {
	for _, b := range bindProto(current, t) {
		path := append(slices.Clip(parent), t.Fields[b.index].Name)
		if b.inner >= 0 {
			path = append(path, t.Fields[b.index].Type.Fields[b.inner].Name)
		}
		before := old.Fields().ByName(b.field.Name())
		if before == nil {
			before = old.Fields().ByNumber(b.field.Number())
			if before != nil && current.Fields().ByName(before.Name()) == nil {
				visit(path, string(before.Name()))
			}
			continue
		}
		if valueMessage(before) != nil && valueMessage(b.field) != nil {
			visitRenames(valueMessage(before), valueMessage(b.field), b.t.Innermost(), path, visit)
		}
	}
}

// valueMessage returns the type of a field's values, or nil if they are scalars.
func valueMessage(f protoreflect.FieldDescriptor) protoreflect.MessageDescriptor {
	if f.IsMap() {
		return f.MapValue().Message()
	}
	return f.Message()
}

func messageNamed(list protoreflect.MessageDescriptors, name protoreflect.FullName) protoreflect.MessageDescriptor {
	for _, m := range declaredMessages(list) {
		if m.FullName() != name {
			m = messageNamed(m.Messages(), name)
		}
		if m != nil {
			return m
		}
	}
	return nil
}

// protoFileOf returns nil unless a schema is valid Protobuf.
func protoFileOf(s Schema) protoreflect.FileDescriptor {
	parsed, err := s.Parse()
	proto, ok := parsed.(*schema.ProtobufSchema)
	if err != nil || !ok {
		return nil
	}
	file, err := proto.Descriptor()
	if err != nil {
		return nil
	}
	return file
}

// protoMessageOf returns nil unless a schema has a message with the indexes.
func protoMessageOf(s Schema, indexes []int) protoreflect.MessageDescriptor {
	file := protoFileOf(s)
	if file == nil {
		return nil
	}
	message, _ := messageAt(file, indexes) // the decoder reports the error
	return message
}

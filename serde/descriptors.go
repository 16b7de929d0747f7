package serde

import (
	"errors"
	"fmt"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/dynamicpb"
)

// Descriptors decodes Protobuf messages that were written without a schema registry. It is safe for
// concurrent use.
type Descriptors struct {
	format *protobufFormat
	names  []string
}

// ParseDescriptors parses a binary FileDescriptorSet that includes its imports.
func ParseDescriptors(data []byte) (*Descriptors, error) {
	const advice = "create it with protoc --include_imports --descriptor_set_out=FILE"
	var set descriptorpb.FileDescriptorSet
	if err := proto.Unmarshal(data, &set); err != nil || len(set.File) == 0 {
		return nil, errors.New("the file is not a binary Protobuf descriptor set: " + advice)
	}
	for _, file := range set.File {
		orderFields(file.GetMessageType())
	}
	files, err := protodesc.NewFiles(&set)
	if err != nil {
		return nil, fmt.Errorf("invalid descriptor set: %w; %s", legible(err), advice)
	}
	d := &Descriptors{format: &protobufFormat{files: files, types: resolver{dynamicpb.NewTypes(files)}, hasForms: hasForms(files), jsonNames: jsonNamesOf(files)}}
	for file := range files.RangeFiles {
		d.addNames(file.Messages())
	}
	slices.Sort(d.names)
	return d, nil
}

func (d *Descriptors) addNames(messages protoreflect.MessageDescriptors) {
	for i := range messages.Len() {
		if m := messages.Get(i); !m.IsMapEntry() {
			d.names = append(d.names, string(m.FullName()))
			d.addNames(m.Messages())
		}
	}
}

// Messages returns the full names of all message types, in sorted order.
func (d *Descriptors) Messages() []string { return slices.Clone(d.names) }

// ToJSON converts a message of the named type to the JSON that Codec.ToJSON returns. It omits unknown
// fields, but fails if they show that the data has another type.
func (d *Descriptors) ToJSON(message string, data []byte) ([]byte, error) {
	descriptor, err := d.format.message(message)
	if err != nil {
		return nil, fmt.Errorf("the descriptor set has no message %s", message)
	}
	m := dynamicpb.NewMessage(descriptor)
	err = legible(proto.UnmarshalOptions{Resolver: d.format.types}.Unmarshal(data, m))
	if err == nil {
		err = checkUnknown(m, len(data))
	}
	if err != nil {
		return nil, fmt.Errorf("the data is not a %s: %w", message, err)
	}
	return d.format.messageJSON(m)
}

// checkUnknown examines the fields that were not recognized in a message of the given size.
func checkUnknown(m *dynamicpb.Message, size int) error {
	unknown := m.GetUnknown()
	if size > 0 && len(unknown) == size {
		return errors.New("none of its fields matches")
	}
	for len(unknown) > 0 {
		number, _, n := protowire.ConsumeField(unknown)
		if n < 0 {
			return legible(protowire.ParseError(n))
		}
		if field := m.Descriptor().Fields().ByNumber(number); field != nil {
			return fmt.Errorf("the field %s has another type", field.Name())
		}
		unknown = unknown[n:]
	}
	return nil
}

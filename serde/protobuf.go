package serde

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/moldau/moldau/serde/schema"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/dynamicpb"
)

// protobufFormat encodes one message type of a file and decodes all of them.
type protobufFormat struct {
	schema  *schema.ProtobufSchema
	files   *protoregistry.Files
	writes  protoreflect.MessageDescriptor
	indexes []byte // message indexes of writes
	types   resolver
	// hasForms is set if the files define a message type that has a form.
	hasForms bool
	// jsonNames returns the JSON names of all fields, by field name.
	jsonNames func() map[string][]string
}

func newProtobufFormat(s *schema.ProtobufSchema, name string) (*protobufFormat, error) {
	file, err := s.Descriptor()
	if err != nil {
		return nil, err
	}
	files, err := filesOf(file)
	if err != nil {
		return nil, err
	}
	f := &protobufFormat{schema: s, files: files, types: resolver{dynamicpb.NewTypes(files)}, hasForms: hasForms(files), jsonNames: jsonNamesOf(files)}
	if name == "" {
		var ok bool
		if name, ok = s.File.MessageName([]int{0}); !ok {
			return nil, errors.New("the schema has no message")
		}
	}
	indexes, ok := s.File.MessageIndexes(name)
	if !ok {
		return nil, fmt.Errorf("the schema has no message %s", name)
	}
	f.indexes = appendIndexes(nil, indexes)
	f.writes, err = f.message(name)
	return f, err
}

// message finds a message by its full name.
func (f *protobufFormat) message(name string) (protoreflect.MessageDescriptor, error) {
	d, err := f.files.FindDescriptorByName(protoreflect.FullName(name))
	if err != nil {
		return nil, err
	}
	m, ok := d.(protoreflect.MessageDescriptor)
	if !ok {
		return nil, fmt.Errorf("%s is not a message", name)
	}
	return m, nil
}

// indexesMax is the maximum nesting depth of message declarations.
const indexesMax = 100

// appendIndexes appends the message indexes: their count, followed by each index. The common case,
// the first message of a file, is encoded as a single 0.
func appendIndexes(to []byte, indexes []int) []byte {
	if slices.Equal(indexes, []int{0}) {
		return append(to, 0)
	}
	to = binary.AppendVarint(to, int64(len(indexes)))
	for _, i := range indexes {
		to = binary.AppendVarint(to, int64(i))
	}
	return to
}

func splitIndexes(payload []byte) (indexes []int, rest []byte, err error) {
	next := func() (n int64, err error) {
		n, size := binary.Varint(payload)
		if size <= 0 {
			return 0, errShort
		}
		payload = payload[size:]
		return n, nil
	}
	count, err := next()
	if err != nil || count == 0 {
		return []int{0}, payload, err
	}
	if count < 0 || count > indexesMax {
		return nil, nil, fmt.Errorf("invalid message index count %d: the payload is not in the schema registry's Protobuf format", count)
	}
	for range count {
		i, err := next()
		if err != nil {
			return nil, nil, err
		}
		indexes = append(indexes, int(i))
	}
	return indexes, payload, nil
}

// read returns the message type of a payload and the encoded message.
func (f *protobufFormat) read(payload []byte) (protoreflect.MessageDescriptor, []byte, error) {
	indexes, rest, err := splitIndexes(payload)
	if err != nil {
		return nil, nil, err
	}
	name, ok := f.schema.File.MessageName(indexes)
	if !ok {
		return nil, nil, fmt.Errorf("the schema has no message at %v", indexes)
	}
	m, err := f.message(name)
	return m, rest, err
}

// legible removes the non-breaking spaces that package proto randomly inserts into its errors to
// discourage string comparisons.
func legible(err error) error {
	if err == nil {
		return nil
	}
	return errors.New(strings.ReplaceAll(err.Error(), "\u00a0", " "))
}

func (f *protobufFormat) toJSON(payload []byte) ([]byte, error) {
	d, b, err := f.read(payload)
	if err != nil {
		return nil, err
	}
	m := dynamicpb.NewMessage(d)
	if err := (proto.UnmarshalOptions{Resolver: f.types}).Unmarshal(b, m); err != nil {
		return nil, legible(err)
	}
	return f.messageJSON(m)
}

func (f *protobufFormat) messageJSON(m *dynamicpb.Message) ([]byte, error) {
	text, err := protojson.MarshalOptions{EmitDefaultValues: true, Resolver: f.types}.Marshal(m)
	if err != nil {
		return nil, legible(err)
	}
	return f.display(m.Descriptor(), text)
}

func (f *protobufFormat) fromJSON(text []byte) ([]byte, error) {
	if f.files.NumFiles() > 1 { // a schema without imports has no well-known types
		var err error
		if text, err = f.standard(text); err != nil {
			return nil, err
		}
	}
	m := dynamicpb.NewMessage(f.writes)
	if err := (protojson.UnmarshalOptions{Resolver: f.types}).Unmarshal(text, m); err != nil {
		return nil, legible(err)
	}
	return f.marshal(m)
}

func (f *protobufFormat) marshal(value any) ([]byte, error) {
	m, ok := value.(proto.Message)
	if !ok {
		return nil, fmt.Errorf("%T is not a Protobuf message", value)
	}
	indexes := f.indexes
	if name := m.ProtoReflect().Descriptor().FullName(); name != f.writes.FullName() {
		way, ok := f.schema.File.MessageIndexes(string(name))
		if !ok {
			return nil, fmt.Errorf("the schema has no message %s", name)
		}
		indexes = appendIndexes(nil, way)
	}
	return proto.MarshalOptions{Deterministic: true}.MarshalAppend(slices.Clone(indexes), m)
}

// unmarshal decodes into a message. For a *proto.Message, it creates a dynamic message.
func (f *protobufFormat) unmarshal(payload []byte, into any) error {
	d, b, err := f.read(payload)
	if err != nil {
		return err
	}
	switch v := into.(type) {
	case *proto.Message:
		m := dynamicpb.NewMessage(d)
		*v = m
		return legible(proto.UnmarshalOptions{Resolver: f.types}.Unmarshal(b, m))
	case proto.Message:
		if name := v.ProtoReflect().Descriptor().FullName(); name != d.FullName() {
			return fmt.Errorf("the record has a %s, not a %s", d.FullName(), name)
		}
		return legible(proto.Unmarshal(b, v))
	}
	return fmt.Errorf("cannot decode a Protobuf message into %T: pass a message or a *proto.Message", into)
}

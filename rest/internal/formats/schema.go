package formats

import (
	"cmp"
	"encoding/json/jsontext"
	"strings"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/serde"
	"github.com/moldau/moldau/serde/schema"
)

// Schema is a registered schema. It is immutable.
type Schema struct {
	ID      serde.ID
	Format  Format
	Subject string
	Version int // zero if it is unknown

	unwritable error // see serde.ErrRules

	codec *serde.Codec
	// base is the codec of an Avro schema without its logical types. Confluent's clients exchange the
	// values of the base types. It is nil if the schema has no logical types.
	base *serde.Codec
	// decimals is like base, but keeps the decimals. It is nil if the schema has none.
	decimals *serde.Codec
	size     int // of the texts
	validate func(payload []byte, work *int) error
}

// check validates a payload with limited work. Callers choose the schemas, which can demand exponential work.
func (s *Schema) check(payload []byte) error {
	const stepsMin, stepsPerByte = 1 << 19, 256
	return s.validate(payload, new(stepsMin+stepsPerByte*min(len(payload), 1<<20)))
}

func newSchema(id serde.ID, parsed schema.Schema, clk clock.Clock) (s *Schema, err error) {
	text := parsed.Format("resolved")
	s = &Schema{ID: id, Format: Format(parsed.Type()), size: len(text)}
	if parsed.Type() == schema.JSON {
		s.Format = JSONSchema
	}
	s.validate, err = serde.NewValidator(parsed, clk)
	if err != nil {
		return nil, err
	}
	s.codec, err = serde.NewCodec(parsed)
	if err != nil || s.Format != Avro || !strings.Contains(text, `"logicalType"`) {
		return s, err
	}
	s.base, err = codecKeeping("", text)
	if err == nil && strings.Contains(text, `"decimal"`) {
		s.decimals, err = codecKeeping("decimal", text)
	}
	return s, err
}

// codecKeeping returns the codec of an Avro schema without the logical types that have another name.
func codecKeeping(logicalType, text string) (*serde.Codec, error) {
	parsed, err := schema.ParseStored(schema.Avro, text)
	if err != nil {
		return nil, err
	}
	removeLogicalTypes(parsed.(*schema.AvroSchema).Root, logicalType, map[*schema.AvroType]bool{})
	return serde.NewCodec(parsed)
}

func removeLogicalTypes(t *schema.AvroType, except string, seen map[*schema.AvroType]bool) {
	if t == nil || seen[t] {
		return
	}
	seen[t] = true
	name, _, _ := t.Logical()
	if name == "" || name != except {
		t.Props = nil
	}
	removeLogicalTypes(t.Items, except, seen)
	for _, branch := range t.Branches {
		removeLogicalTypes(branch, except, seen)
	}
	for _, field := range t.Fields {
		removeLogicalTypes(field.Type, except, seen)
	}
}

// Encode returns a JSON value in the wire format of the schema registry.
func (s *Schema) Encode(value jsontext.Value) ([]byte, error) {
	if IsNull(value) {
		return nil, nil
	}
	payload, err := s.payload(value)
	if err != nil {
		return nil, err
	}
	const idBytes = 5
	return append(s.ID.Append(make([]byte, 0, idBytes+len(payload))), payload...), nil
}

func (s *Schema) payload(value jsontext.Value) ([]byte, error) {
	if s.Format == JSONSchema {
		value = compact(value)
		return value, s.check(value)
	}
	payload, err := cmp.Or(s.base, s.codec).FromJSON(value)
	if err != nil && s.base != nil { // the value may have readable forms, such as 12.34 for a decimal
		payload, err = s.codec.FromJSON(value)
	}
	return payload, err
}

func (s *Schema) decode(payload []byte) ([]byte, error) {
	switch s.Format {
	case Avro:
		if err := s.check(payload); err != nil {
			return nil, err
		}
	case Protobuf:
		var message proto.Message
		if err := s.codec.Unmarshal(payload, &message); err != nil {
			return nil, err
		}
		// The standard mapping fails for an Any that holds a type of the schema, which only the codec can resolve.
		if text, err := (protojson.MarshalOptions{EmitDefaultValues: true}).Marshal(message); err == nil {
			return compact(text), nil
		}
	}
	return cmp.Or(s.base, s.codec).ToJSON(payload)
}

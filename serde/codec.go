package serde

import (
	"errors"
	"fmt"
	"reflect"

	"github.com/moldau/moldau/serde/schema"
)

// Codec reads and writes payloads of one schema. It may be used by several
// goroutines.
type Codec struct {
	schema schema.Schema
	format format
}

// format is what each kind of schema has to know.
type format interface {
	toJSON(payload []byte) ([]byte, error)
	fromJSON(text []byte) ([]byte, error)
	marshal(value any) ([]byte, error)
	unmarshal(payload []byte, into any) error
}

// NewCodec returns the codec of a schema.
func NewCodec(s schema.Schema) (*Codec, error) {
	var f format
	var err error
	switch s := s.(type) {
	case *schema.AvroSchema:
		f, err = newAvroFormat(s)
	case *schema.JSONSchema:
		f, err = newJSONFormat(s)
	case *schema.ProtobufSchema:
		f, err = newProtobufFormat(s, "")
	default:
		err = fmt.Errorf("no codec for schemas of type %s", s.Type())
	}
	if err != nil {
		return nil, err
	}
	return &Codec{schema: s, format: f}, nil
}

// Schema is the schema of the codec.
func (c *Codec) Schema() schema.Schema { return c.schema }

// ForMessage returns the codec that writes another message of a Protobuf schema
// than the first, by its full name. Reading needs no choice.
func (c *Codec) ForMessage(fullName string) (*Codec, error) {
	s, ok := c.schema.(*schema.ProtobufSchema)
	if !ok {
		return nil, fmt.Errorf("a schema of type %s has no messages to choose from", c.schema.Type())
	}
	f, err := newProtobufFormat(s, fullName)
	if err != nil {
		return nil, err
	}
	return &Codec{schema: s, format: f}, nil
}

// ToJSON returns a payload as JSON on one line.
func (c *Codec) ToJSON(payload []byte) ([]byte, error) { return c.format.toJSON(payload) }

// FromJSON returns the payload for a value in JSON. An error names the place
// that does not fit the schema.
func (c *Codec) FromJSON(text []byte) ([]byte, error) { return c.format.fromJSON(text) }

// ErrMissingField is found by errors.Is where Marshal got a struct that lacks a field of an Avro
// record, as one does that was written for an earlier version of the schema.
var ErrMissingField = errors.New("the struct lacks a field of the schema")

// marked is an error in which errors.Is also finds one of this package's.
type marked struct {
	error
	kind error
}

func (e marked) Unwrap() []error { return []error{e.error, e.kind} }

// Marshal returns the payload for a Go value. Of Avro that is a map, or a
// struct whose fields have tags such as `avro:"name"`; of Protobuf a
// proto.Message, generated or dynamic, of this schema; of JSON anything that
// encoding/json writes.
func (c *Codec) Marshal(value any) ([]byte, error) { return c.format.marshal(value) }

// MarshalWithDefaults is Marshal, but writes the default of each Avro field that a struct lacks. The
// error has ErrMissingField if such a field has no default, or if a struct lacks all fields of its record.
func (c *Codec) MarshalWithDefaults(value any) ([]byte, error) {
	payload, err := c.Marshal(value)
	f, ok := c.format.(*avroFormat)
	if !ok || !errors.Is(err, ErrMissingField) {
		return payload, err
	}
	if value, err = f.asMaps(f.root, reflect.ValueOf(value), 0); err != nil {
		return nil, err
	}
	return f.marshal(value)
}

// Fields tells which fields of a struct type an Avro schema has a place for, and which ones Marshal
// drops. Nested fields have names such as "customer.town". For other kinds of schemas it returns nothing.
func (c *Codec) Fields(t reflect.Type) (written, dropped []string) {
	if f, ok := c.format.(*avroFormat); ok && t != nil {
		return f.fields(t)
	}
	return nil, nil
}

// Unmarshal reads a payload into a pointer to such a value. Fields of an Avro record
// that a struct lacks are passed over, unless it lacks all of them.
func (c *Codec) Unmarshal(payload []byte, into any) error { return c.format.unmarshal(payload, into) }

package outline

import (
	"errors"
	"time"

	"github.com/moldau/moldau/internal/schema/tree"
	"github.com/moldau/moldau/serde/schema"
)

const (
	// A sampler counts the bytes of the values that it tries, and stepBytes for each value. Above
	// richBytes it omits the optional parts. Above sampleBytesMax it fails.
	stepBytes      = 8
	richBytes      = 8 << 10
	sampleBytesMax = 256 << 10

	sampleText = "text"
	sampleUUID = "123e4567-e89b-42d3-a456-426614174000"
)

// Sample returns a JSON value for a user to edit. Dates and times are those of now. The value matches an
// Avro or Protobuf schema. It can violate the keywords of a JSON Schema that relate several values, such as
// not, if and uniqueItems.
func Sample(s schema.Schema, now time.Time) (string, error) {
	g := sampler{now: now.UTC().Truncate(time.Second), open: map[any]bool{}}
	var v tree.Value
	var ok bool
	switch s := s.(type) {
	case *schema.AvroSchema:
		v, ok = g.avro(s.Root)
	case *schema.JSONSchema:
		root, err := s.Compiled()
		if err != nil {
			return "", err
		}
		v, ok = jsonSampler{&g, s}.value(root)
	case *schema.ProtobufSchema:
		message, err := firstMessage(s)
		if err != nil {
			return "", err
		}
		v, ok = g.protobufMessage(message)
	}
	switch {
	case g.spent > sampleBytesMax:
		return "", errors.New("the schema is too large for a sample")
	case !ok:
		return "", errors.New("the schema accepts no finite value")
	}
	return string(v.Append(nil, func(number string) string { return number })), nil
}

// sampler builds a sample. Its methods return false if a type has no value at the current position. The
// caller then omits the value, or tries an alternative.
type sampler struct {
	now   time.Time
	open  map[any]bool // the types that enclose the current position
	spent int
}

// spend counts a value of the given size, and reports whether the sample may continue.
func (g *sampler) spend(bytes int) bool {
	g.spent += stepBytes + min(bytes, sampleBytesMax)
	return g.spent <= sampleBytesMax
}

// rich reports whether the sample has room for optional parts.
func (g *sampler) rich() bool { return g.spent < richBytes }

// literal returns a value from the schema's text.
func (g *sampler) literal(v *tree.Value) (tree.Value, bool) { return *v, g.spend(len(v.String())) }

func text(s string) tree.Value   { return tree.Value{Kind: tree.String, Text: s} }
func number(s string) tree.Value { return tree.Value{Kind: tree.Number, Text: s} }
func null() tree.Value           { return tree.Value{Kind: tree.Null, Text: "null"} }
func boolean() tree.Value        { return tree.Value{Kind: tree.Bool, Text: "false"} }

// single returns an array or an object with one member.
func single(kind tree.Kind, name string, v tree.Value) tree.Value {
	return tree.Value{Kind: kind, Members: []tree.Member{{Name: name, Value: v}}}
}

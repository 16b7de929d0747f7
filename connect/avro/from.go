package avro

import (
	"errors"
	"fmt"
	"strings"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/schema/tree"
	"github.com/moldau/moldau/serde/schema"
)

// ErrRecursive reports a type that contains itself.
var ErrRecursive = errors.New("contains itself, which Connect cannot represent")

// SchemaOf returns the Connect schema for an Avro type.
func SchemaOf(t *schema.AvroType) (*sdk.Schema, error) {
	return schemaWithin(t, map[*schema.AvroType]bool{})
}

// schemaWithin converts a nested type. within holds the enclosing records, because Connect schemas
// cannot be recursive.
func schemaWithin(t *schema.AvroType, within map[*schema.AvroType]bool) (*sdk.Schema, error) {
	s := &sdk.Schema{}
	switch t.Kind {
	case "null":
		return sdk.Optional(sdk.String), nil
	case "int":
		s.Type = sdk.Int32
	case "long":
		s.Type = sdk.Int64
	case "float":
		s.Type = sdk.Float32
	case "double":
		s.Type = sdk.Float64
	case "boolean":
		s.Type = sdk.Boolean
	case "string", "enum":
		s.Type = sdk.String
	case "bytes", "fixed":
		s.Type = sdk.Bytes
	case "array", "map":
		elem, err := schemaWithin(t.Items, within)
		if err != nil {
			return nil, err
		}
		s.Type, s.Elem = sdk.Array, elem
		if t.Kind == "map" {
			s.Type = sdk.Map
		}
	case "union":
		return fromUnion(t, within)
	case "record":
		if within[t] {
			return nil, fmt.Errorf("schema %s %w", t.FullName(), ErrRecursive)
		}
		within[t] = true
		defer delete(within, t)
		s.Type = sdk.Object
		if t.Name != defaultName {
			s.Name = t.FullName()
		}
		for _, f := range t.Fields {
			inner, err := schemaWithin(f.Type, within)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", f.Name, err)
			}
			setDefault(inner, f.Default)
			s.Fields = append(s.Fields, sdk.Field{Name: f.Name, Schema: inner})
		}
	}
	for _, p := range t.Props {
		switch {
		case p.Name == "connect.name" && p.Value.Kind == tree.String:
			s.Name = p.Value.Text
		case p.Name == "connect.type" && (p.Value.Text == "int8" || p.Value.Text == "int16") && t.Kind == "int":
			s.Type = sdk.TypeOf(p.Value.Text)
		case p.Name == "scale" && s.Type == sdk.Bytes:
			s.Parameters = map[string]string{"scale": p.Value.Text}
		}
	}
	setLogical(s, logicalOf(t))
	if s.Name == sdk.DecimalName && s.Parameters == nil {
		s.Parameters = map[string]string{"scale": "0"}
	}
	addParameters(s, t)
	if s.Name != sdk.DecimalName {
		return s, nil
	}
	s.Version = 1
	_, err := s.Scale()
	return s, err
}

// addParameters copies connect.parameters to a schema. The Avro type takes precedence.
func addParameters(s *sdk.Schema, t *schema.AvroType) {
	for _, p := range t.Props {
		if p.Name != "connect.parameters" || p.Value.Kind != tree.Object {
			continue
		}
		for _, m := range p.Value.Members {
			if _, known := s.Parameters[m.Name]; known || m.Value.Kind != tree.String || strings.HasPrefix(m.Name, "avro.") {
				continue
			}
			if s.Parameters == nil {
				s.Parameters = map[string]string{}
			}
			s.Parameters[m.Name] = m.Value.Text
		}
	}
}

// fromUnion converts a union. As in Confluent's converter, a union of null and one type becomes an
// optional value, and a union of several types becomes a struct with one field per type.
func fromUnion(t *schema.AvroType, within map[*schema.AvroType]bool) (*sdk.Schema, error) {
	s, optional := &sdk.Schema{Type: sdk.Object, Name: unionName}, false
	for _, b := range t.Branches {
		if b.Kind == "null" {
			optional = true
			continue
		}
		inner, err := schemaWithin(b, within)
		if err != nil {
			return nil, err
		}
		name := b.Kind
		if b.Name != "" {
			name = b.Name
		}
		s.Fields = append(s.Fields, sdk.Field{Name: name, Schema: inner.AsOptional()})
	}
	if len(s.Fields) == 1 {
		out := *s.Fields[0].Schema
		out.Optional = optional
		return &out, nil
	}
	s.Optional = optional
	return s, nil
}

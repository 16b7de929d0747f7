package outline

import (
	"slices"
	"strings"

	"github.com/moldau/moldau/serde/schema"
)

const (
	fieldsMax    = 500
	textBytesMax = 500 // of each text in a Field
)

// Field is a row in the table of a schema's fields.
type Field struct {
	Name  string `json:"name"`
	Depth int    `json:"depth"` // 0 for a top-level field
	Type  string `json:"type"`
	// Required is set if a value is invalid without the field.
	Required bool   `json:"required,omitempty"`
	Default  string `json:"default,omitempty"`
	Doc      string `json:"doc,omitempty"`
	// Recursive is set if the field's type contains the field. Its nested fields are not repeated.
	Recursive bool `json:"recursive,omitempty"`

	nested   []structure
	jsonName string // of a Protobuf field
	open     bool   // the value can have fields that the schema does not name
}

// structure is a record, an object or a message.
type structure struct {
	identity any
	fields   func() []Field
}

// Fields returns the fields of a schema, each followed by its nested fields. It also reports whether it
// has omitted fields because of its limit.
func Fields(s schema.Schema) (fields []Field, truncated bool, err error) {
	roots, err := rootsOf(s)
	if err != nil {
		return nil, false, err
	}
	t := table{rows: []Field{}}
	t.add(roots, 0)
	return t.rows, t.truncated, nil
}

func rootsOf(s schema.Schema) (roots []structure, err error) {
	switch s := s.(type) {
	case *schema.AvroSchema:
		roots = avroStructures(s.Root)
	case *schema.JSONSchema:
		root, err := s.Compiled()
		if err != nil {
			return nil, err
		}
		roots = jsonStructures(s, root)
	case *schema.ProtobufSchema:
		message, err := firstMessage(s)
		if err != nil {
			return nil, err
		}
		roots = []structure{protobufStructure(message)}
	}
	return roots, nil
}

type table struct {
	rows      []Field
	open      []any // the identities of the enclosing structures
	truncated bool
}

func (t *table) add(structures []structure, depth int) {
	for _, s := range structures {
		t.open = append(t.open, s.identity)
		for _, f := range s.fields() {
			if len(t.rows) == fieldsMax {
				t.truncated = true
				return
			}
			nested := slices.DeleteFunc(slices.Clone(f.nested), func(n structure) bool { return slices.Contains(t.open, n.identity) })
			t.rows = append(t.rows, Field{
				Name: clip(f.Name), Depth: depth, Type: clip(f.Type), Required: f.Required, Default: clip(f.Default), Doc: clip(f.Doc),
				Recursive: len(nested) == 0 && len(f.nested) > 0,
			})
			t.add(nested, depth+1)
		}
		t.open = t.open[:len(t.open)-1]
	}
}

func clip(text string) string {
	if len(text) <= textBytesMax {
		return text
	}
	return strings.ToValidUTF8(text[:textBytesMax], "") + "…"
}

// enumType returns the type of an enumeration, with its values.
func enumType(values []string) string { return "enum (" + strings.Join(values, ", ") + ")" }

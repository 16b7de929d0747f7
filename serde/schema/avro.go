package schema

import (
	"slices"
	"strings"

	"github.com/moldau/moldau/internal/schema/tree"
)

// AvroSchema is an Avro schema.
type AvroSchema struct {
	Root       *AvroType
	text       string
	references []Source
	known      []string // full names that the references define
}

// AvroType is one type in an Avro schema. Named types are shared, so a recursive schema is a cyclic
// graph.
type AvroType struct {
	Kind    string // "record", "enum", "fixed", "array", "map", "union", or a primitive type's name
	IsError bool   // declared as "error" instead of "record"

	Name, Space string // of a record, enum or fixed
	Doc         *string
	Aliases     []string // full names

	Fields   []*AvroField // of a record
	Symbols  []string     // of an enum
	Default  *string      // of an enum
	Size     int          // of a fixed
	Items    *AvroType    // of an array, or the values of a map
	Branches []*AvroType  // of a union

	Props []tree.Member // the logical type and all attributes that Avro does not define
}

// AvroField is a field of a record.
type AvroField struct {
	Name    string
	Type    *AvroType
	Doc     *string
	Default *tree.Value
	Order   string // "" for ascending
	Aliases []string
	Props   []tree.Member
}

// FullName returns the name with its namespace. For an unnamed type, it returns the kind.
func (t *AvroType) FullName() string {
	switch {
	case t.Name == "":
		return t.Kind
	case t.Space == "":
		return t.Name
	}
	return t.Space + "." + t.Name
}

func (t *AvroType) named() bool {
	return t.Kind == "record" || t.Kind == "enum" || t.Kind == "fixed"
}

var avroPrimitives = [...]string{"null", "boolean", "int", "long", "float", "double", "bytes", "string"}

func avroPrimitive(name string) bool { return slices.Contains(avroPrimitives[:], name) }

// Type returns Avro.
func (s *AvroSchema) Type() Type { return Avro }

func (s *AvroSchema) String() string { return s.text }

// Name returns the full name of a record schema, or "" for other schemas.
func (s *AvroSchema) Name() string {
	if s.Root.Kind != "record" {
		return ""
	}
	return s.Root.FullName()
}

// HasField reports whether the record has the named field.
func (s *AvroSchema) HasField(name string) bool {
	return slices.ContainsFunc(s.Root.Fields, func(f *AvroField) bool { return f.Name == name })
}

// Format implements Schema. It supports the format "resolved".
func (s *AvroSchema) Format(name string) string {
	if !strings.EqualFold(name, "resolved") {
		return s.text
	}
	return printAvro(s.Root, nil)
}

// Normalize sorts properties and aliases, and formats defaults according to their types.
func (s *AvroSchema) Normalize() (Schema, error) {
	return parseAvro(normalAvro(s.Root, s.known), s.references, false)
}

// parseAvro parses the references and then the schema, in one name scope.
func parseAvro(text string, references []Source, strict bool) (Schema, error) {
	p := avroParser{names: make(map[string]*AvroType), strict: strict}
	var known []string
	for _, r := range references {
		root, err := p.parse(r.Text)
		if err != nil {
			return nil, &Error{Reason: "reference " + r.Name + ": " + err.Error()}
		}
		known = append(known, root.FullName())
	}
	root, err := p.parse(text)
	if err != nil {
		return nil, err
	}
	return &AvroSchema{Root: root, text: printAvro(root, known), references: references, known: known}, nil
}

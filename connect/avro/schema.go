package avro

import (
	"cmp"
	"encoding/json"
	"fmt"
	"reflect"
	"strconv"
	"strings"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/codec/logical"
)

// The name and namespace that Confluent's converter gives to unnamed records.
const (
	defaultName      = "ConnectDefault"
	defaultNamespace = "io.confluent.connect.avro"
)

// schemaDepthMax limits how deeply schemas may be nested.
const schemaDepthMax = 100

// Text returns the Avro schema for a Connect schema, as Confluent's converter writes it.
func Text(s *sdk.Schema) (string, error) {
	w := schemaWriter{named: map[string]*definition{}}
	t, err := w.schema(s, "", 0)
	if err != nil {
		return "", err
	}
	b, err := json.Marshal(t)
	return string(b), err
}

// object is a JSON object that preserves the order of its members.
type object []member

type member struct {
	name  string
	value any
}

// MarshalJSON writes the members in their order.
func (o object) MarshalJSON() ([]byte, error) {
	out := []byte{'{'}
	for i, m := range o {
		if i > 0 {
			out = append(out, ',')
		}
		b, err := json.Marshal(m.value)
		if err != nil {
			return nil, err
		}
		out = append(append(sdk.AppendQuoted(out, m.name), ':'), b...)
	}
	return append(out, '}'), nil
}

// schemaWriter builds an Avro schema. It tracks record names, because Avro allows only one
// definition per name.
type schemaWriter struct {
	named map[string]*definition // keyed by record name
	fixed int                    // the number of fixed types so far
}

// definition is a record that the schema defines.
type definition struct {
	object
	fields  []sdk.Field
	text    string // the JSON of the fields
	aliased bool
}

var primitives = map[sdk.Type]string{
	sdk.Int8: "int", sdk.Int16: "int", sdk.Int32: "int", sdk.Int64: "long", sdk.Float32: "float", sdk.Float64: "double",
	sdk.Boolean: "boolean", sdk.String: "string", sdk.Bytes: "bytes",
}

func (w *schemaWriter) schema(s *sdk.Schema, path string, depth int) (any, error) {
	if depth > schemaDepthMax {
		return nil, fmt.Errorf("a schema is nested more than %d deep", schemaDepthMax)
	}
	if isUnion(s) {
		return w.union(s, path, depth)
	}
	t, err := w.bare(s, path, depth)
	if err == nil && s.Optional {
		return []any{"null", t}, nil
	}
	return t, err
}

func (w *schemaWriter) bare(s *sdk.Schema, path string, depth int) (any, error) {
	switch s.Type {
	case sdk.Object:
		return w.record(s, path, depth)
	case sdk.Array:
		items, err := w.schema(s.Elem, path+"_item", depth+1)
		return object{{"type", "array"}, {"items", items}}, err
	case sdk.Map:
		values, err := w.schema(s.Elem, path+"_value", depth+1)
		return object{{"type", "map"}, {"values", values}}, err
	}
	if l, base := original(s); base != "" {
		return w.logical(l, base), nil
	}
	plain := primitives[s.Type]
	out := object{{"type", plain}}
	if s.Type == sdk.Int8 || s.Type == sdk.Int16 {
		out = append(out, member{"connect.type", s.Type.String()})
	}
	if s.Name == sdk.DecimalName {
		scale, err := s.Scale()
		if err != nil {
			return nil, err
		}
		// A smaller precision would change the schema, and with it the bytes of existing keys.
		precision, _ := strconv.Atoi(s.Parameters["connect.decimal.precision"])
		out = append(out, member{"scale", scale}, member{"precision", max(defaultPrecision, precision, int(scale))})
	}
	if s.Version != 0 {
		out = append(out, member{"connect.version", s.Version})
	}
	if len(s.Parameters) > 0 {
		out = append(out, member{"connect.parameters", s.Parameters})
	}
	if s.Name != "" {
		out = append(out, member{"connect.name", s.Name})
	}
	if name := logicalTypes[s.Name]; name != "" {
		out = append(out, member{"logicalType", name})
	}
	if len(out) == 1 {
		return plain, nil
	}
	return out, nil
}

// logical returns a logical type on its base type. Each fixed type gets a name of its own.
func (w *schemaWriter) logical(l logical.Type, base string) object {
	out := object{{"type", base}, {"logicalType", l.Name}}
	if l.Name == "decimal" {
		out = append(out, member{"precision", l.Precision}, member{"scale", l.Scale})
	}
	if base == "fixed" {
		w.fixed++
		out = append(out, member{"name", fmt.Sprint(defaultNamespace, ".Fixed", w.fixed)}, member{"size", l.Size})
	}
	return out
}

func (w *schemaWriter) record(s *sdk.Schema, path string, depth int) (any, error) {
	name := cmp.Or(s.Name, defaultNamespace+"."+defaultName+path)
	parts := strings.Split(name, ".")
	for i := range parts {
		parts[i] = Name(parts[i])
	}
	clean := strings.Join(parts, ".")
	fields := []any{}
	for _, f := range s.Fields {
		t, err := w.schema(f.Schema, path+"_"+Name(f.Name), depth+1)
		if err != nil {
			return nil, err
		}
		field := object{{"name", Name(f.Name)}, {"type", t}}
		if f.Schema.Doc != "" {
			field = append(field, member{"doc", f.Schema.Doc})
		}
		if f.Schema.Optional {
			field = append(field, member{"default", nil})
		} else if value, ok := defaultOf(f.Schema, f.Schema.Default); ok {
			field = append(field, member{"default", value})
		}
		fields = append(fields, field)
	}
	text, err := json.Marshal(fields)
	if err != nil {
		return nil, err
	}
	for n := 2; ; n++ { // a different record may already have this name
		before, used := w.named[clean]
		if !used {
			break
		}
		if before.text == string(text) {
			return clean, nil
		}
		next := fmt.Sprintf("%s_%d", strings.Join(parts, "."), n)
		if reflect.DeepEqual(before.fields, s.Fields) { // the text differs because nested records are now references
			if !before.aliased { // registered schemas may define the second use under the next name
				before.object, before.aliased = append(before.object, member{"aliases", []string{next}}), true
			}
			return clean, nil
		}
		clean = next
	}
	space, last := "", clean
	if at := strings.LastIndexByte(clean, '.'); at >= 0 {
		space, last = clean[:at], clean[at+1:]
	}
	out := object{{"type", "record"}, {"name", last}}
	if space != "" {
		out = append(out, member{"namespace", space})
	}
	out = append(out, member{"fields", fields})
	if s.Version != 0 {
		out = append(out, member{"connect.version", s.Version})
	}
	if s.Name != "" && s.Name != clean {
		out = append(out, member{"connect.name", s.Name})
	}
	w.named[clean] = &definition{object: out, fields: s.Fields, text: string(text)}
	return w.named[clean], nil
}

// Name converts name to a valid Avro name by replacing invalid characters with underscores.
func Name(name string) string {
	clean := strings.Map(func(r rune) rune {
		if r == '_' || r >= '0' && r <= '9' || r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' {
			return r
		}
		return '_'
	}, name)
	if clean == "" || clean[0] >= '0' && clean[0] <= '9' {
		clean = "_" + clean
	}
	return clean
}

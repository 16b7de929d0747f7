package ksqltest

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"strings"

	"github.com/moldau/moldau/internal/codec/textfile"
	"github.com/moldau/moldau/sql/internal/format"
)

// Variant is one case of a JSON test file, with one of its formats and configurations filled in.
type Variant struct {
	Name    string
	Enabled bool
	JSON    []byte
}

// ReadVariants reads a JSON test file, which may have comments.
func ReadVariants(path string) ([]Variant, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	decoded, err := textfile.Decode(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	var file struct{ Tests []json.RawMessage }
	if err := json.Unmarshal(withoutComments([]byte(decoded)), &file); err != nil {
		return nil, fmt.Errorf("cannot parse %s: %w", path, err)
	}
	var variants []Variant
	for _, raw := range file.Tests {
		head := struct {
			Name           string
			Enabled        bool
			Format, Config []any
		}{Enabled: true}
		if err := json.Unmarshal(raw, &head); err != nil {
			return nil, fmt.Errorf("cannot parse a case in %s: %w", path, err)
		}
		base := []Variant{{head.Name, head.Enabled, raw}}
		variants = append(variants, expand(expand(base, "{FORMAT}", head.Format), "{CONFIG}", head.Config)...)
	}
	return variants, nil
}

func expand(variants []Variant, placeholder string, values []any) (expanded []Variant) {
	if len(values) == 0 {
		return variants
	}
	for _, v := range variants {
		for _, value := range values {
			text := fmt.Sprint(value)
			expanded = append(expanded, Variant{v.Name + " - " + text, v.Enabled, bytes.ReplaceAll(v.JSON, []byte(placeholder), []byte(text))})
		}
	}
	return expanded
}

func withoutComments(text []byte) (out []byte) {
	for quoted := false; len(text) > 0; {
		n := 1
		switch {
		case quoted && text[0] == '\\':
			n = min(2, len(text))
		case text[0] == '"':
			quoted = !quoted
		case !quoted && bytes.HasPrefix(text, []byte("//")):
			_, text, _ = bytes.Cut(text, []byte("\n"))
			continue
		case !quoted && bytes.HasPrefix(text, []byte("/*")):
			_, text, _ = bytes.Cut(text[2:], []byte("*/"))
			continue
		}
		out, text = append(out, text[:n]...), text[n:]
	}
	return out
}

// Properties holds the settings of a case, whose values may have any JSON type.
type Properties map[string]string

// UnmarshalJSON converts every value to text.
func (p *Properties) UnmarshalJSON(text []byte) error {
	var raw map[string]json.RawMessage
	err := json.Unmarshal(text, &raw)
	*p = Properties{}
	for name, value := range raw {
		(*p)[name] = textOf(value)
	}
	return err
}

// textOf returns the contents of a JSON string, or the text of any other value.
func textOf(raw json.RawMessage) string {
	var s string
	if json.Unmarshal(raw, &s) != nil {
		return string(raw)
	}
	return s
}

func isNull(raw json.RawMessage) bool { return raw == nil || string(raw) == "null" }

// Topic is a topic that exists before the statements run.
type Topic struct {
	Name                                       string
	Partitions                                 int32
	KeyFormat, ValueFormat                     string
	KeySchema, ValueSchema                     json.RawMessage
	KeySchemaID, ValueSchemaID                 int
	KeySchemaReferences, ValueSchemaReferences []SchemaReference
}

// SchemaReference is a schema that a topic's schema imports. Its name is also its subject.
type SchemaReference struct {
	Name, Format string
	Schema       json.RawMessage
}

// RegisterSchemas registers the schemas of topics. It starts with those that have ids, so that a
// MemoryRegistry does not assign these ids to other schemas.
func RegisterSchemas(registry format.Registry, topics []Topic) error {
	for _, withID := range []bool{true, false} {
		for _, t := range topics {
			for i, s := range []format.Schema{
				schemaOf(t.KeyFormat, t.KeySchema, t.KeySchemaID, t.KeySchemaReferences),
				schemaOf(t.ValueFormat, t.ValueSchema, t.ValueSchemaID, t.ValueSchemaReferences),
			} {
				if s.Text == "" || (s.ID != 0) != withID {
					continue
				}
				if err := register(registry, format.Subject(t.Name, i == 0), s); err != nil {
					return fmt.Errorf("cannot register a schema of topic %s: %w", t.Name, err)
				}
			}
		}
	}
	return nil
}

func register(registry format.Registry, subject string, s format.Schema) error {
	if _, inMemory := registry.(*format.MemoryRegistry); !inMemory { // it needs no subjects for references
		for _, ref := range s.References {
			if _, err := registry.Register(ref.Subject, format.Schema{Type: s.Type, Text: ref.Text}); err != nil {
				return err
			}
		}
	}
	_, err := registry.Register(subject, s)
	return err
}

func schemaOf(formatName string, raw json.RawMessage, id int, references []SchemaReference) format.Schema {
	s := format.Schema{ID: id, Type: strings.TrimSuffix(strings.ToUpper(cmp.Or(formatName, "AVRO")), "_SR"), Text: string(raw)}
	if s.Type == "PROTOBUF" || isNull(raw) {
		s.Text = textOf(raw)
	}
	for _, ref := range references {
		s.References = append(s.References, format.Reference{Name: ref.Name, Subject: ref.Name, Version: 1, Text: schemaOf(ref.Format, ref.Schema, 0, nil).Text})
	}
	return s
}

// Record is an input or an expected output.
type Record struct {
	Topic      string
	Key, Value json.RawMessage
	Timestamp  *json.Number
	Window     *Window
	Headers    []struct {
		Key   string
		Value []byte
	}
}

// Window is the window in the key of a record.
type Window struct {
	Start, End int64
	Type       string // time or session
}

func (w *Window) session() bool { return strings.EqualFold(w.Type, "session") }

package schema

import (
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/moldau/moldau/internal/schema/tree"
)

// Type is a schema type, with the name that the registry's API uses.
type Type string

// The schema types. If a request omits the type, it is Avro.
const (
	Avro     Type = "AVRO"
	JSON     Type = "JSON"
	Protobuf Type = "PROTOBUF"
)

// Schema is a parsed, valid schema. It is immutable and safe for concurrent use.
type Schema interface {
	Type() Type

	// String returns the canonical text that the registry stores, hashes and returns. It has no
	// insignificant whitespace or comments, and preserves the order of fields.
	String() string

	// Normalize returns the schema that the registry stores if normalize=true. Texts that differ
	// only in insignificant ways have the same normalized form.
	Normalize() (Schema, error)

	// Format returns the text in one of the API's formats: "resolved" (Avro with its references
	// inlined), "serialized" (Protobuf as a base64-encoded FileDescriptorProto) or
	// "ignore_extensions" (Protobuf). For any other format, it returns the same text as String.
	Format(name string) string

	// Name returns the full name of a record or message, or the title of a JSON Schema. It returns
	// "" if there is none.
	Name() string

	// HasField reports whether the record, the object or one of the file's messages has the named
	// field. It ignores nested fields.
	HasField(name string) bool
}

// Source is the text of a referenced schema.
type Source struct {
	Name string // the reference name: a full name, a URI or an import path
	Text string
}

// TextBytesMax is the maximum size of a new schema in bytes. It is twice the default maximum record
// size of a topic. StoredBytesMax is the maximum size of a stored schema, and of a schema together
// with its references.
const (
	TextBytesMax   = 2 << 20
	StoredBytesMax = 10 << 20
)

// Parse parses a schema that is to be registered. references holds the texts of its direct and
// transitive references, deepest first, as Resolve returns them. Any error is an *Error.
func Parse(t Type, text string, references ...Source) (Schema, error) {
	return parse(t, text, references, true)
}

// ParseStored parses a schema that is already registered. It tolerates defects that older
// registries accepted, such as Avro defaults of the wrong type.
func ParseStored(t Type, text string, references ...Source) (Schema, error) {
	return parse(t, text, references, false)
}

func parse(t Type, text string, references []Source, strict bool) (Schema, error) {
	total := len(text)
	for _, r := range references {
		total += len(r.Text)
	}
	switch {
	case strict && len(text) > TextBytesMax:
		return nil, &Error{Reason: fmt.Sprintf("the schema has %d bytes, more than the %d that are allowed", len(text), TextBytesMax), TooLarge: true}
	case total > StoredBytesMax:
		return nil, &Error{Reason: fmt.Sprintf("the schema and its references have %d bytes, more than the %d that are allowed", total, StoredBytesMax), TooLarge: true}
	case !utf8.ValidString(text):
		return nil, invalidUTF8(text)
	}
	switch t {
	case Avro, "":
		return parseAvro(text, references, strict)
	case JSON:
		return parseJSON(text, references, strict)
	case Protobuf:
		return parseProtobuf(text, references, strict)
	}
	return nil, &Error{Reason: fmt.Sprintf("Invalid schema type %s", t)}
}

// Error describes why a text is not a valid schema.
type Error struct {
	Reason   string
	Line     int    // 1-based; 0 if the location is a path
	Column   int    // 1-based, in characters
	Path     string // such as /fields/3/type; "" if the location is a line
	TooLarge bool   // the API has a separate error code for this case
}

func (e *Error) Error() string {
	switch {
	case e.Line > 0:
		return fmt.Sprintf("%s at line %d, column %d", e.Reason, e.Line, e.Column)
	case e.Path != "":
		return fmt.Sprintf("%s at %s", e.Reason, e.Path)
	}
	return e.Reason
}

func invalidUTF8(text string) error {
	at := strings.IndexFunc(text, func(r rune) bool { return r == utf8.RuneError })
	line, column := tree.Place(text, at)
	return &Error{Reason: "invalid UTF-8", Line: line, Column: column}
}

// readTree parses JSON, and converts a syntax error to an *Error.
func readTree(text string) (*tree.Value, error) {
	v, err := tree.Parse(text)
	if bad, ok := err.(*tree.Error); ok {
		return nil, &Error{Reason: bad.Reason, Line: bad.Line, Column: bad.Column}
	}
	return v, err
}

// shortened truncates a schema fragment for use in an error message.
func shortened(text string) string {
	const bytesMax = 200
	if len(text) <= bytesMax {
		return text
	}
	cut := bytesMax
	for !utf8.RuneStart(text[cut]) {
		cut--
	}
	return text[:cut] + "…"
}

package formats

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/serde"
	"github.com/moldau/moldau/serde/schema"
)

// Format is an embedded format, with its name in the v3 API.
type Format string

// The embedded formats.
const (
	Binary     Format = "BINARY"
	JSON       Format = "JSON"
	String     Format = "STRING"
	Avro       Format = "AVRO"
	JSONSchema Format = "JSONSCHEMA"
	Protobuf   Format = "PROTOBUF"
)

// Parse returns the format with a name, ignoring case.
func Parse(name string) (Format, bool) {
	f := Format(strings.ToUpper(name))
	return f, f == Binary || f == JSON || f == String || f.HasSchema()
}

// HasSchema reports whether the format uses a schema registry.
func (f Format) HasSchema() bool { return f == Avro || f == JSONSchema || f == Protobuf }

// Lower returns the name in the v2 API.
func (f Format) Lower() string { return strings.ToLower(string(f)) }

func (f Format) schemaType() schema.Type {
	if f == JSONSchema {
		return schema.JSON
	}
	return schema.Type(f)
}

// IsNull reports whether a JSON value is null or missing.
func IsNull(value jsontext.Value) bool { return len(value) == 0 || value[0] == 'n' }

// Encode returns the bytes for a valid JSON value in a format without a schema. It may modify and return value.
func (f Format) Encode(value jsontext.Value) ([]byte, error) {
	switch {
	case IsNull(value):
		return nil, nil
	case f == JSON:
		return compact(value), nil
	case value[0] != '"':
		return nil, fmt.Errorf("the format %s requires a string", f.Lower())
	}
	text := []byte(value[1 : len(value)-1])
	if bytes.IndexByte(text, '\\') >= 0 {
		var err error
		if text, err = jsontext.AppendUnquote(nil, value); err != nil {
			return nil, err
		}
	}
	if f == String {
		return text, nil
	}
	return base64.RawStdEncoding.AppendDecode([]byte{}, bytes.TrimRight(text, "=\r\n"))
}

// compact removes the whitespace between the tokens of valid JSON, in place.
func compact(text []byte) []byte {
	n, inString, escaped := 0, false, false
	for _, c := range text {
		switch {
		case escaped:
			escaped = false
		case c == '\\':
			escaped = true
		case c == '"':
			inString = !inString
		case c <= ' ' && !inString:
			continue
		}
		text[n] = c
		n++
	}
	return text[:n]
}

// Decoder converts the records of one response. It is not safe for concurrent use.
type Decoder struct {
	Format   Format
	Registry *Registry

	last [2]*Schema // of the previous key and value
}

// AppendKey appends a record's key as JSON. In a format with schemas, a key without a schema ID is appended as base64.
func (d *Decoder) AppendKey(ctx context.Context, out []byte, r *kgo.Record) ([]byte, error) {
	extended, err := d.append(ctx, out, r.Key, headerOf(r, serde.KeyHeader), &d.last[0])
	if errors.Is(err, serde.ErrNoSchema) {
		return appendBase64(out, r.Key), nil
	}
	return extended, err
}

// AppendValue appends a record's value as JSON.
func (d *Decoder) AppendValue(ctx context.Context, out []byte, r *kgo.Record) ([]byte, error) {
	return d.append(ctx, out, r.Value, headerOf(r, serde.ValueHeader), &d.last[1])
}

func (d *Decoder) append(ctx context.Context, out, data, header []byte, last **Schema) ([]byte, error) {
	switch {
	case data == nil, d.Format == JSON && len(data) == 0:
		return append(out, "null"...), nil
	case d.Format == Binary:
		return appendBase64(out, data), nil
	case d.Format == JSON && jsontext.Value(data).IsValid(jsontext.AllowDuplicateNames(true)):
		return append(out, data...), nil
	case d.Format == JSON:
		return nil, errors.New("it is not valid JSON")
	}
	id, payload, err := serde.Split(data, header)
	if err != nil {
		return nil, err
	}
	if *last == nil || (*last).ID != id {
		if *last, err = d.Registry.byID(ctx, id); err != nil {
			return nil, err
		}
	}
	text, err := (*last).decode(payload)
	return append(out, text...), err
}

// AppendHeaders appends headers as a JSON array. Their values are in base64.
func AppendHeaders(out []byte, headers []kgo.RecordHeader) []byte {
	out = append(out, '[')
	for i, h := range headers {
		if i > 0 {
			out = append(out, ',')
		}
		out, _ = jsontext.AppendQuote(append(out, `{"name":`...), h.Key) // it replaces invalid UTF-8
		out = append(out, `,"value":`...)
		if h.Value == nil {
			out = append(out, "null"...)
		} else {
			out = appendBase64(out, h.Value)
		}
		out = append(out, '}')
	}
	return append(out, ']')
}

func appendBase64(out, data []byte) []byte {
	return append(base64.StdEncoding.AppendEncode(append(out, '"'), data), '"')
}

func headerOf(r *kgo.Record, name string) []byte {
	for _, h := range slices.Backward(r.Headers) {
		if h.Key == name {
			return h.Value
		}
	}
	return nil
}

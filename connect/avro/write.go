package avro

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/codec/avrobin"
	"github.com/moldau/moldau/internal/codec/timeunit"
	"github.com/moldau/moldau/serde/schema"
)

// Append appends the Avro encoding of a value of type t. The type need not be derived from the
// value's schema s, because record fields are matched by name.
func Append(to []byte, t *schema.AvroType, s *sdk.Schema, value any) ([]byte, error) {
	return Encoder{}.Append(to, t, s, value)
}

// ErrUnknownField is wrapped by the error for a field that has a value, but is missing from the Avro record.
var ErrUnknownField = errors.New("the schema does not have this field")

// Encoder holds the settings for a type that is not derived from the value's schema.
type Encoder struct {
	// IgnoreUnknownFields drops the fields that a record type does not have.
	IgnoreUnknownFields bool
	// TimeUnit is the unit of a number for a date or a time, if the value's schema gives none.
	TimeUnit timeunit.Unit
}

// Append is like the function Append.
func (e Encoder) Append(to []byte, t *schema.AvroType, s *sdk.Schema, value any) ([]byte, error) {
	if t.Kind == "union" {
		return e.appendUnion(to, t, s, value)
	}
	if value == nil && t.Kind != "null" {
		return to, fmt.Errorf("cannot encode null as %s", t.FullName())
	}
	if logicalOf(t).Name != "" {
		return e.appendLogical(to, t, s, value)
	}
	switch v := value.(type) {
	case string: // a cast would allocate
		if t.Kind == "string" && utf8.ValidString(v) {
			return avrobin.AppendBytes(to, v), nil
		}
	case int64:
		if t.Kind == "long" {
			return avrobin.AppendLong(to, v), nil
		}
	case time.Time:
		value = sdk.TimeNumber(s, v)
		if t.Kind == "string" {
			text, err := sdk.JSON{TimesAsText: true}.Append(nil, sdk.Data{Schema: s, Value: v})
			return avrobin.AppendBytes(to, bytes.Trim(text, `"`)), err
		}
	case sdk.Decimal:
		if t.Kind == "bytes" {
			value = sdk.TwosComplement(v.Unscaled)
		}
	}
	wrong := func() error { return fmt.Errorf("cannot encode a value of type %T as %s", value, t.FullName()) }
	switch t.Kind {
	case "null":
		return to, nil
	case "int", "long":
		want := sdk.Int64
		if t.Kind == "int" {
			want = sdk.Int32
		}
		n, err := sdk.Cast(value, want)
		if err != nil {
			return to, err
		}
		if v, ok := n.(int32); ok {
			return avrobin.AppendLong(to, int64(v)), nil
		}
		return avrobin.AppendLong(to, n.(int64)), nil
	case "float":
		f, err := sdk.Cast(value, sdk.Float32)
		if err != nil {
			return to, err
		}
		return avrobin.AppendFloat(to, f.(float32)), nil
	case "double":
		f, err := sdk.Cast(value, sdk.Float64)
		if err != nil {
			return to, err
		}
		return avrobin.AppendDouble(to, f.(float64)), nil
	case "boolean":
		b, ok := value.(bool)
		if !ok {
			return to, wrong()
		}
		return avrobin.AppendBoolean(to, b), nil
	case "string", "bytes":
		text, err := sdk.Cast(value, sdk.Bytes)
		if err != nil {
			if t.Kind == "bytes" {
				return to, wrong()
			}
			if text, err = sdk.Cast(value, sdk.String); err != nil {
				return to, wrong()
			}
			text = []byte(text.(string))
		}
		if t.Kind == "string" && !utf8.Valid(text.([]byte)) {
			return to, notUTF8(text.([]byte))
		}
		return avrobin.AppendBytes(to, text.([]byte)), nil
	case "fixed":
		b, ok := value.([]byte)
		if !ok || len(b) != t.Size {
			return to, wrong()
		}
		return append(to, b...), nil
	case "enum":
		text, _ := value.(string)
		i := slices.Index(t.Symbols, text)
		if i < 0 {
			return to, fmt.Errorf("%q is not a symbol of %s", text, t.FullName())
		}
		return avrobin.AppendLong(to, int64(i)), nil
	case "array":
		list, ok := value.([]any)
		if !ok {
			return to, wrong()
		}
		to = avrobin.AppendItemsStart(to, len(list))
		var err error
		for _, item := range list {
			if to, err = e.Append(to, t.Items, elemOf(s), item); err != nil {
				return to, err
			}
		}
		return avrobin.AppendItemsEnd(to), nil
	case "map":
		m, ok := value.(map[string]any)
		if !ok {
			return to, wrong()
		}
		to = avrobin.AppendItemsStart(to, len(m))
		var err error
		for _, name := range sdk.SortedKeys(m) {
			if !utf8.ValidString(name) {
				return to, notUTF8([]byte(name))
			}
			to = avrobin.AppendBytes(to, name)
			if to, err = e.Append(to, t.Items, elemOf(s), m[name]); err != nil {
				return to, err
			}
		}
		return avrobin.AppendItemsEnd(to), nil
	case "record":
		return e.appendRecord(to, t, value)
	}
	return to, wrong()
}

func elemOf(s *sdk.Schema) *sdk.Schema {
	if s == nil {
		return nil
	}
	return s.Elem
}

func (e Encoder) appendRecord(to []byte, t *schema.AvroType, value any) (out []byte, err error) {
	v, ok := value.(*sdk.Struct)
	if !ok {
		return to, fmt.Errorf("cannot encode a value of type %T as %s", value, t.FullName())
	}
	matched := 0
	for i, f := range t.Fields {
		at := i
		if at >= len(v.Schema.Fields) || v.Schema.Fields[at].Name != f.Name {
			at = slices.IndexFunc(v.Schema.Fields, func(own sdk.Field) bool { return own.Name == f.Name || Name(own.Name) == f.Name })
		}
		var inner any
		var s *sdk.Schema
		if at >= 0 {
			inner, s = v.Values[at], v.Schema.Fields[at].Schema
			matched++
		}
		if inner == nil && s != nil && !s.Optional {
			inner = s.Default
		}
		if to, err = e.Append(to, f.Type, s, inner); err != nil {
			return to, fmt.Errorf("%s: %w", f.Name, err)
		}
	}
	if matched < len(v.Values) && !e.IgnoreUnknownFields {
		return to, checkKnown(t, v)
	}
	return to, nil
}

// checkKnown returns an error if a struct has a value in a field that the record type does not have.
func checkKnown(t *schema.AvroType, v *sdk.Struct) error {
	known := make(map[string]bool, len(t.Fields))
	for _, f := range t.Fields {
		known[f.Name] = true
	}
	for i, f := range v.Schema.Fields {
		if v.Values[i] != nil && !known[f.Name] && !known[Name(f.Name)] {
			return fmt.Errorf("%s: %w", f.Name, ErrUnknownField)
		}
	}
	return nil
}

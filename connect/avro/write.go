package avro

import (
	"bytes"
	"fmt"
	"math"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/codec/avrobin"
	"github.com/moldau/moldau/internal/codec/logical"
	"github.com/moldau/moldau/serde/schema"
)

// Append appends the Avro encoding of a value of type t. The type need not be derived from the
// value's schema s, because record fields are matched by name.
func Append(to []byte, t *schema.AvroType, s *sdk.Schema, value any) ([]byte, error) {
	if t.Kind == "union" {
		return appendUnion(to, t, s, value)
	}
	if value == nil && t.Kind != "null" {
		return to, fmt.Errorf("cannot encode null as %s", t.FullName())
	}
	if l := logicalOf(t); l.Name != "" {
		return appendLogical(to, t, l, s, value)
	}
	switch v := value.(type) {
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
		if hasFraction(value) {
			return to, fmt.Errorf("cannot encode %v as %s: it has a fraction", value, t.Kind)
		}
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
	case "float", "double":
		f, err := sdk.Cast(value, sdk.Float64)
		if err != nil {
			return to, err
		}
		if !fitsFloat(value, f.(float64), t.Kind) {
			return to, fmt.Errorf("cannot encode %v as %s: it is too large", value, t.Kind)
		}
		if t.Kind == "float" {
			return avrobin.AppendFloat(to, float32(f.(float64))), nil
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
		for _, e := range list {
			if to, err = Append(to, t.Items, elemOf(s), e); err != nil {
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
			if to, err = Append(to, t.Items, elemOf(s), m[name]); err != nil {
				return to, err
			}
		}
		return avrobin.AppendItemsEnd(to), nil
	case "record":
		return appendRecord(to, t, value)
	}
	return to, wrong()
}

// fitsFloat reports whether a float or double can hold f, which is value as a float64. An integer
// must keep all its digits.
func fitsFloat(value any, f float64, kind string) bool {
	stored := f
	if kind == "float" {
		stored = float64(float32(f))
	}
	switch v := value.(type) {
	case int32:
		return stored == f
	case int64:
		return stored < math.MaxInt64 && int64(stored) == v
	}
	return math.IsInf(stored, 0) == math.IsInf(f, 0)
}

// hasFraction reports whether value is a number that is not an integer.
func hasFraction(value any) bool {
	switch v := value.(type) {
	case float32:
		return hasFraction(float64(v))
	case float64:
		return v != math.Trunc(v)
	case sdk.Decimal:
		_, err := logical.Decimal(v).Rescale(0)
		return v.Scale > 0 && err != nil
	}
	return false
}

func elemOf(s *sdk.Schema) *sdk.Schema {
	if s == nil {
		return nil
	}
	return s.Elem
}

func appendRecord(to []byte, t *schema.AvroType, value any) (out []byte, err error) {
	v, ok := value.(*sdk.Struct)
	if !ok {
		return to, fmt.Errorf("cannot encode a value of type %T as %s", value, t.FullName())
	}
	for i, f := range t.Fields {
		at := i
		if at >= len(v.Schema.Fields) || v.Schema.Fields[at].Name != f.Name {
			at = slices.IndexFunc(v.Schema.Fields, func(own sdk.Field) bool { return own.Name == f.Name || Name(own.Name) == f.Name })
		}
		var inner any
		var s *sdk.Schema
		if at >= 0 {
			inner, s = v.Values[at], v.Schema.Fields[at].Schema
		}
		if inner == nil && s != nil && !s.Optional {
			inner = s.Default
		}
		if to, err = Append(to, f.Type, s, inner); err != nil {
			return to, fmt.Errorf("%s: %w", f.Name, err)
		}
	}
	return to, nil
}

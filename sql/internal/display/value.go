package display

import (
	"encoding/base64"
	"math"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/moldau/moldau/sql/internal/function"
	"github.com/moldau/moldau/sql/internal/row"
	"github.com/moldau/moldau/sql/internal/types"
)

// AppendRow appends a row as a JSON array.
func AppendRow(b []byte, r row.Row, columns []types.Column) []byte {
	b = append(b, '[')
	for i, c := range columns {
		b = AppendValue(comma(b, i), r[i], c.Type)
	}
	return append(b, ']')
}

func comma(b []byte, index int) []byte {
	if index > 0 {
		return append(b, ',')
	}
	return b
}

// AppendValue appends a value as the REST API shows it. Unlike in the JSON format, times are strings.
func AppendValue(b []byte, v row.Value, t *types.Type) []byte { return appendValue(b, v, t, false) }

// AppendLowerValue is like AppendValue, but writes the fields whose names are in upper case in lower case.
func AppendLowerValue(b []byte, v row.Value, t *types.Type) []byte { return appendValue(b, v, t, true) }

func fieldName(t *types.Type, i int, lower bool) string {
	name := t.Fields[i].Name
	if !lower || name != strings.ToUpper(name) {
		return name
	}
	if other := strings.ToLower(name); t.FieldIndex(other) < 0 {
		return other
	}
	return name
}

func appendValue(b []byte, v row.Value, t *types.Type, lower bool) []byte {
	if v.IsNull() {
		return append(b, "null"...)
	}
	switch t.Kind {
	case types.KindBoolean:
		return strconv.AppendBool(b, v.Bool())
	case types.KindInt, types.KindBigInt:
		return strconv.AppendInt(b, v.Int(), 10)
	case types.KindDecimal:
		return row.AppendDecimal(b, v, t.Scale)
	case types.KindDouble:
		if f := v.Double(); !math.IsNaN(f) && !math.IsInf(f, 0) {
			return row.AppendDouble(b, f)
		}
	case types.KindString:
		return AppendString(b, v.Str())
	case types.KindBytes:
		return append(base64.StdEncoding.AppendEncode(append(b, '"'), v.Bytes()), '"')
	case types.KindArray:
		b = append(b, '[')
		for i, elem := range v.Elems() {
			b = appendValue(comma(b, i), elem, t.Elem, lower)
		}
		return append(b, ']')
	case types.KindMap:
		b = append(b, '{')
		for i, pairs := 0, v.Elems(); i < len(pairs); i += 2 {
			b = appendValue(append(AppendString(comma(b, i), function.Text(pairs[i], t.Key)), ':'), pairs[i+1], t.Elem, lower)
		}
		return append(b, '}')
	case types.KindStruct:
		b = append(b, '{')
		for i, field := range v.Elems() {
			b = appendValue(append(AppendString(comma(b, i), fieldName(t, i, lower)), ':'), field, t.Fields[i].Type, lower)
		}
		return append(b, '}')
	}
	return AppendString(b, function.Text(v, t))
}

// AppendString appends a JSON string.
func AppendString(b []byte, s string) []byte {
	if !utf8.ValidString(s) {
		s = strings.ToValidUTF8(s, "\uFFFD")
	}
	const hex = "0123456789abcdef"
	b = append(b, '"')
	for i := range len(s) {
		switch c := s[i]; {
		case c == '"' || c == '\\':
			b = append(b, '\\', c)
		case c < ' ':
			b = append(b, '\\', 'u', '0', '0', hex[c>>4], hex[c&15])
		default:
			b = append(b, c)
		}
	}
	return append(b, '"')
}

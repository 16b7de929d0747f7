package postgres

import (
	"encoding/binary"
	"fmt"
	"math"
	"math/big"
	"slices"
	"strconv"
	"strings"

	"github.com/moldau/moldau/connect/internal/connectors/internal/debezium"
	"github.com/moldau/moldau/connect/sdk"
)

// money returns the schema and parser for the money type. Connections use the C locale, so values
// look like -$1,234.50. The server stores only the digits, and the database's own locale determines
// the scale.
func (s *source) money() (*sdk.Schema, parser) {
	scale := s.layout.MoneyScale
	if s.Config.Given("money.fraction.digits") {
		scale = int32(s.Config.Number("money.fraction.digits"))
	}
	digits := strings.NewReplacer("$", "", ",", "", ".", "")
	amount := func(text string) (sdk.Decimal, error) {
		n, ok := new(big.Int).SetString(digits.Replace(text), 10)
		if !ok || !strings.Contains(text, "$") {
			return sdk.Decimal{Unscaled: new(big.Int)}, fmt.Errorf("%q is not a valid amount of money", text)
		}
		return sdk.Decimal{Unscaled: n, Scale: scale}, nil
	}
	switch s.Config.Lower("decimal.handling.mode") {
	case "double":
		return sdk.Required(sdk.Float64), func(text string) (any, error) {
			d, err := amount(text)
			if err != nil {
				return nil, err
			}
			return strconv.ParseFloat(d.String(), 64)
		}
	case "string":
		return sdk.Required(sdk.String), func(text string) (any, error) {
			d, err := amount(text)
			return d.String(), err
		}
	}
	return sdk.DecimalSchema(scale), func(text string) (any, error) { return amount(text) }
}

// bits returns the schema and parser for a bit string. A single bit is a boolean. Longer strings
// are bytes in little-endian order.
func bits(oid uint32, length int) (*sdk.Schema, parser) {
	if oid == 1560 && length == 1 {
		return sdk.Required(sdk.Boolean), func(text string) (any, error) { return text == "1", nil }
	}
	if length < 0 {
		length = math.MaxInt32
	}
	schema := debezium.Named(sdk.Bytes, "io.debezium.data.Bits")
	schema.Parameters = map[string]string{"length": strconv.Itoa(length)}
	return schema, func(text string) (any, error) {
		out := make([]byte, (len(text)+7)/8)
		for i := range len(text) {
			if text[len(text)-1-i] == '1' {
				out[i/8] |= 1 << (i % 8)
			}
		}
		for len(out) > 0 && out[len(out)-1] == 0 {
			out = out[:len(out)-1]
		}
		return out, nil
	}
}

// point returns the schema and parser for a point, which has its coordinates and their well-known
// binary (WKB) form.
func point() (*sdk.Schema, parser) {
	schema := debezium.Named(sdk.Object, "io.debezium.data.geometry.Point")
	schema.Doc = "Geometry (POINT)"
	schema.Fields = []sdk.Field{{Name: "x", Schema: sdk.Required(sdk.Float64)}, {Name: "y", Schema: sdk.Required(sdk.Float64)}, {Name: "wkb", Schema: sdk.Optional(sdk.Bytes)}, {Name: "srid", Schema: sdk.Optional(sdk.Int32)}}
	return schema, func(text string) (any, error) {
		left, right, _ := strings.Cut(strings.Trim(text, "()"), ",")
		x, err := strconv.ParseFloat(left, 64)
		y, err2 := strconv.ParseFloat(right, 64)
		if err != nil || err2 != nil {
			return nil, fmt.Errorf("%q is not a valid point", text)
		}
		wkb := []byte{1, 1, 0, 0, 0}
		for _, f := range []float64{x, y} {
			wkb = binary.LittleEndian.AppendUint64(wkb, math.Float64bits(f))
		}
		return &sdk.Struct{Schema: schema, Values: []any{x, y, wkb, nil}}, nil
	}
}

// hstore converts "a"=>"1", "b"=>NULL to {"a":"1","b":null}.
func hstore(text string) (any, error) {
	out, rest := []byte{'{'}, text
	quoted := func() (string, bool) {
		var b strings.Builder
		for i := 1; i < len(rest) && rest[0] == '"'; i++ {
			switch c := rest[i]; {
			case c == '"':
				rest = rest[i+1:]
				return b.String(), true
			case c == '\\' && i+1 < len(rest):
				i++
				b.WriteByte(rest[i])
			default:
				b.WriteByte(c)
			}
		}
		return "", false
	}
	for rest != "" {
		key, ok := quoted()
		arrow := strings.HasPrefix(rest, "=>")
		if !ok || !arrow {
			return nil, fmt.Errorf("%q is not a valid hstore value", text)
		}
		rest = rest[2:]
		out = append(sdk.AppendQuoted(out, key), ':')
		if after, null := strings.CutPrefix(rest, "NULL"); null {
			out, rest = append(out, "null"...), after
		} else if value, ok := quoted(); ok {
			out = sdk.AppendQuoted(out, value)
		} else {
			return nil, fmt.Errorf("%q is not a valid hstore value", text)
		}
		if rest = strings.TrimPrefix(rest, ", "); rest != "" {
			out = append(out, ',')
		}
	}
	return string(slices.Concat(out, []byte{'}'})), nil
}

// unavailable returns the substitute for an unchanged TOAST value that is not in the WAL. This is
// the placeholder if the type can hold it, or the placeholder's bytes for an integer array. It returns
// nil for any other type.
func unavailable(s *sdk.Schema, placeholder string) any {
	switch {
	case s.Type == sdk.String:
		return placeholder
	case s.Type == sdk.Bytes && s.Name == "":
		return []byte(placeholder)
	case s.Type == sdk.Array && (s.Elem.Type == sdk.Int32 || s.Elem.Type == sdk.Int64) && s.Elem.Name == "":
		out := make([]any, len(placeholder))
		for i := range out {
			out[i], _ = sdk.Cast(int64(placeholder[i]), s.Elem.Type) // a byte always fits
		}
		return out
	case s.Type == sdk.Array:
		if one := unavailable(s.Elem, placeholder); one != nil {
			return []any{one}
		}
	}
	return nil
}

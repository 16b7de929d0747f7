package convert

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/codec/logical"
)

// shapeScalar converts a plain JSON value other than null to the Go type of a schema. Its numbers are of type
// json.Number. An array or an object causes an error.
func shapeScalar(s *sdk.Schema, value any) (any, error) {
	if n, ok := value.(json.Number); ok && s.Name != sdk.DecimalName {
		var err error
		if value, err = shapeNumber(s, n); err != nil {
			return nil, err
		}
	}
	switch s.Name {
	case sdk.DecimalName:
		return shapeDecimal(s, value)
	case sdk.DateName, sdk.TimeName, sdk.TimestampName:
		n, err := sdk.Cast(value, sdk.Int64)
		if err != nil {
			return nil, err
		}
		return sdk.TimeOf(s, n.(int64)), sdk.CheckTimeNumber(s, n.(int64))
	}
	switch s.Type {
	case sdk.Bytes:
		if text, ok := value.(string); ok {
			return base64.StdEncoding.DecodeString(text)
		}
	case sdk.Array, sdk.Map, sdk.Object:
	default:
		text, isText := value.(string)
		if s.Type == sdk.Float32 || s.Type == sdk.Float64 {
			isText = isText && !slices.Contains([]string{"NaN", "Infinity", "-Infinity"}, text) // JSON cannot represent these as numbers
		}
		if (s.Type == sdk.String) == isText {
			return sdk.Cast(value, s.Type)
		}
	}
	return nil, fmt.Errorf("a value of type %T does not match the schema type %s", value, s.Type)
}

// shapeNumber parses a number as an int64 or a float64. It rejects a number that s cannot hold.
func shapeNumber(s *sdk.Schema, n json.Number) (any, error) {
	if s.Type == sdk.Float32 || s.Type == sdk.Float64 {
		bits := 64
		if s.Type == sdk.Float32 {
			bits = 32
		}
		f, err := strconv.ParseFloat(string(n), bits)
		if err != nil {
			return nil, fmt.Errorf("%.60s is out of range", n)
		}
		return f, nil
	}
	if whole, err := n.Int64(); err == nil {
		return whole, nil
	}
	d, err := logical.ParseDecimal(string(n))
	if err == nil {
		d, err = d.Rescale(0)
	}
	if err != nil || !d.Unscaled.IsInt64() {
		return nil, fmt.Errorf("%.60s does not fit the schema type %s", n, s.Type)
	}
	return d.Unscaled.Int64(), nil
}

func shapeDecimal(s *sdk.Schema, value any) (any, error) {
	scale, err := s.Scale()
	if err != nil {
		return nil, err
	}
	if text, ok := value.(string); ok {
		b, err := base64.StdEncoding.DecodeString(text)
		return sdk.Decimal{Unscaled: sdk.FromTwosComplement(b), Scale: scale}, err
	}
	text := fmt.Sprint(value) // a json.Number, or a number that sdk.ParseJSON has parsed
	d, err := logical.ParseDecimal(text)
	if err == nil {
		d, err = d.Rescale(scale)
	}
	if err != nil {
		return nil, fmt.Errorf("%.60s is not a valid decimal: %w", text, err)
	}
	return sdk.Decimal(d), nil
}

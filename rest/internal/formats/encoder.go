package formats

import (
	"encoding/json/jsontext"
	"fmt"

	"github.com/moldau/moldau/serde"
)

// Encoder converts the keys and values of produce requests. It is safe for concurrent use.
type Encoder struct {
	// NormalizeKeys gives equal JSON keys equal bytes.
	NormalizeKeys bool
}

// Encode returns the bytes for a valid JSON value. s is nil if the format has no schemas. Encode may
// modify and return value.
func (e *Encoder) Encode(f Format, s *Schema, value jsontext.Value, isKey bool) (data []byte, err error) {
	if IsNull(value) {
		return nil, nil
	}
	if isKey && (f == JSON || f == JSONSchema) && e.NormalizeKeys {
		value, err = normalize(value)
		if err != nil {
			return nil, err
		}
	}
	if s == nil {
		return f.Encode(value)
	}
	data, err = s.Encode(value)
	if err == nil && s.decimals != nil {
		err = s.checkDecimals(data)
	}
	return data, err
}

// checkDecimals reads the decimals of an encoded value as numbers and encodes them again, which checks
// their precision. The base codec accepts any string as the bytes of a decimal.
func (s *Schema) checkDecimals(data []byte) error {
	_, payload, err := serde.Split(data, nil)
	if err != nil {
		return err
	}
	text, err := s.decimals.ToJSON(payload)
	if err == nil {
		_, err = s.decimals.FromJSON(text)
	}
	if err != nil {
		return fmt.Errorf("%w (a string for a decimal means bytes, so write a number without quotes)", err)
	}
	return nil
}

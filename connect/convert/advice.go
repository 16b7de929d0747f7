package convert

import (
	"bytes"
	"encoding/json"
	"fmt"
	"unicode/utf8"
)

// part returns the part of a record that a converter is for, which is the prefix of its properties.
func (o Options) part() string {
	switch {
	case o.Header:
		return "header"
	case o.Key:
		return "key"
	}
	return "value"
}

// envelopeError returns the error for data without a schema envelope.
func envelopeError(part string, data []byte) error {
	if _, err := parseExact(data); err != nil {
		return adviseConverter(part, data, err)
	}
	return fmt.Errorf(`with schemas.enable=true, a %s must have exactly the fields "schema" and "payload"; for plain JSON set %s.converter.schemas.enable=false`, part, part)
}

// adviseConverter adds the converter that suits a key or value to the JSON converter's error.
func adviseConverter(part string, data []byte, err error) error {
	const schemaIDLen = 5 // a zero byte and the ID
	switch text := bytes.TrimSpace(data); {
	case json.Valid(data), bytes.HasPrefix(text, []byte("{")):
		return err
	case len(data) >= schemaIDLen && data[0] == 0:
		return fmt.Errorf("%w; if the %s starts with a schema ID, set %s.converter to avro, protobuf or jsonschema", err, part, part)
	case !utf8.Valid(data) || bytes.IndexByte(data, 0) >= 0:
		return fmt.Errorf("%w; for binary data set %s.converter=bytes", err, part)
	}
	return fmt.Errorf("%w; for plain text set %s.converter=string", err, part)
}

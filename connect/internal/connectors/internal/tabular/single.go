package tabular

import (
	"strings"

	"github.com/moldau/moldau/connect/sdk"
)

// Convert converts a single value to the Go type of the column's kind. The value must not be null,
// and the column must not be a Record.
func (c *Column) Convert(d sdk.Data) (any, error) { return c.scalar(d.Schema, d.Value) }

// KindOf returns the kind and the scale of a new column for a schema.
func KindOf(s *sdk.Schema) (kind Kind, scale int) { return kindOf(s) }

// IsInstant reports whether the timestamps of a schema have a time zone.
func IsInstant(s *sdk.Schema) bool {
	switch s.Parameters["avro.logicalType"] {
	case "timestamp-micros":
		return true
	case "local-timestamp-millis":
		return false
	}
	return s.Name == sdk.TimestampName || s.Name == debeziumZoned
}

// HasUnit reports whether a schema says that its numbers are dates, times or timestamps.
func HasUnit(s *sdk.Schema) bool { return strings.HasPrefix(logicalName(s), "io.debezium.time.") }

// IsNull reports whether a value is nil or a nil struct.
func IsNull(value any) bool { return isNull(value) }

// IsObject reports whether a value is a struct or a map.
func IsObject(value any) bool { return isObject(value) }

// Raw returns a value for a destination without types. Bytes and strings are unchanged, a time is
// in ISO 8601, and any other value is JSON.
func Raw(d sdk.Data) ([]byte, error) {
	switch v := d.Value.(type) {
	case []byte:
		return v, nil
	case string:
		return []byte(v), nil
	}
	text, err := asText(d.Schema, d.Value)
	return []byte(text), err
}

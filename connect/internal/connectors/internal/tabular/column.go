package tabular

import (
	"strings"

	"github.com/moldau/moldau/connect/sdk"
)

// Kind is the type of a column, independent of the warehouse.
type Kind int8

// The kinds of columns. The comments give the Go type of a value in a Row.
const (
	Unsupported Kind = iota // only nil
	Bool                    // bool
	Int                     // int64
	Float                   // float64
	Decimal                 // sdk.Decimal
	String                  // string
	Bytes                   // []byte
	Date                    // time.Time
	Time                    // time.Duration since midnight
	Timestamp               // time.Time in UTC
	JSON                    // Document
	Record                  // []any, in the order of Column.Fields
)

// Document is a JSON text without line breaks.
type Document string

// Column describes a column, or a field of a Record column.
type Column struct {
	Name string
	Kind Kind
	// Type is the warehouse's name for the type.
	Type string
	// Required means that the column does not accept null.
	Required bool
	// Repeated means that the value is a []any whose elements have the column's kind.
	Repeated bool
	// HasDefault means that the warehouse supplies a value if a row omits the column.
	HasDefault bool
	// Bits is the size of an Int or a Float. Zero means 64.
	Bits int
	// Precision is the number of digits of a Decimal.
	Precision int
	// Scale is the number of fractional digits of a Decimal, or of the seconds of a Time or a
	// Timestamp. It is negative for a new Decimal column whose values have different scales.
	Scale int
	// Length is the maximum size in bytes of a String, of Bytes, or of a string within JSON. Zero
	// means unlimited.
	Length int
	// Characters means that the Length of a String counts characters.
	Characters bool
	Fields     *Layout
}

// Layout describes the columns of a table or of a Record. It must not be modified after its first
// use.
type Layout struct {
	Columns []Column
	// Keys holds the names of the primary key columns.
	Keys []string
	// Native holds anything else that the Store needs to know about the table.
	Native any

	index map[string]int
}

// Find returns the index of a column, or -1. It ignores case.
func (l *Layout) Find(name string) int {
	if l.index == nil {
		l.index = make(map[string]int, 2*len(l.Columns))
		for i, c := range l.Columns {
			l.index[strings.ToLower(c.Name)] = i
		}
		for i, c := range l.Columns { // an exact match takes precedence
			l.index[c.Name] = i
		}
	}
	if i, ok := l.index[name]; ok {
		return i
	}
	if i, ok := l.index[strings.ToLower(name)]; ok {
		return i
	}
	return -1
}

// Names of Debezium's logical types.
const (
	DebeziumTimestamp = "io.debezium.time.Timestamp"
	VariableDecimal   = "io.debezium.data.VariableScaleDecimal"

	debeziumMicroTimestamp = "io.debezium.time.MicroTimestamp"
	debeziumNanoTimestamp  = "io.debezium.time.NanoTimestamp"
	debeziumZoned          = "io.debezium.time.ZonedTimestamp"
	debeziumDate           = "io.debezium.time.Date"
	debeziumTime           = "io.debezium.time.Time"
	debeziumMicroTime      = "io.debezium.time.MicroTime"
	debeziumNanoTime       = "io.debezium.time.NanoTime"
	debeziumJSON           = "io.debezium.data.Json"
)

// logicalName returns the name of a schema's logical type. The Avro converter passes the types that
// Connect does not have as a parameter.
func logicalName(s *sdk.Schema) string {
	if s == nil {
		return ""
	}
	if s.Name != "" {
		return s.Name
	}
	switch s.Parameters["avro.logicalType"] {
	case "time-micros":
		return debeziumMicroTime
	case "local-timestamp-millis":
		return DebeziumTimestamp
	case "timestamp-micros", "local-timestamp-micros":
		return debeziumMicroTimestamp
	case "timestamp-nanos", "local-timestamp-nanos":
		return debeziumNanoTimestamp
	}
	return ""
}

// kindOf returns the kind and the scale of a new column for a schema. Nanoseconds stay integers,
// because most warehouses store only microseconds.
func kindOf(s *sdk.Schema) (kind Kind, scale int) {
	const microDigits = 6
	switch logicalName(s) {
	case sdk.DecimalName:
		scale, _ := s.Scale() // the converter has validated it
		return Decimal, max(int(scale), 0)
	case VariableDecimal:
		return Decimal, -1
	case sdk.DateName, debeziumDate:
		return Date, 0
	case sdk.TimeName, debeziumTime, debeziumMicroTime:
		return Time, microDigits
	case sdk.TimestampName, DebeziumTimestamp, debeziumMicroTimestamp, debeziumZoned:
		return Timestamp, microDigits
	}
	switch s.Type {
	case sdk.Boolean:
		return Bool, 0
	case sdk.Int8, sdk.Int16, sdk.Int32, sdk.Int64:
		return Int, 0
	case sdk.Float32, sdk.Float64:
		return Float, 0
	case sdk.String:
		return String, 0
	case sdk.Bytes:
		return Bytes, 0
	}
	return JSON, 0
}

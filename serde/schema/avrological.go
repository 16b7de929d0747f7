package schema

import (
	"math"
	"strconv"

	"github.com/moldau/moldau/internal/schema/tree"
)

func prop(props []tree.Member, name string) *tree.Value {
	for i := range props {
		if props[i].Name == name {
			return &props[i].Value
		}
	}
	return nil
}

func logicalName(t *AvroType) string {
	if v := prop(t.Props, "logicalType"); v != nil && v.Kind == tree.String {
		return v.Text
	}
	return ""
}

// Logical returns the name of the type's logical type, and the precision and scale of a decimal.
// The name is empty unless the Avro specification defines the logical type and it is valid for this
// type.
func (t *AvroType) Logical() (name string, precision, scale int) {
	if len(t.Props) == 0 || t.Kind == "array" || t.Kind == "record" || !logical(t) {
		return "", 0, 0
	}
	if name = logicalName(t); name == "decimal" {
		precision, _ = propInt(t, "precision")
		scale, _ = propInt(t, "scale")
	}
	return name, precision, scale
}

// logical reports whether a type has a known logical type that is valid for it. Other logical types
// are ignored, as the specification requires.
func logical(t *AvroType) bool {
	switch logicalName(t) {
	case "date", "time-millis":
		return t.Kind == "int"
	case "time-micros", "timestamp-millis", "timestamp-micros", "timestamp-nanos",
		"local-timestamp-millis", "local-timestamp-micros", "local-timestamp-nanos":
		return t.Kind == "long"
	case "uuid":
		return t.Kind == "string" || t.Kind == "fixed" && t.Size == 16
	case "duration":
		return t.Kind == "fixed" && t.Size == 12
	case "big-decimal":
		return t.Kind == "bytes"
	case "decimal":
		return decimal(t)
	case "map": // this case and the next are Confluent extensions
		return t.Kind == "array"
	case "variant":
		return t.Kind == "record"
	}
	return false
}

func decimal(t *AvroType) bool {
	precision, ok := propInt(t, "precision")
	if !ok || precision <= 0 {
		return false
	}
	scale, ok := propInt(t, "scale")
	if prop(t.Props, "scale") != nil && !ok || scale < 0 || scale > precision {
		return false
	}
	if t.Kind == "fixed" {
		return float64(precision) <= math.Floor(math.Log10(2)*float64(8*t.Size-1))
	}
	return t.Kind == "bytes"
}

func propInt(t *AvroType, name string) (int, bool) {
	v := prop(t.Props, name)
	if v == nil || v.Kind != tree.Number {
		return 0, false
	}
	n, err := strconv.ParseInt(v.Text, 10, 32)
	return int(n), err == nil
}

package iceberg

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/moldau/moldau/connect/internal/connectors/internal/avrofile"
	"github.com/moldau/moldau/internal/codec/avrobin"
)

// object is a JSON object.
type object = map[string]any

// avroFile returns an uncompressed Avro object container file with count encoded values.
func avroFile(schema object, metadata map[string]string, count int, values []byte) ([]byte, error) {
	text, err := json.Marshal(schema)
	if err != nil {
		return nil, err
	}
	var file bytes.Buffer
	w, err := avrofile.NewWriter(&file, avrofile.Header{Schema: string(text), Codec: "null", Metadata: metadata, Seed: values})
	if err == nil {
		err = w.WriteBlock(count, values)
	}
	return file.Bytes(), err
}

func avroRecord(name string, fields ...object) object {
	return object{"type": "record", "name": name, "fields": append([]object{}, fields...)}
}

func requiredField(id int, name string, t any) object {
	return object{"field-id": id, "name": name, "type": t}
}

func optionalField(id int, name string, t any) object {
	return object{"field-id": id, "name": name, "type": []any{"null", t}, "default": nil}
}

// avroMap returns the type of a map whose keys are field IDs.
func avroMap(keyID, valueID int, value string) object {
	entry := avroRecord(fmt.Sprintf("k%d_v%d", keyID, valueID), requiredField(keyID, "key", "int"), requiredField(valueID, "value", value))
	return object{"type": "array", "logicalType": "map", "items": entry}
}

// avroName escapes the characters that an Avro name cannot contain, as Iceberg does.
func avroName(name string) string {
	var out strings.Builder
	for i, r := range name {
		switch digit := r >= '0' && r <= '9'; {
		case digit && i == 0:
			out.WriteString("_" + string(r))
		case digit, r == '_', r >= 'a' && r <= 'z', r >= 'A' && r <= 'Z':
			out.WriteRune(r)
		default:
			fmt.Fprintf(&out, "_x%X", r)
		}
	}
	return out.String()
}

// avroType returns the Avro type of the partition field with an ID.
func avroType(t *dataType, id int) any {
	fixed := object{"type": "fixed", "name": fmt.Sprint("fixed_", id), "size": t.fixedBytes()}
	switch t.kind {
	case kindBinary:
		return "bytes"
	case kindDate:
		return object{"type": "int", "logicalType": "date"}
	case kindTime:
		return object{"type": "long", "logicalType": "time-micros"}
	case kindTimestamp, kindTimestampTZ:
		return object{"type": "long", "logicalType": "timestamp-micros", "adjust-to-utc": t.kind == kindTimestampTZ}
	case kindDecimal:
		fixed["logicalType"], fixed["precision"], fixed["scale"] = "decimal", t.size, t.scale
	case kindUUID:
		fixed["logicalType"] = "uuid"
	case kindFixed:
	default:
		return t.kind
	}
	return fixed
}

// The encoded branches of an optional field.
const absent, present = 0, 2

// appendPartitionValue appends an optional value of the type that avroType returns.
func appendPartitionValue(to []byte, t *dataType, value []byte) []byte {
	switch {
	case value == nil, t.kind == kindString, t.kind == kindBinary:
		return appendOptionalBytes(to, value)
	case t.isInteger():
		return avrobin.AppendLong(append(to, present), integerOf(value))
	case t.kind == kindDecimal:
		value = signExtend(value, t.fixedBytes())
	}
	return append(append(to, present), value...)
}

func appendOptionalBytes(to, value []byte) []byte {
	if value == nil {
		return append(to, absent)
	}
	return avrobin.AppendBytes(append(to, present), value)
}

func appendLongs(to []byte, numbers ...int64) []byte {
	for _, n := range numbers {
		to = avrobin.AppendLong(to, n)
	}
	return to
}

// appendOptionalArray appends an array of encoded elements.
func appendOptionalArray(to []byte, elements [][]byte) []byte {
	if to = append(to, present); len(elements) > 0 {
		to = avrobin.AppendLong(to, int64(len(elements)))
	}
	for _, e := range elements {
		to = append(to, e...)
	}
	return avrobin.AppendItemsEnd(to)
}

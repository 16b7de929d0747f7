package iceberg

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
)

// The kinds of types.
const (
	kindBoolean     = "boolean"
	kindInt         = "int"
	kindLong        = "long"
	kindFloat       = "float"
	kindDouble      = "double"
	kindDecimal     = "decimal"
	kindDate        = "date"
	kindTime        = "time"
	kindTimestamp   = "timestamp"
	kindTimestampTZ = "timestamptz"
	kindString      = "string"
	kindUUID        = "uuid"
	kindFixed       = "fixed"
	kindBinary      = "binary"
	kindStruct      = "struct"
	kindList        = "list"
	kindMap         = "map"
)

// precisionMax is the maximum number of digits of a decimal.
const precisionMax = 38

// dataType is an Iceberg type.
type dataType struct {
	kind string
	// size is the precision of a decimal, or the length of a fixed.
	size, scale int
	// fields holds the fields of a struct, the element of a list, or the key and the value of a map.
	fields []*field
}

// field is a field of a nested type.
type field struct {
	ID       int       `json:"id"`
	Name     string    `json:"name"`
	Required bool      `json:"required"`
	Type     *dataType `json:"type"`
	Doc      string    `json:"doc,omitempty"`
}

// schema is a version of a table's schema.
type schema struct {
	Type        string   `json:"type"`
	ID          int      `json:"schema-id"`
	Identifiers []int    `json:"identifier-field-ids,omitempty"`
	Fields      []*field `json:"fields"`
}

func (s *schema) root() *dataType { return &dataType{kind: kindStruct, fields: s.Fields} }

func (t *dataType) isNested() bool {
	return t.kind == kindStruct || t.kind == kindList || t.kind == kindMap
}

func (t *dataType) String() string {
	switch t.kind {
	case kindDecimal:
		return fmt.Sprintf("decimal(%d, %d)", t.size, t.scale)
	case kindFixed:
		return fmt.Sprintf("fixed[%d]", t.size)
	}
	return t.kind
}

func (t *dataType) MarshalJSON() ([]byte, error) {
	switch f := t.fields; t.kind {
	case kindStruct:
		return json.Marshal(object{"type": t.kind, "fields": f})
	case kindList:
		return json.Marshal(object{"type": t.kind, "element-id": f[0].ID, "element": f[0].Type, "element-required": f[0].Required})
	case kindMap:
		return json.Marshal(object{"type": t.kind, "key-id": f[0].ID, "key": f[0].Type, "value-id": f[1].ID, "value": f[1].Type, "value-required": f[1].Required})
	}
	return json.Marshal(t.String())
}

func (t *dataType) UnmarshalJSON(b []byte) error {
	if json.Unmarshal(b, &t.kind) == nil {
		text := strings.ReplaceAll(t.kind, " ", "")
		if _, err := fmt.Sscanf(text, "decimal(%d,%d)", &t.size, &t.scale); err == nil {
			t.kind = kindDecimal
		} else if _, err := fmt.Sscanf(text, "fixed[%d]", &t.size); err == nil {
			t.kind = kindFixed
		}
		return nil
	}
	var n struct {
		Type                string
		Fields              []*field
		Element, Key, Value *dataType
		ElementID           int  `json:"element-id"`
		KeyID               int  `json:"key-id"`
		ValueID             int  `json:"value-id"`
		ElementRequired     bool `json:"element-required"`
		ValueRequired       bool `json:"value-required"`
	}
	err := json.Unmarshal(b, &n)
	switch t.kind, t.fields = n.Type, n.Fields; n.Type {
	case kindList:
		t.fields = []*field{{ID: n.ElementID, Name: "element", Required: n.ElementRequired, Type: n.Element}}
	case kindMap:
		t.fields = []*field{{ID: n.KeyID, Name: "key", Required: true, Type: n.Key}, {ID: n.ValueID, Name: "value", Required: n.ValueRequired, Type: n.Value}}
	}
	return err
}

// clone returns a deep copy.
func (t *dataType) clone() *dataType {
	out := *t
	out.fields = nil
	for _, f := range t.fields {
		copied := *f
		copied.Type = f.Type.clone()
		out.fields = append(out.fields, &copied)
	}
	return &out
}

// find returns the index of a struct's field, or -1. An exact match takes precedence.
func (t *dataType) find(name string, ignoreCase bool) int {
	i := slices.IndexFunc(t.fields, func(f *field) bool { return f.source() == name })
	if i < 0 && ignoreCase {
		i = slices.IndexFunc(t.fields, func(f *field) bool { return strings.EqualFold(f.Name, name) })
	}
	return i
}

// lookup returns the field with a name, or with a dotted path through structs, or nil.
func (t *dataType) lookup(path string, ignoreCase bool) *field {
	if t.kind != kindStruct {
		return nil
	}
	if i := t.find(path, ignoreCase); i >= 0 {
		return t.fields[i]
	}
	if i := slices.IndexFunc(t.fields, func(f *field) bool { return f.Name == path }); i >= 0 { // a renamed column
		return t.fields[i]
	}
	if first, rest, nested := strings.Cut(path, "."); nested {
		if i := t.find(first, ignoreCase); i >= 0 {
			return t.fields[i].Type.lookup(rest, ignoreCase)
		}
	}
	return nil
}

package iceberg

import (
	"fmt"
	"slices"

	"github.com/moldau/moldau/connect/internal/connectors/internal/tabular"
	"github.com/moldau/moldau/connect/sdk"
)

const (
	// depthMax is the maximum nesting depth of a new column.
	depthMax = 32
	// fieldsMax is the highest field ID that the sink assigns. It stops the growth of a table whose
	// records use data as field names.
	fieldsMax = 10_000
)

// evolution changes a schema so that it fits a value.
type evolution struct {
	rules
	create      bool // the table is new, so new fields may be required
	oldID       int  // the highest ID before the change
	lastID      int
	identifiers []int
	changed     bool
	// recent holds the fields of later records, which new columns must be able to hold. A name may recur.
	recent []sdk.Field
}

// fit returns a copy of a schema that has been changed to fit a record's value.
func (e *evolution) fit(s schema, d sdk.Data) (schema, error) {
	e.lastID, e.identifiers = e.oldID, s.Identifiers
	root := s.root().clone()
	e.fitStruct(root, d, 0)
	e.anticipate(root, e.recent)
	if s.Type, s.Fields = kindStruct, root.fields; e.lastID > max(e.oldID, fieldsMax) {
		return s, fmt.Errorf("the table would have more than %d fields", fieldsMax)
	}
	return s, nil
}

func (e *evolution) fitStruct(t *dataType, d sdk.Data, depth int) {
	if tabular.IsNull(d.Value) && d.Schema != nil && d.Schema.Type == sdk.Object {
		d.Value = sdk.NewStruct(d.Schema) // a null struct still has the fields of its schema
	}
	fields, err := tabular.FieldsOf(d)
	if err != nil { // the encoder reports a wrong type
		return
	}
	given := map[*field]bool{}
	for _, f := range fields {
		if at := t.find(f.Name, e.ignoreCase); at >= 0 {
			given[t.fields[at]] = true
			e.fitField(t.fields[at], f.Data, depth+1)
		} else if added := e.newField(f.Name, f.Data, e.create, depth+1); added != nil {
			if e.ofTopic {
				added.renameApart(t.fields)
			}
			t.fields, given[added], e.changed = append(t.fields, added), true, true
		}
	}
	for _, f := range t.fields {
		if !given[f] {
			e.relax(f)
		}
	}
}

func (e *evolution) relax(f *field) {
	if f.Required && !slices.Contains(e.identifiers, f.ID) {
		f.Required, e.changed = false, true
	}
}

func (e *evolution) fitField(f *field, d sdk.Data, depth int) {
	if tabular.IsNull(d.Value) && (d.Schema == nil || d.Schema.Optional) {
		e.relax(f)
	}
	if e.ofTopic && f.Type.isNested() && !f.Type.nests(d.Schema) { // the encoder reports it
		return
	}
	if f.Type.kind == kindStruct {
		e.fitStruct(f.Type, d, depth)
	} else if f.Type.isNested() {
		for _, element := range elementsOf(d) {
			e.fitField(f.Type.fields[len(f.Type.fields)-1], element, depth+1)
		}
	} else if wider := promotion(f.Type, d.Schema); wider != nil {
		f.Type, e.changed = wider, true
	} else if f.ID > e.oldID && f.Type.kind == kindLong && isFloat(d.Value) { // an array such as [1, 1.5]
		f.Type = &dataType{kind: kindDouble}
	}
}

func isFloat(value any) bool {
	_, isPlain := value.(float64)
	_, isPrinted := sdk.PrintedFloat(value)
	return isPlain || isPrinted
}

// elementsOf returns the elements of an array or the values of a map. If there are none, it returns
// a null with the schema of the elements, if there is such a schema.
func elementsOf(d sdk.Data) (elements []sdk.Data) {
	values, _ := d.Value.([]any)
	for _, v := range values {
		elements = append(elements, sdk.Data{Schema: elemOf(d.Schema), Value: v})
	}
	if tabular.IsObject(d.Value) {
		entries, _ := tabular.FieldsOf(d) // a nil struct has no fields
		for _, entry := range entries {
			elements = append(elements, entry.Data)
		}
	}
	if len(elements) == 0 && elemOf(d.Schema) != nil {
		elements = append(elements, sdk.Data{Schema: d.Schema.Elem})
	}
	return elements
}

// newField returns a field for a value, or nil if the value does not reveal a type.
func (e *evolution) newField(name string, d sdk.Data, mayRequire bool, depth int) *field {
	s := d.Schema
	if depth > depthMax || name == "" || e.lastID > fieldsMax || !e.hasType(s) && isVacant(d.Value) {
		return nil
	}
	e.lastID++
	f := &field{ID: e.lastID, Name: name, Required: mayRequire && s != nil && !s.Optional && !e.forceOptional}
	if s == nil {
		s, _ = sdk.Infer(d.Value)
	}
	switch {
	case e.ofTopic && isMarkerSchema(s):
		f.Type = &dataType{kind: kindBoolean}
	case s.Type == sdk.Object && s.Name != tabular.VariableDecimal:
		f.Type = &dataType{kind: kindStruct}
		if e.fitStruct(f.Type, d, depth); len(f.Type.fields) == 0 {
			return nil
		}
	case s.Type == sdk.Array:
		if f.Type = e.newCollection(kindList, "element", d, depth); f.Type == nil {
			return nil
		}
	case s.Type == sdk.Map:
		if f.Type = e.newCollection(kindMap, "value", d, depth); f.Type == nil {
			return nil
		}
		e.lastID++
		f.Type.fields = slices.Insert(f.Type.fields, 0, &field{ID: e.lastID, Name: "key", Required: true, Type: &dataType{kind: kindString}})
	default:
		f.Type = new(primitiveOf(s))
	}
	return f
}

// newCollection returns a list or a map whose last field fits all elements, or nil.
func (e *evolution) newCollection(kind, name string, d sdk.Data, depth int) *dataType {
	var inner *field
	for _, element := range elementsOf(d) {
		if inner == nil {
			inner = e.newField(name, element, true, depth+1)
		} else {
			e.fitField(inner, element, depth+1)
		}
	}
	if inner == nil {
		return nil
	}
	return &dataType{kind: kind, fields: []*field{inner}}
}

// hasType reports whether a schema contains a primitive type. Parquet cannot store other schemas.
func (r *rules) hasType(s *sdk.Schema) bool {
	switch {
	case s == nil:
		return false
	case r.ofTopic:
		return true
	case s.Type == sdk.Object:
		return slices.ContainsFunc(s.Fields, func(f sdk.Field) bool { return r.hasType(f.Schema) })
	case s.Type == sdk.Array, s.Type == sdk.Map:
		return r.hasType(s.Elem)
	}
	return true
}

// primitiveOf returns the type of a new column. A decimal that Iceberg cannot hold becomes a string.
func primitiveOf(s *sdk.Schema) dataType {
	t := dataType{kind: kindString}
	switch kind, scale := tabular.KindOf(s); {
	case kind == tabular.Bool:
		t.kind = kindBoolean
	case kind == tabular.Int && s.Type == sdk.Int64:
		t.kind = kindLong
	case kind == tabular.Int:
		t.kind = kindInt
	case kind == tabular.Float && s.Type == sdk.Float64:
		t.kind = kindDouble
	case kind == tabular.Float:
		t.kind = kindFloat
	case kind == tabular.Decimal && scale >= 0 && scale <= precisionMax:
		t.kind, t.size, t.scale = kindDecimal, precisionMax, scale
	case kind == tabular.Bytes:
		t.kind = kindBinary
	case kind == tabular.Date:
		t.kind = kindDate
	case kind == tabular.Time:
		t.kind = kindTime
	case kind == tabular.Timestamp && tabular.IsInstant(s):
		t.kind = kindTimestampTZ
	case kind == tabular.Timestamp:
		t.kind = kindTimestamp
	}
	return t
}

// promotion returns the wider type that a column needs for the values of a schema, or nil.
func promotion(t *dataType, s *sdk.Schema) *dataType {
	if s == nil || t.kind != kindInt && t.kind != kindFloat {
		return nil
	}
	if wider := primitiveOf(s); t.kind == kindInt && wider.kind == kindLong || t.kind == kindFloat && wider.kind == kindDouble {
		return new(wider)
	}
	return nil
}

package tabular

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/moldau/moldau/connect/sdk"
)

// nestingMax is the maximum depth of Record columns. It is BigQuery's limit.
const nestingMax = 15

// Mapping describes how a warehouse represents fields.
type Mapping struct {
	// Name returns the name of the column for a field.
	Name func(field string) (string, error)
	// Declare sets the Type of a new column. It may also change the column's kind.
	Declare func(c *Column, s *sdk.Schema)
	// Nested means that structs, maps and arrays with a schema become Record and repeated columns
	// instead of JSON.
	Nested bool
	// KeepRequired means that a new table has required columns for required fields. Key columns are
	// always required.
	KeepRequired bool
	// IgnoreUnknown means that fields without a column are dropped, unless columns can be added.
	IgnoreUnknown bool
	// ColumnsMax is the maximum number of columns of a table.
	ColumnsMax int
}

// Row is a change in the form that its table requires.
type Row struct {
	Layout *Layout
	// Values holds a value or nil for each column.
	Values []any
	// Shape has one byte for each column. See Has.
	Shape  string
	Keys   []int // the indexes of the key columns
	Delete bool
}

// Has reports whether the record has a field for a column. The field may be null.
func (r *Row) Has(column int) bool { return r.Shape[column] != 0 }

// CheckKeys rejects a row whose key is not the primary key of its layout. Otherwise, records with
// different keys could replace each other.
func (r *Row) CheckKeys(table string) error {
	keys := r.Layout.Keys
	if len(keys) == len(r.Keys) && !slices.ContainsFunc(keys, func(key string) bool { return !slices.Contains(r.Keys, r.Layout.Find(key)) }) {
		return nil
	}
	return Invalid("the record's key has the columns %v, but the key of table %s has the columns %v", r.KeyNames(), table, keys)
}

// KeyNames returns the names of the row's key columns.
func (r *Row) KeyNames() (names []string) {
	for _, i := range r.Keys {
		names = append(names, r.Layout.Columns[i].Name)
	}
	return names
}

// The errors that a change to the table can resolve.
var (
	errNoColumn = errors.New("the table has no such column")
	errRequired = errors.New("the column is required, but the record has no value for it")
)

// bind converts fields to the values of a layout. A partial row may omit required columns.
func (m *Mapping) bind(l *Layout, fields []Field, partial, ignoreUnknown bool) (values []any, shape []byte, err error) {
	values, shape = make([]any, len(l.Columns)), make([]byte, len(l.Columns))
	for _, f := range fields {
		name, err := m.Name(f.Name)
		i := l.Find(name)
		switch {
		case (err != nil || i < 0) && (ignoreUnknown || isNull(f.Value)):
			continue
		case err != nil:
			return nil, nil, err
		case i < 0:
			return nil, nil, fmt.Errorf("field %s: %w", f.Name, errNoColumn)
		case shape[i] != 0:
			return nil, nil, fmt.Errorf("two fields, including %s, map to the column %s", f.Name, l.Columns[i].Name)
		}
		c := &l.Columns[i]
		if values[i], err = m.convert(c, f.Data, ignoreUnknown); err != nil {
			return nil, nil, fmt.Errorf("column %s (%s): %w", c.Name, c.Type, err)
		}
		shape[i] = 1
	}
	for i := range l.Columns {
		if c := &l.Columns[i]; c.Required && values[i] == nil && (shape[i] != 0 || !partial && !c.HasDefault) {
			return nil, nil, fmt.Errorf("column %s: %w", c.Name, errRequired)
		}
	}
	return values, shape, nil
}

func (m *Mapping) convert(c *Column, d sdk.Data, ignoreUnknown bool) (any, error) {
	one := func(d sdk.Data) (any, error) {
		if c.Kind != Record {
			return c.scalar(d.Schema, d.Value)
		}
		fields, err := FieldsOf(d)
		if err != nil {
			return nil, typeError(d.Value)
		}
		values, _, err := m.bind(c.Fields, fields, false, ignoreUnknown)
		return values, err
	}
	switch {
	case isNull(d.Value):
		return nil, nil
	case !c.Repeated:
		return one(d)
	}
	elements, ok := elementsOf(d)
	if !ok {
		return nil, typeError(d.Value)
	}
	out := make([]any, len(elements))
	for i, e := range elements {
		if isNull(e.Value) {
			return nil, errors.New("a repeated column cannot hold a null element")
		}
		var err error
		if out[i], err = one(e); err != nil {
			return nil, err
		}
	}
	return out, nil
}

// entrySchema returns the schema of the entries of a map in a repeated Record column.
func entrySchema(s *sdk.Schema) *sdk.Schema {
	return &sdk.Schema{Type: sdk.Object, Fields: []sdk.Field{{Name: "key", Schema: sdk.Required(sdk.String)}, {Name: "value", Schema: elemOf(s)}}}
}

// elementsOf returns the elements of an array, or the entries of a map.
func elementsOf(d sdk.Data) (elements []sdk.Data, ok bool) {
	switch v := d.Value.(type) {
	case []any:
		for _, e := range v {
			elements = append(elements, sdk.Data{Schema: elemOf(d.Schema), Value: e})
		}
	case map[string]any:
		entry := entrySchema(d.Schema)
		for _, key := range sdk.SortedKeys(v) {
			elements = append(elements, sdk.Data{Schema: entry, Value: &sdk.Struct{Schema: entry, Values: []any{key, v[key]}}})
		}
	default:
		return nil, false
	}
	return elements, true
}

// evolution describes the changes that extend may make.
type evolution struct {
	add, relax bool
	create     bool // the table is new, so new columns may be required
}

// extend returns a copy of a layout that has been changed to fit the fields. Existing columns keep
// their indexes.
func (m *Mapping) extend(l *Layout, fields []Field, e evolution, depth int) (*Layout, error) {
	out := &Layout{Columns: slices.Clone(l.Columns), Keys: l.Keys, Native: l.Native}
	given, added := make([]bool, len(l.Columns)), map[string]bool{}
	for _, f := range fields {
		name, err := m.Name(f.Name)
		switch i := l.Find(name); {
		case err != nil && !isNull(f.Value):
			return nil, err
		case err != nil:
		case i >= 0:
			given[i] = !isNull(f.Value)
			if err := m.extendRecord(&out.Columns[i], f.Data, e, depth); err != nil {
				return nil, err
			}
		case e.add && (f.Schema != nil || f.Value != nil) && !added[strings.ToLower(name)]:
			c, err := m.declare(name, f.Data, e, depth)
			if err != nil {
				return nil, err
			}
			out.Columns, added[strings.ToLower(name)] = append(out.Columns, c), true
		}
	}
	for i := range given {
		if c := &out.Columns[i]; e.relax && !given[i] && !slices.Contains(l.Keys, c.Name) {
			c.Required = false
		}
	}
	if len(out.Columns) > m.ColumnsMax {
		return nil, fmt.Errorf("the table would have %d columns, but the limit is %d", len(out.Columns), m.ColumnsMax)
	}
	return out, nil
}

// extendRecord extends the fields of a Record column.
func (m *Mapping) extendRecord(c *Column, d sdk.Data, e evolution, depth int) (err error) {
	if c.Kind != Record {
		return nil
	}
	elements := []sdk.Data{d}
	if c.Repeated {
		elements, _ = elementsOf(d) // bind reports a wrong type
	}
	for _, element := range elements {
		if fields, wrong := FieldsOf(element); wrong == nil && err == nil {
			c.Fields, err = m.extend(c.Fields, fields, e, depth+1)
		}
	}
	return err
}

// declare returns a new column for a value. A schemaless object or array becomes JSON, because the
// next record may have another structure.
func (m *Mapping) declare(name string, d sdk.Data, e evolution, depth int) (c Column, err error) {
	s, nested := d.Schema, m.Nested && d.Schema != nil && depth+1 < nestingMax
	if s == nil {
		s, _ = sdk.Infer(d.Value)
	}
	c = Column{Name: name, Required: e.create && m.KeepRequired && !s.Optional && !isNull(d.Value)}
	if nested && s.Elem != nil && (s.Type == sdk.Map || s.Elem.Type != sdk.Array && s.Elem.Type != sdk.Map) {
		if c.Repeated, c.Required = true, false; s.Type == sdk.Map {
			s = entrySchema(s)
		} else {
			s = s.Elem
		}
	}
	if c.Kind, c.Scale = kindOf(s); nested && c.Kind == JSON && len(s.Fields) > 0 {
		c.Kind = Record
		fields, _ := FieldsOf(sdk.Data{Value: sdk.NewStruct(s)})
		if c.Fields, err = m.extend(&Layout{}, fields, e, depth+1); err != nil || len(c.Fields.Columns) == 0 {
			c.Kind, c.Fields = JSON, nil
		}
	}
	m.Declare(&c, s)
	return c, err
}

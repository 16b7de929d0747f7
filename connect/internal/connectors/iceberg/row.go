package iceberg

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/moldau/moldau/connect/internal/connectors/internal/tabular"
	"github.com/moldau/moldau/connect/sdk"
)

// row is a record in the form that a layout requires. A deletion has no layout and no cells.
type row struct {
	layout    *layout
	partition string // the encoded partition values
	cells     []byte
	from      sdk.TopicPartition
	position  tabular.Position
	op        operation
	ordered   bool   // see sdk.Truncate.Ordered
	checksum  uint32 // of the record, in the table of a topic
	// key identifies the row in upsert mode. oldKey is its key before an update, if that is known.
	key, oldKey string
}

// rules describes how fields map to columns.
type rules struct {
	evolve, ignoreCase, forceOptional, defaultForNull bool
	// numericTimes accepts a number without a unit in a date or time column.
	numericTimes bool
	// ofTopic selects the names and conversions of a topic's table.
	ofTopic bool
	// ignore is called for a field that has no column. If it is nil, such a field is an error.
	ignore func(name string)
	// rounded is called for a column that rounds a value. If it is nil, such a value is an error.
	rounded func(f *field)
}

var (
	errNoColumn = errors.New("the table has no such column: add it, or set iceberg.tables.evolve-schema-enabled=true")
	errRequired = errors.New("the column is required, but the record has no value for it")
	errNarrow   = errors.New("the column is narrower than the field")
)

// encoder converts records to rows. It reuses its buffers.
type encoder struct {
	rules
	layout  *layout
	columns [][]byte // the encoded cells of each leaf
	value   []byte
}

func (e *encoder) encode(l *layout, r *sdk.Record) (row, error) {
	for e.layout = l; len(e.columns) < len(l.leaves); {
		e.columns = append(e.columns, nil)
	}
	columns := e.columns[:len(l.leaves)]
	for i := range columns {
		columns[i] = columns[i][:0]
	}
	if err := e.putStruct(l.root, r.Value, levels{}); err != nil {
		return row{}, err
	}
	partition, err := l.partitionOf(columns)
	return row{layout: l, partition: partition, cells: bytes.Join(columns, nil), from: r.From, position: tabular.PositionOf(r)}, err
}

func (e *encoder) put(f *field, d sdk.Data, l levels) error {
	if d.Value == nil && d.Schema != nil && (e.defaultForNull || !d.Schema.Optional) {
		d.Value = d.Schema.Default
	}
	switch null := tabular.IsNull(d.Value); {
	case null && f.Required:
		return errRequired
	case null:
		e.putNull(f, l)
		return nil
	case !f.Required:
		l.definition++
	}
	if e.ofTopic && f.Type.isNested() && !f.Type.nests(d.Schema) {
		return f.Type.misfit(errors.New("the field has another type"))
	}
	switch f.Type.kind {
	case kindStruct:
		return e.putStruct(f.Type, d, l)
	case kindList:
		return e.putList(f.Type.fields[0], d, l)
	case kindMap:
		return e.putMap(f.Type, d, l)
	}
	var isPlain bool
	if e.value, isPlain = f.Type.appendPlain(slices.Grow(e.value[:0], 1), d); isPlain { // nil would mean null
		e.putCell(f, l, e.value)
		return nil
	}
	if e.evolve && promotion(f.Type, d.Schema) != nil {
		return errNarrow
	}
	if e.ofTopic && d.Schema != nil {
		value, err := f.Type.convertForTopic(d)
		e.putCell(f, l, value)
		return err
	}
	if !e.numericTimes && f.Type.isBareNumber(d) {
		return errBareNumber
	}
	value, err := f.Type.convert(d)
	if e.rounded == nil && errors.Is(err, tabular.ErrInexact) {
		return fmt.Errorf("type %s: %w: widen the column, or set %s=true", f.Type, err, roundKey)
	}
	if errors.Is(err, tabular.ErrInexact) {
		value, err = f.Type.convert(f.Type.round(d))
		if err == nil {
			e.rounded(f)
		}
	}
	if err != nil {
		return fmt.Errorf("type %s: %w", f.Type, err)
	}
	e.putCell(f, l, value)
	return nil
}

func (e *encoder) putCell(f *field, l levels, value []byte) {
	at := e.layout.first[f.ID]
	e.columns[at] = cell{at, l, value}.append(e.columns[at])
}

// putNull adds a null to every leaf of a field.
func (e *encoder) putNull(f *field, l levels) {
	if !f.Type.isNested() {
		e.putCell(f, l, nil)
	}
	for _, inner := range f.Type.fields {
		e.putNull(inner, l)
	}
}

func (e *encoder) putStruct(t *dataType, d sdk.Data, l levels) error {
	var few [8]tabular.Field // saves an allocation for a small struct
	fields, err := tabular.AppendFields(few[:0], d)
	if err != nil {
		return err
	}
	given := make([]bool, len(t.fields))
	for i, f := range fields {
		at := i // the fields are usually in the order of the columns
		if i >= len(t.fields) || t.fields[i].source() != f.Name {
			at = t.find(f.Name, e.ignoreCase)
		}
		switch {
		case at < 0:
			err = e.unknown(f)
		case given[at]:
			err = errors.New("another field has the same column")
		default:
			given[at], err = true, e.put(t.fields[at], f.Data, l)
		}
		if err != nil {
			return fmt.Errorf("field %.200s: %w", f.Name, err)
		}
	}
	for at, f := range t.fields {
		if given[at] {
			continue
		}
		if err := e.put(f, sdk.Data{}, l); err != nil {
			return fmt.Errorf("field %s: %w", f.Name, err)
		}
	}
	return nil
}

// unknown handles a field that has no column.
func (e *encoder) unknown(f tabular.Field) error {
	switch {
	case isVacant(f.Value) && (!e.evolve || !e.hasType(f.Schema)):
	case e.ignore != nil && !e.evolve:
		e.ignore(f.Name)
	default:
		return errNoColumn
	}
	return nil
}

func (e *encoder) putList(element *field, d sdk.Data, l levels) error {
	values, ok := d.Value.([]any)
	if !ok {
		return fmt.Errorf("the column is a list, but the value has type %T", d.Value)
	}
	if len(values) == 0 {
		e.putNull(element, l)
	}
	for i, v := range values {
		if err := e.put(element, sdk.Data{Schema: elemOf(d.Schema), Value: v}, l.element(i)); err != nil {
			return err
		}
	}
	return nil
}

func (e *encoder) putMap(t *dataType, d sdk.Data, l levels) error {
	entries, err := tabular.FieldsOf(d)
	if err != nil {
		return fmt.Errorf("the column is a map, but the value has type %T", d.Value)
	}
	if len(entries) == 0 {
		e.putNull(t.fields[0], l)
		e.putNull(t.fields[1], l)
	}
	for i, entry := range entries {
		if err := errors.Join(e.put(t.fields[0], sdk.Data{Value: entry.Name}, l.element(i)), e.put(t.fields[1], entry.Data, l.element(i))); err != nil {
			return err
		}
	}
	return nil
}

func elemOf(s *sdk.Schema) *sdk.Schema {
	if s == nil {
		return nil
	}
	return s.Elem
}

// isVacant reports whether a value contains nothing but nulls, arrays and objects.
func isVacant(value any) bool {
	inner, isList := value.([]any)
	if !isList && !tabular.IsObject(value) {
		return value == nil
	}
	if !isList {
		fields, _ := tabular.FieldsOf(sdk.Data{Value: value}) // a nil struct has no fields
		for _, f := range fields {
			inner = append(inner, f.Value)
		}
	}
	for _, v := range inner {
		if !isVacant(v) {
			return false
		}
	}
	return true
}

package iceberg

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/moldau/moldau/connect/internal/connectors/internal/tabular"
	"github.com/moldau/moldau/connect/internal/tabletask"
	"github.com/moldau/moldau/connect/sdk"
)

// Nobody can alter the table of a topic, so its task chooses names and types with which later records fit.

// sourceDoc starts the description of a column whose name differs from that of its field.
const sourceDoc = "Holds the records' field "

// source returns the name of the records' field that a column holds.
func (f *field) source() string {
	if name, isRenamed := strings.CutPrefix(f.Doc, sourceDoc); isRenamed {
		return name
	}
	return f.Name
}

// renameApart gives a new field of a struct a name that differs from the others in more than case. DuckDB cannot read
// the table otherwise. The name has no dots, because other readers would take it for the path of a nested field.
func (f *field) renameApart(others []*field) {
	source, base := f.Name, strings.ReplaceAll(f.Name, ".", "_")
	f.Name = base
	isTaken := func(other *field) bool { return strings.EqualFold(other.Name, f.Name) }
	for n := 2; slices.ContainsFunc(others, isTaken); n++ {
		f.Name = fmt.Sprint(base, "_", n)
	}
	if f.Name != source {
		f.Doc = sourceDoc + source
	}
}

func hasReservedName(f tabular.Field) bool {
	return strings.EqualFold(f.Name, kafkaColumn) || strings.EqualFold(f.Name, rawKeyColumn)
}

// renameReserved changes the names of a record's fields that the table needs for its own columns.
func renameReserved(fields []tabular.Field) []tabular.Field {
	for i, f := range fields {
		if strings.HasPrefix(f.Name, "_") && hasReservedName(f) {
			fields[i].Name += ".2" // becomes _2 in the column's name, but differs from a field with that name
		}
	}
	return fields
}

// readRecentSchemas remembers the fields of the valid records at the end of the topic.
func (s *topicSink) readRecentSchemas(ctx context.Context, topic tabletask.Topic) error {
	records, err := topic.Recent(ctx)
	if err != nil {
		return err
	}
	s.rows.recent = nil
	for _, r := range records {
		value, err := s.decoder.Value(ctx, r.Value)
		if errors.Is(err, tabletask.ErrUndecodable) {
			continue
		} else if err != nil {
			return err
		}
		key, err := s.decoder.Key(ctx, r.Key)
		if err != nil {
			return err
		}
		c, _ := s.changeOf(&sdk.Record{Value: value}) // an invalid change may have no columns
		for _, f := range slices.Concat(renameReserved(c.row), s.keyColumns(&c, key)) {
			s.rows.recent = append(s.rows.recent, sdk.Field{Name: f.Name, Schema: f.Schema})
		}
	}
	return nil
}

// anticipate widens the new columns of a struct, so that they can also hold the values of later fields.
func (e *evolution) anticipate(t *dataType, later []sdk.Field) {
	for _, f := range later {
		if at := t.find(f.Name, e.ignoreCase); at >= 0 {
			e.anticipateField(t.fields[at], f.Schema)
		}
	}
}

func (e *evolution) anticipateField(f *field, later *sdk.Schema) {
	isStruct := later != nil && later.Type == sdk.Object && later.Name != tabular.VariableDecimal
	switch kind := f.Type.kind; {
	case later == nil:
	case kind == kindStruct && isStruct:
		e.anticipate(f.Type, later.Fields)
	case (kind == kindList && later.Type == sdk.Array) || (kind == kindMap && later.Type == sdk.Map):
		e.anticipateField(f.Type.fields[len(f.Type.fields)-1], later.Elem)
	case f.ID <= e.oldID:
	case kind == kindBoolean && isStruct && !isMarkerSchema(later): // a struct without fields has gained some
		if grown := e.newField(f.Name, sdk.Data{Schema: later}, false, 1); grown != nil {
			f.Type = grown.Type
		}
	case f.Type.isNested() || isNestedSchema(later):
		f.Type = &dataType{kind: kindString}
	default:
		f.Type = widened(f.Type, new(topicPrimitiveOf(later)))
	}
}

// widened returns a type for the values of two primitive types.
func widened(a, b *dataType) *dataType {
	double := &dataType{kind: kindDouble}
	for _, t := range []*dataType{a, b, double} {
		if t.covers(a) && t.covers(b) {
			return t
		}
	}
	return &dataType{kind: kindString}
}

// covers reports whether a type can hold the values of another. Few longs are too large for a double.
func (t *dataType) covers(other *dataType) bool {
	isWhole := other.kind == kindInt || other.kind == kindLong
	switch t.kind {
	case kindLong:
		return isWhole
	case kindDouble:
		return isWhole || other.isFloat()
	case kindDecimal:
		return isWhole || (other.kind == kindDecimal && other.scale <= t.scale)
	case kindTimestamp, kindTimestampTZ:
		return other.kind == t.kind || other.kind == kindDate
	case kindBinary:
		return other.kind == kindBinary || other.kind == kindString
	}
	return other.kind == t.kind
}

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
// the table otherwise.
func (f *field) renameApart(others []*field) {
	source := f.Name
	isTaken := func(other *field) bool { return strings.EqualFold(other.Name, f.Name) }
	for n := 2; slices.ContainsFunc(others, isTaken); n++ {
		f.Name, f.Doc = fmt.Sprint(source, "_", n), sourceDoc+source
	}
}

func hasReservedName(f tabular.Field) bool {
	return strings.EqualFold(f.Name, kafkaColumn) || strings.EqualFold(f.Name, rawKeyColumn)
}

// renameReserved changes the names of a record's fields that the table needs for its own columns.
func renameReserved(fields []tabular.Field) []tabular.Field {
	for i, f := range fields {
		if strings.HasPrefix(f.Name, "_") && hasReservedName(f) {
			fields[i].Name += "_2"
		}
	}
	return fields
}

// readNewestSchema remembers the columns of the topic's newest value, if that is valid.
func (s *topicSink) readNewestSchema(ctx context.Context, topic tabletask.Topic) error {
	value, err := topic.NewestValue(ctx)
	if err != nil || value == nil {
		return err
	}
	d, err := s.decoder.Value(ctx, value)
	if errors.Is(err, tabletask.ErrUndecodable) {
		return nil
	} else if err != nil {
		return err
	}
	c, _ := s.changeOf(&sdk.Record{Value: d}) // an invalid change may have no columns
	s.rows.newest = nil
	for _, f := range renameReserved(c.row) {
		s.rows.newest = append(s.rows.newest, sdk.Field{Name: f.Name, Schema: f.Schema})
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
	switch {
	case later == nil:
	case f.Type.kind == kindStruct:
		e.anticipate(f.Type, later.Fields)
	case f.Type.isNested():
		e.anticipateField(f.Type.fields[len(f.Type.fields)-1], later.Elem)
	case f.ID > e.oldID && !isNestedSchema(later):
		f.Type = widened(f.Type, new(topicPrimitiveOf(later)))
	}
}

// widened returns a type for the values of two primitive types, or the earlier one if there is none.
func widened(earlier, later *dataType) *dataType {
	isWhole := earlier.kind == kindInt || earlier.kind == kindLong
	switch {
	case isWhole && later.isFloat():
		return &dataType{kind: kindDouble}
	case later.kind == kindDecimal && (isWhole || (earlier.kind == kindDecimal && later.scale > earlier.scale)),
		earlier.kind == kindDate && later.hasDate(),
		later.kind == kindString && earlier.kind != kindBinary,
		later.kind == kindBinary && earlier.kind == kindString:
		return later
	}
	return earlier
}

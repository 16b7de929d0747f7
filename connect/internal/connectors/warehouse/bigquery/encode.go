package bigquery

import (
	"fmt"
	"math"
	"slices"
	"time"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/moldau/moldau/connect/internal/connectors/internal/hosted"
	"github.com/moldau/moldau/connect/internal/connectors/internal/tabular"
	"github.com/moldau/moldau/connect/sdk"
)

// A column's Protobuf field number is its index plus one. The pseudocolumns follow the largest
// possible index.
const changeTypeField, sequenceField = columnsMax + 1, columnsMax + 2

// The values of FieldDescriptorProto.Type and FieldDescriptorProto.Label.
const (
	typeDouble, typeInt64, typeInt32, typeBool, typeString, typeMessage, typeBytes = 1, 3, 5, 8, 9, 11, 12
	labelOptional, labelRepeated                                                   = 1, 3
)

// format determines the descriptor of a row. One connection carries rows of only one format.
type format struct {
	layout  *tabular.Layout
	changes bool // the rows have the pseudocolumns of upserts
}

// missing lists the columns with a default value for which a row has no value. Protobuf has no null,
// so a request must say for each such column whether a missing value means the default or null.
type missing struct{ omitted, null []string }

func missingOf(row *tabular.Row) (m missing) {
	for i, value := range row.Values {
		c := &row.Layout.Columns[i]
		switch elements, _ := value.([]any); {
		case !c.HasDefault || c.Kind == tabular.Unsupported || row.Delete:
		case !row.Has(i):
			m.omitted = append(m.omitted, c.Name)
		case value == nil, c.Repeated && len(elements) == 0:
			m.null = append(m.null, c.Name)
		}
	}
	return m
}

// merge adds the columns of another row. It fails if one request cannot hold both.
func (m *missing) merge(other missing) bool {
	in := func(names []string) func(string) bool {
		return func(name string) bool { return slices.Contains(names, name) }
	}
	if slices.ContainsFunc(other.omitted, in(m.null)) || slices.ContainsFunc(other.null, in(m.omitted)) {
		return false
	}
	add := func(to, names []string) []string {
		for _, name := range names {
			if !slices.Contains(to, name) {
				to = append(to, name)
			}
		}
		return to
	}
	m.omitted, m.null = add(m.omitted, other.omitted), add(m.null, other.null)
	return true
}

// descriptor returns the encoded DescriptorProto.
func (f format) descriptor() hosted.Message {
	m := describeMessage("Row", f.layout)
	if f.changes {
		m = m.With(2, describeField("_CHANGE_TYPE", changeTypeField, labelOptional, typeString))
		m = m.With(2, describeField("_CHANGE_SEQUENCE_NUMBER", sequenceField, labelOptional, typeString))
	}
	return m
}

func describeField(name string, number, label, kind int64) hosted.Message {
	return hosted.Message{}.WithText(1, name).WithInt(3, number).WithInt(4, label).WithInt(5, kind)
}

// describeMessage describes a layout. BigQuery requires a descriptor that contains the types of its
// nested messages.
func describeMessage(name string, l *tabular.Layout) hosted.Message {
	m := hosted.Message{}.WithText(1, name)
	for i, c := range l.Columns {
		if c.Kind == tabular.Unsupported {
			continue
		}
		label := int64(labelOptional)
		if c.Repeated {
			label = labelRepeated
		}
		field := describeField(c.Name, int64(i+1), label, protoType(&c))
		if c.Kind == tabular.Record {
			nested := fmt.Sprint(name, "_Record", i+1)
			for l.Find(nested) >= 0 { // types and fields share a namespace
				nested += "_"
			}
			m, field = m.With(3, describeMessage(nested, c.Fields)), field.WithText(6, nested)
		}
		m = m.With(2, field)
	}
	return m
}

func protoType(c *tabular.Column) int64 {
	switch {
	case c.Kind == tabular.Bool:
		return typeBool
	case c.Kind == tabular.Int, c.Type == "TIMESTAMP":
		return typeInt64
	case c.Kind == tabular.Date:
		return typeInt32
	case c.Kind == tabular.Float:
		return typeDouble
	case c.Kind == tabular.Bytes:
		return typeBytes
	case c.Kind == tabular.Record:
		return typeMessage
	}
	return typeString
}

// encodeRow returns the Protobuf message for the values of a layout.
func encodeRow(l *tabular.Layout, values []any) (m hosted.Message) {
	for i, value := range values {
		c, field := &l.Columns[i], protowire.Number(i+1)
		if elements, ok := value.([]any); ok && c.Repeated {
			for _, element := range elements {
				m = appendValue(m, field, c, element)
			}
			continue
		}
		m = appendValue(m, field, c, value)
	}
	return m
}

func appendValue(m hosted.Message, field protowire.Number, c *tabular.Column, value any) hosted.Message {
	const daySeconds = 24 * 60 * 60
	switch v := value.(type) {
	case bool:
		return m.WithInt(field, int64(protowire.EncodeBool(v)))
	case int64:
		return m.WithInt(field, v)
	case float64:
		return protowire.AppendFixed64(protowire.AppendTag(m, field, protowire.Fixed64Type), math.Float64bits(v))
	case sdk.Decimal:
		return m.WithText(field, v.String())
	case string:
		return m.WithText(field, v)
	case tabular.Document:
		return m.WithText(field, string(v))
	case []byte:
		return m.With(field, v)
	case time.Duration:
		return m.WithText(field, tabular.FormatTime(v))
	case time.Time:
		switch c.Type {
		case "DATE":
			return m.WithInt(field, v.Unix()/daySeconds)
		case "DATETIME":
			return m.WithText(field, v.Format(tabular.TimestampLayout))
		}
		return m.WithInt(field, v.UnixMicro())
	case []any:
		return m.With(field, encodeRow(c.Fields, v))
	}
	return m
}

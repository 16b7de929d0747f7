package iceberg

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/connect/internal/connectors/internal/tabular"
	"github.com/moldau/moldau/connect/internal/tables"
	"github.com/moldau/moldau/connect/internal/tabletask"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/protocol/topictable"
)

// The values of tables.FormatProperty.
const formatSchema, formatBinary = "schema", "binary"

// The columns that do not come from a schema.
const (
	kafkaColumn  = "_kafka"
	rawKeyColumn = "_key"
	keyColumn    = "key"
	valueColumn  = "value"
	errorColumn  = "error"
)

// errorBytesMax limits the cause that is stored with an invalid record.
const errorBytesMax = 4096

// recordColumns holds the schemas of the columns that describe a record.
type recordColumns struct{ bytes, text, header, kafka *sdk.Schema }

func newRecordColumns() recordColumns {
	c := recordColumns{bytes: sdk.Optional(sdk.Bytes), text: sdk.Optional(sdk.String)}
	c.header = &sdk.Schema{
		Type: sdk.Object, Fields: []sdk.Field{{Name: keyColumn, Schema: c.text}, {Name: valueColumn, Schema: c.bytes}},
	}
	c.kafka = &sdk.Schema{Type: sdk.Object, Fields: []sdk.Field{
		{Name: "partition", Schema: sdk.Required(sdk.Int32)}, {Name: "offset", Schema: sdk.Required(sdk.Int64)},
		{Name: "timestamp", Schema: sdk.TimestampSchema().AsOptional()},
		{Name: "headers", Schema: &sdk.Schema{Type: sdk.Array, Elem: c.header}},
	}}
	return c
}

func (c recordColumns) binary(name string, b []byte) tabular.Field {
	f := tabular.Field{Name: name, Schema: c.bytes}
	if b != nil {
		f.Value = b
	}
	return f
}

// origin returns the column _kafka. A timestamp is null if the record has none, or if readers could not represent it.
func (c recordColumns) origin(r *kgo.Record) tabular.Field {
	const year10000Ms = 253402300800000
	var timestamp any
	if ms := r.Timestamp.UnixMilli(); ms >= 0 && ms < year10000Ms {
		timestamp = r.Timestamp.UTC()
	}
	headers := make([]any, len(r.Headers))
	for i, h := range r.Headers {
		values := []any{strings.ToValidUTF8(h.Key, "\uFFFD"), c.binary("", h.Value).Value}
		headers[i] = &sdk.Struct{Schema: c.header, Values: values}
	}
	value := &sdk.Struct{Schema: c.kafka, Values: []any{r.Partition, r.Offset, timestamp, headers}}
	return tabular.Field{Name: kafkaColumn, Schema: c.kafka, Value: value}
}

// undecoded is the value of a record that does not have the table's format.
type undecoded struct{ cause error }

// Decode implements tabletask.Sink. The first value decides the format of a new table.
func (s *topicSink) Decode(ctx context.Context, raw *kgo.Record, r *sdk.Record) (err error) {
	r.Headers = r.Headers[:0]
	for _, h := range raw.Headers {
		r.Headers = append(r.Headers, sdk.Header{Name: h.Key}) // the worker needs only the names
	}
	if raw.Value == nil {
		return nil
	}
	if s.format == "" {
		hasSchemas, err := s.decoder.HasSchemas(ctx, raw.Value)
		if err != nil {
			return err
		}
		s.format = formatBinary
		if hasSchemas {
			s.format = formatSchema
		}
		s.rows.properties = map[string]string{tables.FormatProperty: s.format}
	}
	if s.format == formatBinary {
		r.Value = s.columns.binary("", raw.Value).Data
		return nil
	}
	if r.Value, err = s.decoder.Value(ctx, raw.Value); errors.Is(err, tabletask.ErrUndecodable) {
		r.Value, err = sdk.Data{Value: undecoded{err}}, nil
	}
	return err
}

// addToTopicTable buffers a record for the topic's table, or for the table of its invalid records.
func (s *topicSink) addToTopicTable(ctx context.Context, r *sdk.Record) error {
	isNew, err := s.isNew(r)
	if !isNew {
		return err
	}
	t := s.rows
	encoded, err := s.encodeRecord(ctx, r)
	switch {
	case errors.Is(err, errNothingToDelete):
		return tabular.Skip(err.Error())
	case tabular.IsInvalid(err) && s.changes != nil:
		return tabular.Invalid("%w; an upsert table cannot skip a record: replace the record of its key and wait "+
			"for compaction, or drop the table and set %s=%s", err, topictable.ModeProperty, topictable.Append)
	case tabular.IsInvalid(err):
		t = s.invalid
		encoded, err = s.encodeInvalid(ctx, r, err)
	}
	if err != nil {
		return fmt.Errorf("table %s: %w", t.name, err)
	}
	encoded.checksum = checksumOf(tabletask.Raw(r))
	s.buffer(t, encoded)
	s.read[r.From.Partition] = r.Offset + 1
	return nil
}

func (s *topicSink) encodeInvalid(ctx context.Context, r *sdk.Record, cause error) (row, error) {
	raw, text := tabletask.Raw(r), cause.Error()
	text = strings.ToValidUTF8(text[:min(len(text), errorBytesMax)], "")
	c := change{row: []tabular.Field{
		s.columns.binary(keyColumn, raw.Key), s.columns.binary(valueColumn, raw.Value),
		{Name: errorColumn, Schema: s.columns.text, Value: text}, s.columns.origin(raw),
	}}
	shaped := *r
	shaped.Value = c.value()
	return s.invalid.encode(ctx, &shaped)
}

func (s *topicSink) encodeRecord(ctx context.Context, r *sdk.Record) (row, error) {
	if u, ok := r.Value.Value.(undecoded); ok && r.Truncate == nil {
		return row{}, tabular.Invalid("%w", u.cause)
	}
	if s.format == "" && s.changes != nil {
		return row{}, errNothingToDelete
	} else if s.format == "" {
		return row{}, tabular.Invalid("the tombstone precedes the first value, which decides the table's format")
	}
	c, err := s.changeOf(r)
	if err != nil {
		return row{}, err
	}
	shaped := *r
	if c.op != opTruncate {
		if shaped.Key, err = s.addKey(ctx, &c, tabletask.Raw(r).Key); err != nil {
			return row{}, err
		}
		c.row = append(c.row, s.columns.origin(tabletask.Raw(r)))
	}
	if s.changes != nil {
		return s.rows.encodeParsed(ctx, c, &shaped)
	}
	shaped.Value = c.value()
	return s.rows.encode(ctx, &shaped)
}

// changeOf returns the effect of a record, with the columns of its value.
func (s *topicSink) changeOf(r *sdk.Record) (c change, err error) {
	isNull := tabular.IsNull(r.Value.Value)
	switch {
	case s.changes == nil && isNull && s.format == formatBinary:
		return change{row: []tabular.Field{s.columns.binary(valueColumn, nil)}}, nil
	case s.changes == nil && isNull:
		return change{}, nil
	case s.changes == nil:
		return change{row: columnsOf(valueColumn, r.Value)}, nil
	case r.Truncate != nil:
		return change{op: opTruncate}, nil
	case isNull:
		return change{op: opDelete}, nil
	}
	fields := columnsOf(valueColumn, r.Value)
	event, isEvent := tabular.EventOf(fields)
	if _, isDocument := event.After.Value.(string); isEvent && isDocument { // from MongoDB
		return change{op: opUpsert, row: columnsOf(valueColumn, event.After)}, nil
	}
	c.row = fields
	return s.changes.parse(&sdk.Record{Value: c.value()})
}

// columnsOf returns the fields of a struct, or one column for any other value.
func columnsOf(name string, d sdk.Data) []tabular.Field {
	if _, isStruct := d.Value.(*sdk.Struct); isStruct {
		fields, _ := tabular.FieldsOf(d) // a null struct has no fields
		return fields
	}
	return []tabular.Field{{Name: name, Data: d}}
}

// addKey adds the columns of a record's key to a change, and returns the key that identifies the row.
func (s *topicSink) addKey(ctx context.Context, c *change, raw []byte) (sdk.Data, error) {
	if raw == nil && s.changes != nil {
		return sdk.Data{}, tabular.Invalid("the record has no key")
	}
	identity := change{row: []tabular.Field{s.columns.binary(keyColumn, raw)}}
	if s.format == formatBinary {
		c.row = append(identity.row, c.row...)
		return identity.value(), nil
	}
	key, err := s.decoder.Key(ctx, raw)
	if err != nil {
		return key, err
	}
	if s.isIdentifiedByFields(key) {
		if !tabular.IsObject(key.Value) {
			return key, tabular.Invalid("the record's key has no fields, unlike the earlier keys")
		}
		return key, nil
	}
	var fields []tabular.Field
	if !tabular.IsNull(key.Value) {
		fields = slices.DeleteFunc(columnsOf(keyColumn, key), func(f tabular.Field) bool {
			_, isInValue := s.encoder.find(c.row, f.Name)
			return isInValue
		})
	}
	identity.row[0].Name = rawKeyColumn
	c.row, c.before, c.isEvent = slices.Concat(fields, c.row, identity.row), nil, false
	if c.op == opDelete {
		c.row = identity.row
	}
	if s.changes == nil {
		return key, nil
	}
	return identity.value(), nil
}

// isIdentifiedByFields reports whether the fields of the key identify a row. That holds for the primary key of a
// captured table, whose bytes change with its schema. Any other key identifies a row by its bytes, as in compaction.
func (s *topicSink) isIdentifiedByFields(key sdk.Data) bool {
	switch {
	case s.changes == nil:
		return false
	case s.rows.loaded != nil:
		return s.rows.keys[0].Name != rawKeyColumn
	case key.Schema == nil || len(key.Schema.Fields) == 0 || !strings.HasSuffix(key.Schema.Name, ".Key"):
		return false
	}
	return !slices.ContainsFunc(key.Schema.Fields, func(f sdk.Field) bool {
		return slices.Contains([]sdk.Type{sdk.Float32, sdk.Float64, sdk.Array, sdk.Map, sdk.Object}, f.Schema.Type)
	})
}

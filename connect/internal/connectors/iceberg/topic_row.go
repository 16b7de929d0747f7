package iceberg

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/connect/internal/connectors/internal/tabular"
	"github.com/moldau/moldau/connect/internal/tables"
	"github.com/moldau/moldau/connect/internal/tabletask"
	"github.com/moldau/moldau/connect/sdk"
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

// newKeyRemedy is the advice for a captured table whose primary key has changed. The topic keeps rows with the old keys.
const newKeyRemedy = "take a snapshot into a new topic"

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
func (c recordColumns) origin(r *kgo.Record, value *sdk.Struct) tabular.Field {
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
	value.Schema, value.Values = c.kafka, append(value.Values[:0], r.Partition, r.Offset, timestamp, headers)
	return tabular.Field{Name: kafkaColumn, Schema: c.kafka, Value: value}
}

// scratch holds the memory for one record, which the encoder does not keep.
type scratch struct {
	record     sdk.Record
	value, row []tabular.Field
	origin     sdk.Struct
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
		s.rows.properties[tables.FormatProperty] = s.format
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
		return tabular.Invalid("%w. An upsert table cannot skip a record. If only this one is wrong, write its key "+
			"again, and lower the topic's max.compaction.lag.ms and min.compaction.lag.ms until compaction removes it",
			err)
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
		{Name: errorColumn, Schema: s.columns.text, Value: text}, s.columns.origin(raw, &s.scratch.origin),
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
	if s.hasLostFields(r) {
		return row{}, tabular.Invalid("the value has no fields, unlike the table, or its schema is recursive: " +
			"write such values to another topic")
	}
	c, err := s.changeOf(r)
	if err != nil {
		return row{}, err
	}
	shaped := &s.scratch.record
	*shaped = *r
	if c.op != opTruncate {
		c.row, c.before = renameReserved(c.row), renameReserved(c.before)
		if shaped.Key, err = s.addKey(ctx, &c, r); err != nil {
			return row{}, err
		}
		c.row = append(c.row, s.columns.origin(tabletask.Raw(r), &s.scratch.origin))
		s.scratch.row = c.row[:0]
	}
	if s.changes != nil {
		return s.rows.encodeParsed(ctx, c, shaped)
	}
	shaped.Value = c.value()
	return s.rows.encode(ctx, shaped)
}

// hasLostFields reports whether a value needs a single column, although the table has a column for each field.
func (s *topicSink) hasLostFields(r *sdk.Record) bool {
	_, isStruct := r.Value.Value.(*sdk.Struct)
	isSingle := !isStruct && r.Value.Value != nil && r.Truncate == nil
	return isSingle && s.rows.loaded != nil && s.rows.layout.root.find(valueColumn, false) < 0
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
		s.scratch.value = appendColumns(s.scratch.value[:0], valueColumn, r.Value)
		return change{row: s.scratch.value}, nil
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
func columnsOf(name string, d sdk.Data) []tabular.Field { return appendColumns(nil, name, d) }

func appendColumns(empty []tabular.Field, name string, d sdk.Data) []tabular.Field {
	if _, isStruct := d.Value.(*sdk.Struct); isStruct {
		fields, _ := tabular.AppendFields(empty, d) // a null struct has no fields
		return fields
	}
	return append(empty, tabular.Field{Name: name, Data: d})
}

// addKey adds the columns of a record's key to a change, and returns the key that identifies the row.
func (s *topicSink) addKey(ctx context.Context, c *change, r *sdk.Record) (sdk.Data, error) {
	raw := tabletask.Raw(r).Key
	if raw == nil && s.changes != nil {
		return sdk.Data{}, tabular.Invalid("the record has no key")
	}
	identity := change{row: []tabular.Field{s.columns.binary(keyColumn, raw)}}
	if s.format == formatBinary {
		c.row = append(append(s.scratch.row[:0], identity.row...), c.row...)
		return identity.value(), nil
	}
	key, err := s.decoder.Key(ctx, raw)
	if err != nil {
		return key, err
	}
	if s.isIdentifiedByFields(key, r.Value, c) {
		if !tabular.IsObject(key.Value) {
			return key, tabular.Invalid("the record's key has no fields, unlike the earlier keys")
		}
		fields := renameReserved(columnsOf(keyColumn, key))
		if !c.isEvent && !s.agrees(c, fields) {
			return key, tabular.Invalid("the record's key differs from the fields of its value with the same names")
		}
		return sdk.Data{Value: tabular.Fields(fields)}, nil
	}
	fields := s.keyColumns(c, key)
	identity.row[0].Name = rawKeyColumn
	c.row = append(append(append(s.scratch.row[:0], fields...), c.row...), identity.row...)
	c.before, c.isEvent = nil, false
	if c.op == opDelete {
		c.row = append(c.row[:0], identity.row...)
	}
	if s.changes == nil {
		return key, nil
	}
	return identity.value(), nil
}

// keyColumns returns the fields of a key that the value does not have.
func (s *topicSink) keyColumns(c *change, key sdk.Data) []tabular.Field {
	if tabular.IsNull(key.Value) {
		return nil
	}
	return slices.DeleteFunc(renameReserved(columnsOf(keyColumn, key)), func(f tabular.Field) bool {
		_, isInValue := s.encoder.find(c.row, f.Name)
		return isInValue
	})
}

// isIdentifiedByFields reports whether the fields of the key identify a row. That holds for the primary key of a
// captured table, whose bytes change with its schema. Any other key identifies a row by its bytes, as in compaction.
func (s *topicSink) isIdentifiedByFields(key, value sdk.Data, c *change) bool {
	switch {
	case s.changes == nil:
		return false
	case s.rows.loaded != nil:
		return s.rows.keys[0].Name != rawKeyColumn
	case key.Schema == nil || len(key.Schema.Fields) == 0 || value.Schema == nil:
		return false
	}
	table, isKey := strings.CutSuffix(key.Schema.Name, ".Key")
	isUnwrapped := value.Schema.Name == table+".Value" && s.agrees(c, renameReserved(columnsOf(keyColumn, key)))
	isCaptured := isKey && (c.isEvent || isUnwrapped || value.Schema.Name == table+".Envelope")
	return isCaptured && !slices.ContainsFunc(key.Schema.Fields, func(f sdk.Field) bool {
		return slices.Contains([]sdk.Type{sdk.Float32, sdk.Float64, sdk.Array, sdk.Map, sdk.Object}, f.Schema.Type)
	})
}

// agrees reports whether the fields of a key have values, and whether those are the row's values.
func (s *topicSink) agrees(c *change, key []tabular.Field) bool {
	return !slices.ContainsFunc(key, func(f tabular.Field) bool {
		d, isInRow := s.encoder.find(c.row, f.Name)
		return f.Value == nil || (isInRow && !reflect.DeepEqual(d.Value, f.Value))
	})
}

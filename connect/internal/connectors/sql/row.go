package sql

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/moldau/moldau/connect/internal/connectors/internal/tabular"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/protocol/capture"
)

// layout is the table and the columns that several rows have in common.
type layout struct {
	table   string
	keys    []string
	columns []string // key columns first

	// resolve sets the remaining fields. They are valid while epoch is that of the sink.
	epoch      int
	target     *target
	fields     []*field // one for each column
	quoted     string   // the table
	head, tail string   // the results of insertClauses
}

// layoutsMax is the number of recent layouts that a row is compared with.
const layoutsMax = 64

// row is a record that is being written to a table.
type row struct {
	*layout
	record   *sdk.Record
	index    int    // index of the record in its Put
	skipped  string // the reason why the record changes nothing
	deletes  bool   // without keys, the row deletes all rows
	inferred bool   // the record has no schema
	// superseded means that some values are lost, and a delete follows. The other values still update an existing
	// row, because a foreign key or a unique index may depend on them until then.
	superseded bool
	schemas    []*sdk.Schema
	values     []any

	// bind resets the remaining fields.
	cells       []cell // key columns first; generated columns are omitted
	unavailable int    // the number of cells that hold the placeholder
	size        int    // the bytes that the row adds to a statement
	previous    *row   // the last earlier row with the same key, if a statement cannot repeat a key
	opener      *row   // the first row of the row's statement
}

// arena holds the rows of a Put and their slices. It is reused, because they would be most of the sink's allocations.
type arena struct {
	rows    []row
	schemas []*sdk.Schema
	values  []any
	cells   []cell
	columns []string // of the row that is being built
	layouts []*layout
}

// reset discards the rows, and the references to their records.
func (a *arena) reset() {
	clear(a.rows)
	clear(a.schemas)
	clear(a.values)
	clear(a.cells)
	a.rows, a.schemas, a.values, a.cells = a.rows[:0], a.schemas[:0], a.values[:0], a.cells[:0]
}

// finish gives a row the columns that were added since the last call. The first of them are its keys.
func (a *arena) finish(r *row, table string, keys int) {
	start := len(a.values) - len(a.columns)
	r.schemas, r.values = a.schemas[start:], a.values[start:]
	for _, l := range slices.Backward(a.layouts) {
		if l.table == table && len(l.keys) == keys && slices.Equal(l.columns, a.columns) {
			r.layout = l
			return
		}
	}
	columns := slices.Clone(a.columns)
	r.layout = &layout{table: table, keys: columns[:keys], columns: columns}
	a.layouts = append(a.layouts[max(0, len(a.layouts)+1-layoutsMax):], r.layout)
}

// cell is the argument for one column.
type cell struct {
	*field
	arg         any
	unavailable bool
}

// isWhole reports whether the row has all of its values.
func (r *row) isWhole() bool { return r.unavailable == 0 && !r.superseded }

// fits reports whether r and o can be written by the same statement.
func (r *row) fits(o *row) bool {
	return r.layout == o.layout && r.deletes == o.deletes && r.isWhole() && o.isWhole()
}

// kafkaColumns lists the default key columns for pk.mode=kafka.
var kafkaColumns = []string{"__connect_topic", "__connect_partition", "__connect_offset"}

var errNoValue = errors.New("the record has no value, and delete.enabled is not set")

// asStruct returns a value as a struct, or nil if it has no fields. It infers a schema for a schemaless value.
func asStruct(d sdk.Data) *sdk.Struct {
	switch v := d.Value.(type) {
	case *sdk.Struct:
		return v
	case map[string]any:
		_, inferred := sdk.InferForColumns(v)
		return inferred.(*sdk.Struct)
	}
	return nil
}

// isEvent reports whether v is a Debezium change event. A row of an audit table may have columns
// with the same names, but their values are not structs.
func isEvent(v *sdk.Struct) bool {
	if v == nil || v.Schema.Field("op") < 0 {
		return false
	}
	return !slices.ContainsFunc([]string{"before", "after", "source"}, func(name string) bool {
		_, isStruct := v.Get(name).(*sdk.Struct)
		return v.Schema.Field(name) < 0 || !isStruct && v.Get(name) != nil
	})
}

func isSupersededMark(h sdk.Header) bool { return h.Name == capture.SupersededHeader }

// fill converts a record to a row. It reports whether there is anything to write.
func (s *sink) fill(out *row, r *sdk.Record) (writes bool, err error) {
	_, inferred := r.Value.Value.(map[string]any)
	*out = row{record: r, inferred: inferred}
	var value, source *sdk.Struct
	if r.Value.Value != nil {
		value = asStruct(r.Value)
		if value == nil {
			return false, fmt.Errorf("the value has type %T, but a table requires a struct", r.Value.Value)
		}
	}
	truncates := r.Truncate != nil
	if isEvent(value) {
		source, _ = value.Get("source").(*sdk.Struct)
		value, _ = value.Get("after").(*sdk.Struct)
	}
	out.deletes = value == nil || truncates
	out.superseded = s.deletes && s.mode != "insert" && slices.ContainsFunc(r.Headers, isSupersededMark)
	previous := s.deleted[r.From]
	if delete(s.deleted, r.From); source != nil && out.deletes {
		s.deleted[r.From] = sdk.Plain(r.Key.Value)
	}
	switch tombstone := r.Value.Value == nil; {
	case tombstone && previous != nil && s.deletes && reflect.DeepEqual(previous, sdk.Plain(r.Key.Value)):
		return false, nil // the preceding event has deleted the row
	case truncates:
	case tombstone && !s.deletes && !s.Config.Bool(flatKey):
		return false, errNoValue
	case out.deletes && !s.deletes && !s.Config.Given("delete.enabled"):
		return false, tabular.Undecided("delete.enabled")
	case out.deletes && !s.deletes:
		out.skipped = "delete.enabled=false"
	case tombstone && s.bySource:
		out.skipped = "a tombstone has no source block for " + formatKey
	}
	if out.skipped != "" {
		s.Skip(*r, out.skipped)
		return false, nil
	}
	if s.bySource || s.lastTable == "" || r.Topic != s.lastTopic {
		s.lastTopic = r.Topic
		if s.lastTable, err = tableName(s.Config, r.Topic, source); err != nil {
			return false, err
		}
	}
	s.arena.columns = s.arena.columns[:0]
	if !truncates {
		if err := s.addKeys(r, value); err != nil {
			return false, err
		}
	}
	keys := len(s.arena.columns)
	if !out.deletes {
		s.addValues(r.Topic, value)
	}
	switch {
	case truncates || len(s.arena.columns) > 0:
		s.arena.finish(out, s.lastTable, keys)
		return true, nil
	case out.deletes:
		return false, errors.New("the record's key has no fields")
	}
	return false, errors.New("the value has no fields to write")
}

// addValues adds the columns that are not in the primary key.
func (s *sink) addValues(topic string, value *sdk.Struct) {
	listed := func(list []string, name string) bool {
		return len(list) > 0 && (slices.Contains(list, name) || slices.Contains(list, topic+":"+name))
	}
	keys := s.arena.columns
	for i, f := range value.Schema.Fields {
		if !slices.Contains(keys, f.Name) && (len(s.included) == 0 || listed(s.included, f.Name)) && !listed(s.excluded, f.Name) {
			s.add(f.Name, f.Schema, value.Values[i])
		}
	}
}

// add adds a column to the row that is being built.
func (s *sink) add(name string, schema *sdk.Schema, value any) {
	if value == nil && schema.Default != nil && (!schema.Optional || s.replacesNull) {
		value = schema.Default
	}
	a := &s.arena
	a.columns = append(a.columns, name)
	a.schemas = append(a.schemas, schema)
	a.values = append(a.values, value)
}

// addKeys adds the columns of the primary key.
func (s *sink) addKeys(r *sdk.Record, value *sdk.Struct) error {
	fields := s.keyFields
	from := value
	switch s.keyMode {
	case "none":
		return nil
	case "kafka":
		names := kafkaColumns
		if len(fields) == len(names) {
			names = fields
		}
		s.add(names[0], sdk.Required(sdk.String), r.From.Topic)
		s.add(names[1], sdk.Required(sdk.Int32), r.From.Partition)
		s.add(names[2], sdk.Required(sdk.Int64), r.Offset)
		return nil
	case "record_key":
		if r.Key.Value == nil {
			return errors.New("the record has no key, but pk.mode is record_key")
		}
		from = asStruct(r.Key)
		if from == nil || from.Schema.Name == debeziumDecimal { // a primitive key
			if len(fields) != 1 {
				return errors.New("the record's key is a primitive value: pk.fields must name its column")
			}
			schema := r.Key.Schema
			if schema == nil {
				schema, _ = sdk.Infer(r.Key.Value)
			}
			s.add(fields[0], schema, r.Key.Value)
			return nil
		}
	}
	for n := range cmp.Or(len(fields), len(from.Schema.Fields)) {
		i := n
		if len(fields) > 0 {
			i = from.Schema.Field(fields[n])
			if i < 0 {
				return fmt.Errorf("the primary key field %s does not exist", fields[n])
			}
		}
		f := &from.Schema.Fields[i]
		if from.Values[i] == nil {
			return fmt.Errorf("the primary key field %s is null", f.Name)
		}
		s.add(f.Name, f.Schema, from.Values[i])
	}
	return nil
}

// cellBytes is an upper limit for the bytes that a cell needs in addition to its text or bytes.
const cellBytes = 16

// resolve finds the table and the columns of a row's layout.
func (s *sink) resolve(ctx context.Context, r *row) error {
	l := r.layout
	if l.epoch == s.epoch && (l.target != nil || r.deletes) {
		return nil
	}
	l.epoch, l.fields, l.quoted, l.head = 0, l.fields[:0], s.table(l.table), ""
	t, err := s.prepare(ctx, r)
	if err != nil {
		return err
	}
	l.target = t
	for i := 0; i < len(l.columns) && l.target != nil; i++ {
		f := s.field(l.target, l.columns[i])
		if (!f.generated || i < len(l.keys)) && slices.Contains(l.fields, f) {
			return rowError{fmt.Errorf("two fields belong to column %s, because column names ignore case: rename a field with the ReplaceField transform", f.name)}
		}
		l.fields = append(l.fields, f)
	}
	l.epoch = s.epoch
	return nil
}

// bind converts the values of a row for the columns of its table.
func (s *sink) bind(r *row) error {
	r.cells, r.unavailable, r.size, r.skipped, r.previous, r.opener = nil, 0, 0, "", nil, nil
	if r.target == nil {
		return nil
	}
	start := len(s.arena.cells)
	for i, f := range r.fields {
		c := cell{field: f}
		if c.generated && i >= len(r.keys) {
			continue
		}
		var err error
		c.arg, err = s.encoder.argument(c.field, r.schemas[i], r.values[i])
		c.unavailable = i >= len(r.keys) && tabular.IsPlaceholder(r.values[i], s.placeholder)
		if c.unavailable {
			if r.unavailable++; err != nil || c.kind != textKind && c.kind != bytesKind { // the type cannot hold the placeholder
				c.arg, err = nil, nil
			}
		}
		if err != nil {
			return rowError{fmt.Errorf("column %s of table %s: %w", c.name, r.table, err)}
		}
		s.arena.cells = append(s.arena.cells, c)
		r.size += argumentBytes(c.arg) + cellBytes
	}
	r.cells = s.arena.cells[start:]
	if r.size+packetReserve > s.packet {
		return rowError{fmt.Errorf("the row has %d bytes, which exceeds the server's limit of %d bytes (max_allowed_packet in MariaDB and MySQL)", r.size, s.packet)}
	}
	return s.checkUpsert(r)
}

// checkUpsert returns an error if MariaDB or MySQL would insert duplicates instead of replacing rows.
func (s *sink) checkUpsert(r *row) error {
	if s.name != "mysql" || r.deletes || s.mode != "upsert" {
		return nil
	}
	for _, index := range r.target.unique {
		outside := func(c cell) bool { return !slices.Contains(index, c.name) }
		if len(index) == len(r.keys) && !slices.ContainsFunc(r.cells[:len(r.keys)], outside) {
			return nil
		}
	}
	return fmt.Errorf("insert.mode=upsert requires a primary key or unique index on (%s) in table %s", strings.Join(r.keys, ", "), r.table)
}

package format

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/moldau/moldau/internal/codec/jsonscan"
	"github.com/moldau/moldau/serde/schema"
	"github.com/moldau/moldau/sql/internal/ast"
	"github.com/moldau/moldau/sql/internal/row"
	"github.com/moldau/moldau/sql/internal/types"
)

// ConnectSchema is the Schema.Type of the schema in a record of Kafka's JsonConverter.
const ConnectSchema = "CONNECT"

var errNoEventSchema = errors.New("the record has no schema, so its numbers have no units: " +
	"write the topic with the converter json and schemas.enable=true, or with the converter avro")

// ErrOtherKey reports a change event whose key does not consist of the table's key columns.
var ErrOtherKey = errors.New("the record's key has other columns than the table's primary key")

// ErrDocuments reports the change events of MongoDB, whose field after is text.
var ErrDocuments = errors.New("the events have MongoDB documents instead of columns: " +
	"give the connector the transform ExtractNewDocumentState and the converter json with schemas.enable=false, " +
	"and declare the table as (k STRUCT<id STRING> PRIMARY KEY, …) with FORMAT='JSON' and without ENVELOPE")

// splitEvent returns the text or the header that identifies the schema of a key or a value, and the offset of its
// payload. Each record chooses its own converter.
func splitEvent(data []byte) (identity []byte, payload int, err error) {
	if len(data) >= headerSize && data[0] == 0 {
		return data[:headerSize], headerSize, nil
	}
	parts, err := jsonscan.Split(data, depthMax)
	if err != nil {
		return nil, 0, err
	}
	if !bytes.HasPrefix(parts.Schema, []byte("{")) || parts.Payload == nil {
		return nil, 0, errNoEventSchema
	}
	return parts.Schema, len(parts.Before), nil
}

// EventSchema returns the schema of the key or the value of a change event.
func EventSchema(data []byte, r Registry) (Schema, error) {
	identity, _, err := splitEvent(data)
	switch {
	case err != nil:
		return Schema{}, err
	case identity[0] != 0:
		return Schema{Type: ConnectSchema, Text: string(identity)}, nil
	case r == nil:
		return Schema{}, ErrNoRegistry
	}
	id, _ := schemaID(identity)
	s, err := r.ByID(id)
	if err != nil {
		return s, fmt.Errorf("cannot get schema %d: %w", id, err)
	}
	return s, nil
}

// eventRecord returns the type of the key or the value of a change event, and the record with its columns.
func eventRecord(s Schema, key bool) (whole, columns *schema.AvroType, err error) {
	if s.Type == ConnectSchema {
		whole, err = parseConnectSchema(s.Text)
	} else {
		var parsed schema.Schema
		parsed, err = Spec{Name: Avro, Micros: true}.parse(s)
		if err == nil {
			whole = parsed.(*schema.AvroSchema).Root
		}
	}
	if err != nil {
		return nil, nil, err
	}
	columns = withoutNull(whole)
	if !key {
		names := avroNames(columns)
		if !slices.Contains(names, "after") || !slices.Contains(names, "op") {
			return nil, nil, errors.New("the value is not a change event with the fields after and op")
		}
		columns = withoutNull(columns.Fields[slices.Index(names, "after")].Type)
		if columns.Kind == "string" {
			return nil, nil, ErrDocuments
		}
	}
	if columns.Kind != "record" {
		return nil, nil, errors.New("it does not describe the columns of a table")
	}
	return whole, columns, nil
}

func withoutNull(w *schema.AvroType) *schema.AvroType {
	if branches := valueBranches(w); len(branches) == 1 {
		return branches[0]
	}
	return w
}

// InferEvents returns the columns in the schema of the key or the value of change events, with names in upper case.
func InferEvents(s Schema, key bool) ([]types.Field, error) {
	_, columns, err := eventRecord(s, key)
	if err != nil {
		return nil, err
	}
	n := &inference{precise: true}
	root := n.avro(columns)
	if n.err != nil {
		return nil, n.err
	}
	return root.Fields, nil
}

// bySchema caches what was compiled from the schemas of change events.
type bySchema[T any] struct {
	registry Registry
	compile  func(Schema) (T, error)
	known    map[string]T
	prefix   []byte // of the previous record, up to its payload; empty unless it contains the schema
	last     T
}

// get returns the entry for a key or a value, and its payload.
func (c *bySchema[T]) get(data []byte) (entry T, payload []byte, err error) {
	if len(c.prefix) > 0 && bytes.HasPrefix(data, c.prefix) {
		return c.last, data[len(c.prefix):], nil
	}
	identity, start, err := splitEvent(data)
	if err != nil {
		return entry, nil, err
	}
	entry, ok := c.known[string(identity)]
	if !ok {
		s, err := EventSchema(data, c.registry)
		if err == nil {
			entry, err = c.compile(s)
		}
		if err != nil {
			return entry, nil, err
		}
		if c.known == nil || len(c.known) >= readersMax {
			c.known = map[string]T{}
		}
		c.known[string(identity)] = entry
	}
	c.prefix, c.last = c.prefix[:0], entry
	if bytes.Contains(data[:start], identity) {
		c.prefix = append(c.prefix, data[:start]...)
	}
	return entry, data[start:], nil
}

// Event describes a change event apart from its row.
type Event struct {
	Truncate bool
	// Order orders the events of one row that have the same record timestamp. It holds the time at which the
	// connector processed the event, and the position in the database's log. Either may be 0.
	Order [2]int64
}

// The fields of the type that envelopeOf returns.
const (
	afterField = iota
	opField
	microsField
	sourceField
)

func envelopeOf(columns *types.Type) *types.Type {
	field := func(name string, t *types.Type) types.Field { return types.Field{Name: name, Type: t} }
	return types.Struct(field("after", columns), field("op", types.String), field("ts_us", types.BigInt),
		field("source", types.Struct(field("lsn", types.BigInt), field("pos", types.BigInt))))
}

// EventDecoder is the Decoder for a Spec with Envelope. A delete and a truncate are not present.
type EventDecoder struct {
	// Event describes the last value that was not a tombstone.
	Event   Event
	target  Target
	arena   arena
	readers bySchema[readFunc]
}

func newEventDecoder(t Target, used []bool) *EventDecoder {
	d := &EventDecoder{target: t}
	rules := reading{arena: &d.arena, exact: true, precise: true, columns: t.aliased(), used: used, needed: t.Needed}
	root := rules.columns
	if !t.Key {
		root, rules.lenient = envelopeOf(root), true
	}
	d.readers = bySchema[readFunc]{registry: t.Registry, compile: func(s Schema) (readFunc, error) {
		whole, columns, err := eventRecord(s, t.Key)
		if err == nil && t.Key {
			err = checkKey(columns, root)
		}
		switch {
		case err != nil:
			return nil, err
		case s.Type == ConnectSchema:
			return newConnectReader(whole, root, rules)
		}
		return newAvroReader(whole, root, rules)
	}}
	return d
}

// checkKey returns an error unless a key has exactly the given columns. Otherwise different rows would get one key.
func checkKey(w *schema.AvroType, columns *types.Type) error {
	p := newPresence(columns)
	p.add((&inference{keepCase: true, precise: true}).avro(w))
	for i, f := range p.fields {
		if len(f.path) == 1 && !p.has(i) {
			return Missing{Path: f.path, Others: p.others}
		}
	}
	if len(w.Fields) != len(columns.Fields) {
		return ErrOtherKey
	}
	return nil
}

// Decode implements Decoder.
func (d *EventDecoder) Decode(data []byte, into row.Row) (present bool, err error) {
	clear(into)
	d.Event.Truncate = false
	if data == nil {
		return false, nil
	}
	d.arena.reset()
	read, payload, err := d.readers.get(data)
	if err != nil {
		return false, err
	}
	v, err := read(payload)
	if err != nil || v.IsNull() {
		return false, err
	}
	if d.target.Key {
		copy(into, v.Elems())
		return true, nil
	}
	return d.unwrap(v.Elems(), into)
}

func (d *EventDecoder) unwrap(envelope []row.Value, into row.Row) (present bool, err error) {
	d.Event.Order = [2]int64{envelope[microsField].Int()}
	if source := envelope[sourceField].Elems(); source != nil {
		d.Event.Order[1] = cmp.Or(source[0].Int(), source[1].Int())
	}
	switch op := envelope[opField].Str(); {
	case op == "d", op == "t":
		d.Event.Truncate = op == "t"
		return false, nil
	case op != "c" && op != "u" && op != "r":
		return false, errors.New("the change event has an unknown operation")
	case envelope[afterField].IsNull():
		return false, errors.New("the change event has no row")
	}
	copy(into, envelope[afterField].Elems())
	for i, v := range into {
		if isPlaceholder(v) && wanted(d.target.Needed, i) {
			return false, fmt.Errorf("the event omits the unchanged large value of the column %s: give the "+
				"database's table REPLICA IDENTITY FULL, and take a snapshot after the query has skipped such events",
				ast.QuoteName(d.target.Columns[i].Name))
		}
	}
	return true, nil
}

// Debezium's substitutes for an unchanged TOAST value. The UUID is derived from the text.
const (
	placeholder       = "__debezium_unavailable_value"
	placeholderHstore = `{"` + placeholder + `":"` + placeholder + `"}`
	placeholderUUID   = "b68a35a7-17ad-35b3-af2a-ae46edb4545a"
)

// isPlaceholder reports whether a value is such a substitute. An array of integers has the bytes of the text.
func isPlaceholder(v row.Value) bool {
	elems := v.Elems()
	if len(elems) == len(placeholder) {
		return slices.EqualFunc(elems, []byte(placeholder), func(e row.Value, b byte) bool {
			return e.Str() == "" && e.Int() == int64(b)
		})
	}
	if len(elems) > 0 {
		v = elems[0]
	}
	text := v.Str()
	return text == placeholder || text == placeholderHstore || (len(elems) == 1 && text == placeholderUUID)
}

package iceberg

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/moldau/moldau/connect/internal/connectors/internal/tabular"
	"github.com/moldau/moldau/connect/sdk"
)

// operation is the effect of a record on a table.
type operation byte

const (
	opAppend operation = iota
	opUpsert
	opDelete
	opTruncate
)

// change is a record in upsert mode.
type change struct {
	op operation
	// row is the new row or the deleted row. It is nil if only the record key identifies the row.
	row []tabular.Field
	// before is the old row of an update, if the event has it.
	before  []tabular.Field
	isEvent bool // the record is a Debezium change event
}

func upserts(c *sdk.Config) bool { return c.Bool(upsertKey) || c.Text(cdcFieldKey) != "" }

func copyOf(c *sdk.Config, _ string) sdk.Copy {
	if !upserts(c) {
		return sdk.Copy{}
	}
	return sdk.Copy{
		Mode: sdk.Mirrors, Name: cmp.Or(c.Text("iceberg.tables"), "its Iceberg table"),
		Server:    c.Text(catalogPrefix + "uri"),
		Truncates: c.Lower(truncateKey) != "false", TruncatesEnabled: c.Bool(truncateKey),
		IgnoresTombstones: c.Text("iceberg.tables.route-field") != "",
	}
}

// changeRules describes how to interpret records in upsert mode.
type changeRules struct {
	cdcField, placeholder string
}

// parse interprets a tombstone, a Debezium change event or a plain row.
func (rules changeRules) parse(r *sdk.Record) (change, error) {
	if r.Truncate != nil {
		return change{op: opTruncate}, nil
	}
	if tabular.IsNull(r.Value.Value) {
		if tabular.IsNull(r.Key.Value) {
			return change{}, tabular.Skip("a tombstone without a key identifies no row")
		}
		return change{op: opDelete}, nil
	}
	fields, err := tabular.FieldsOf(r.Value)
	if err != nil {
		return change{}, err
	}
	c := change{op: opUpsert, row: fields}
	if event, ok := tabular.EventOf(fields); ok {
		c, err = rules.parseEvent(event)
	} else if rules.cdcField != "" {
		c.op, err = rules.parseField(r.Value)
	}
	if err != nil || c.op != opUpsert {
		return c, err
	}
	for _, f := range c.row {
		if tabular.IsPlaceholder(f.Value, rules.placeholder) {
			return c, tabular.Unavailable(f.Name)
		}
	}
	return c, nil
}

func (rules changeRules) parseEvent(e tabular.Event) (change, error) {
	before, _ := tabular.FieldsOf(e.Before) // null has no fields
	switch e.Op {
	case "c", "r", "u":
		after, err := tabular.FieldsOf(e.After)
		return change{op: opUpsert, row: after, before: before, isEvent: true}, err
	case "d":
		return change{op: opDelete, row: before, isEvent: true}, nil
	}
	return change{}, tabular.Invalid("the change event has the unknown operation %.20q", e.Op)
}

// parseField reads the operation from the first letter of the CDC field.
func (rules changeRules) parseField(value sdk.Data) (operation, error) {
	d, found := fieldAt(value, rules.cdcField)
	text, isText := d.Value.(string)
	text = strings.ToUpper(strings.TrimSpace(text))
	switch {
	case !found:
		return 0, tabular.Invalid("the record has no field %s, which %s names", rules.cdcField, cdcFieldKey)
	case strings.HasPrefix(text, "D"):
		return opDelete, nil
	case tabular.IsNull(d.Value), isText && (text == "" || strings.ContainsAny(text[:1], "ICRU")):
		return opUpsert, nil
	}
	return 0, tabular.Invalid("field %s must start with I, C, R, U or D, because %s names it", rules.cdcField, cdcFieldKey)
}

// find returns the value of a field, or null. An exact match takes precedence.
func (r *rules) find(fields []tabular.Field, name string) (value sdk.Data, found bool) {
	at := slices.IndexFunc(fields, func(f tabular.Field) bool { return f.Name == name })
	if at < 0 && r.ignoreCase {
		at = slices.IndexFunc(fields, func(f tabular.Field) bool { return strings.EqualFold(f.Name, name) })
	}
	if at < 0 {
		return sdk.Data{}, false
	}
	return fields[at].Data, true
}

// complete adds the identifier columns that only the record key has to the row.
func (c *change) complete(r *rules, key sdk.Data, names []string) error {
	keys, _ := tabular.FieldsOf(key) // a primitive has no fields
	for _, name := range names {
		fromKey, inKey := r.find(keys, name)
		if r.ofTopic && !inKey {
			return tabular.Invalid("the record key no longer has the field %s: %s", name, newKeyRemedy)
		}
		if c.isEvent && len(keys) > 0 && !inKey { // the source reports no old value of such a column
			return tabular.Invalid("the identifier column %s is not in the key of the change event: use the source's primary key, or set its message.key.columns", name)
		}
		if len(names) == 1 && !tabular.IsObject(key.Value) {
			fromKey = key
		}
		value, inRow := r.find(c.row, name)
		if !inRow {
			value = fromKey
			c.row = append(c.row, tabular.Field{Name: name, Data: value})
		}
		if tabular.IsNull(value.Value) {
			return tabular.Invalid("the record has no value for the identifier column %s", name)
		}
	}
	return nil
}

// checkDistinct fails if records with different keys could replace each other's rows.
func (c *change) checkDistinct(r *rules, key sdk.Data, names []string) error {
	remedy := "load a new snapshot into a new table, " +
		"or set iceberg.tables.default-id-columns to columns that are unique"
	unmask := "remove its mask, or set iceberg.tables.default-id-columns if its values are unique"
	if r.ofTopic {
		remedy, unmask = newKeyRemedy, "remove its mask, and "+newKeyRemedy
	}
	keys, _ := tabular.FieldsOf(key) // a primitive has no fields
	for _, name := range names {
		fromKey, inKey := r.find(keys, name)
		if !inKey { // the record key has another purpose
			return nil
		}
		fromRow, _ := r.find(c.row, name)
		keyText, keyIsText := fromKey.Value.(string)
		if text, isText := fromRow.Value.(string); c.isEvent && keyIsText && isText && text != keyText {
			return tabular.Invalid("the identifier column %s differs from the record key: %s", name, unmask)
		}
	}
	for _, f := range keys {
		if !slices.ContainsFunc(names, func(name string) bool { return name == f.Name || r.ignoreCase && strings.EqualFold(name, f.Name) }) {
			return tabular.Invalid("the record key has the field %.200s, which is not an identifier column, so different rows would replace each other: %s", f.Name, remedy)
		}
	}
	return nil
}

// value returns the row as a struct. The fields of a schemaless record have no schemas.
func (c *change) value() sdk.Data { return sdk.Data{Value: tabular.Fields(c.row)} }

// encodeChange converts a record to a row in upsert mode.
func (t *table) encodeChange(ctx context.Context, r *sdk.Record) (row, error) {
	c, err := t.changes.parse(r)
	if err != nil {
		return row{}, err
	}
	return t.encodeParsed(ctx, c, r)
}

// encodeParsed converts the change of a record to a row.
func (t *table) encodeParsed(ctx context.Context, c change, r *sdk.Record) (row, error) {
	out := row{op: c.op, from: r.From, position: tabular.PositionOf(r)}
	out.ordered = r.Truncate != nil && r.Truncate.Ordered
	err := t.open(ctx, func() error { return t.createFor(ctx, c, *r) })
	if err != nil || c.op == opTruncate {
		return out, err
	}
	if err := c.complete(&t.encoder.rules, r.Key, t.keys.names()); err != nil {
		return out, err
	}
	if t.setting("id-columns") == "" {
		if err := c.checkDistinct(&t.encoder.rules, r.Key, t.keys.names()); err != nil {
			return out, err
		}
	}
	if c.op == opUpsert {
		unwrapped := *r
		unwrapped.Value = c.value()
		if out, err = t.fit(ctx, &unwrapped); err != nil {
			return out, err
		}
		out.op = opUpsert
	}
	out.key, err = t.keys.encode(&t.encoder.rules, c.row)
	if err != nil && c.op == opDelete && t.loadedIn != t.puts { // another writer may have widened a column
		if err := t.load(ctx); err != nil {
			return out, err
		}
		out.key, err = t.keys.encode(&t.encoder.rules, c.row)
	}
	if err == nil && c.before != nil {
		out.oldKey, err = t.keys.encode(&t.encoder.rules, c.before)
	}
	return out, err
}

// errNothingToDelete reports a deletion from a table that the sink has not created yet.
var errNothingToDelete = errors.New("the table does not exist yet, so it has no row to delete")

// createFor creates the table for a change. The record key provides the default identifier columns.
func (t *table) createFor(ctx context.Context, c change, r sdk.Record) error {
	if c.op != opUpsert {
		return errNothingToDelete
	}
	names := splitList(t.setting("id-columns"))
	if names == nil {
		keys, _ := tabular.FieldsOf(r.Key) // a primitive has no fields
		for _, f := range keys {
			names = append(names, f.Name)
		}
	}
	if names == nil {
		return tabular.Invalid("cannot create the table: the record key has no fields, so set iceberg.tables.default-id-columns")
	}
	if err := c.complete(&t.encoder.rules, r.Key, names); err != nil {
		return err
	}
	r.Value = c.value()
	return t.create(ctx, &r, names)
}

package tabular

import (
	"errors"
	"fmt"
	"slices"

	"github.com/moldau/moldau/connect/sdk"
)

// Field is a named value of a record.
type Field struct {
	Name string
	sdk.Data
}

// Change is the effect of one record on a table.
type Change struct {
	Fields []Field
	// Keys is the number of leading Fields that form the primary key.
	Keys int
	// Delete means that the change deletes the row. Fields then holds only the key.
	Delete bool
}

// recordError is an error that one record causes.
type recordError struct{ error }

func (e recordError) Unwrap() error { return e.error }

// Invalid returns an error for which Put rejects the record.
func Invalid(format string, args ...any) error { return recordError{fmt.Errorf(format, args...)} }

// IsInvalid reports whether an error was created by Invalid.
func IsInvalid(err error) bool { return errors.As(err, new(recordError)) }

// Undecided returns the error for a delete if the user has not set the property that enables deletes.
func Undecided(property string) error {
	return Invalid("the record deletes a row: set %s=true to delete such rows, or %[1]s=false to keep them", property)
}

// Skip is an error for which Put skips the record. Its text is the reason.
type Skip string

func (s Skip) Error() string { return string(s) }

// Fields is the value of a row that a sink has assembled itself.
type Fields []Field

// FieldsOf returns the fields of a struct, a map or a Fields.
func FieldsOf(d sdk.Data) ([]Field, error) { return AppendFields([]Field{}, d) }

// AppendFields is like FieldsOf, but it may use the memory of an empty slice.
func AppendFields(empty []Field, d sdk.Data) ([]Field, error) {
	switch v := d.Value.(type) {
	case Fields:
		return v, nil
	case *sdk.Struct:
		if v == nil {
			break
		}
		fields := slices.Grow(empty, len(v.Values))[:len(v.Values)]
		for i, f := range v.Schema.Fields {
			fields[i] = Field{f.Name, sdk.Data{Schema: f.Schema, Value: v.Values[i]}}
		}
		return fields, nil
	case map[string]any:
		fields := make([]Field, len(v))
		for i, name := range sdk.SortedKeys(v) {
			fields[i] = Field{name, sdk.Data{Schema: elemOf(d.Schema), Value: v[name]}}
		}
		return fields, nil
	}
	return nil, Invalid("the value has type %T, but a table requires a struct or a JSON object: check the converter, or use the HoistField transform", d.Value)
}

func elemOf(s *sdk.Schema) *sdk.Schema {
	if s == nil {
		return nil
	}
	return s.Elem
}

func isNull(value any) bool {
	s, isStruct := value.(*sdk.Struct)
	return value == nil || isStruct && s == nil
}

func isObject(value any) bool {
	_, isStruct := value.(*sdk.Struct)
	_, isMap := value.(map[string]any)
	_, isFields := value.(Fields)
	return isStruct || isMap || isFields
}

func indexOf(fields []Field, name string) int {
	return slices.IndexFunc(fields, func(f Field) bool { return f.Name == name })
}

// Event is a Debezium change event.
type Event struct {
	Op            string
	Before, After sdk.Data
}

// EventOf returns the change event that the fields of a value form, if they form one.
func EventOf(fields []Field) (Event, bool) {
	op, before, after, source := indexOf(fields, "op"), indexOf(fields, "before"), indexOf(fields, "after"), indexOf(fields, "source")
	if min(op, before, after, source) < 0 || !isObject(fields[source].Value) { // an audit table may have columns with these names
		return Event{}, false
	}
	name, _ := fields[op].Value.(string)
	return Event{name, fields[before].Data, fields[after].Data}, true
}

// unwrap returns the fields of the row that a value describes, and whether the row is deleted. For a
// Debezium change event, it returns the fields of after, or of before if that is the only row.
func unwrap(value sdk.Data) (fields []Field, deleted bool, err error) {
	if isNull(value.Value) {
		return nil, true, nil
	}
	if fields, err = FieldsOf(value); err != nil {
		return nil, false, err
	}
	event, ok := EventOf(fields)
	if !ok {
		return fields, false, nil
	}
	row := event.After
	if deleted = isNull(row.Value); deleted {
		row = event.Before
	}
	switch {
	case event.Op == "t":
		return nil, false, errors.New("the connector cannot apply a truncate event") // the worker stops before it
	case isNull(row.Value):
		return nil, true, nil
	}
	fields, err = FieldsOf(row)
	return fields, deleted, err
}

// The sources of a primary key. The names are the values of pk.mode.
const (
	NoKey     = "none"
	KafkaKey  = "kafka"
	RecordKey = "record_key"
	ValueKey  = "record_value"
)

// Keying describes how to derive the primary key of a record.
type Keying struct {
	Mode string
	// Names selects the key fields. For a primitive record key, it names the column.
	Names []string
	// Hint tells the user how to name the column of a primitive record key.
	Hint string
}

// Change returns the change that a record describes. A tombstone and a Debezium delete event delete
// the row.
func (k Keying) Change(r *sdk.Record) (Change, error) {
	fields, deleted, err := unwrap(r.Value)
	if err != nil {
		return Change{}, err
	}
	keys, err := k.keys(r, fields)
	if err != nil {
		return Change{}, err
	}
	c := Change{Fields: keys, Keys: len(keys), Delete: deleted}
	for _, key := range keys {
		if isNull(key.Value) {
			return c, Invalid("the primary key field %s is null", key.Name)
		}
	}
	for _, f := range fields {
		if deleted || indexOf(keys, f.Name) >= 0 {
			continue
		}
		if IsUnavailable(f.Value) {
			return c, Unavailable(f.Name)
		}
		c.Fields = append(c.Fields, f)
	}
	return c, nil
}

func (k Keying) keys(r *sdk.Record, value []Field) (keys []Field, err error) {
	switch {
	case k.Mode == NoKey, k.Mode == ValueKey && value == nil:
		return nil, nil
	case k.Mode == KafkaKey:
		keys = []Field{{"__connect_topic", sdk.Data{Value: r.From.Topic}}, {"__connect_partition", sdk.Data{Value: r.From.Partition}}, {"__connect_offset", sdk.Data{Value: r.Offset}}}
		for i, name := range k.Names[:min(len(k.Names), len(keys))] {
			keys[i].Name = name
		}
		return keys, nil
	case k.Mode == ValueKey:
		keys = slices.Clone(value)
	case isNull(r.Key.Value):
		return nil, Invalid("the record has no key, which the primary key requires")
	case isObject(r.Key.Value):
		if keys, _ = FieldsOf(r.Key); len(keys) == 0 {
			return nil, Invalid("the record key has no fields")
		}
	case len(k.Names) == 1:
		return []Field{{k.Names[0], r.Key}}, nil
	default:
		return nil, Invalid("the record key is a single value without a name: %s", k.Hint)
	}
	if len(k.Names) == 0 {
		return keys, nil
	}
	selected := make([]Field, len(k.Names))
	for i, name := range k.Names {
		at := indexOf(keys, name)
		if at < 0 {
			return nil, Invalid("the record has no primary key field %s", name)
		}
		selected[i] = keys[at]
	}
	return selected, nil
}

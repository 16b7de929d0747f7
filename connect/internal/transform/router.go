package transform

import (
	"errors"
	"slices"
	"strings"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/java/regex"
)

func routerKeys() []sdk.Key {
	return []sdk.Key{
		{Name: "topic.regex", Need: true, Check: isRegex, Doc: "A regular expression that must match the entire topic name."},
		{Name: "topic.replacement", Need: true, Doc: "The new topic name. $1 refers to the first capture group."},
		{Name: "key.enforce.uniqueness", Type: sdk.Bool, Default: "true", Doc: "Whether to add a field to the key that identifies the original table."},
		{Name: "key.field.name", Default: "__dbz__physicalTableIdentifier", Doc: "The name of the added key field."},
		{Name: "key.field.regex", Check: isRegex, Doc: "A regular expression that derives the added key field from the original topic name."},
		{Name: "key.field.replacement", Doc: "The value of the added key field if key.field.regex matches. The default is the original topic name."},
		{Name: "schema.name.adjustment.mode", Default: "none", OneOf: []string{"none", "avro"}, Doc: "Accepted for compatibility. The Avro converter always adjusts schema names."},
		{Name: "logical.table.cache.size", Type: sdk.Number, Doc: "Accepted for compatibility. The cache has a fixed size."},
	}
}

// router merges the change events of several tables into one topic.
type router struct {
	topics, tables  *regex.Regexp // tables may be nil
	topic, table    string        // the replacements
	keyField        string        // "" if keys get no field
	keys, envelopes map[routed]*sdk.Schema
}

// routed identifies the result of routing a schema to a topic.
type routed struct {
	schema *sdk.Schema
	topic  string
}

// openRouter implements Debezium's ByLogicalTableRouter transform.
func openRouter(c *sdk.Config, _ part) (step, error) {
	r := &router{
		topic: c.Text("topic.replacement"), table: c.Text("key.field.replacement"),
		keys: map[routed]*sdk.Schema{}, envelopes: map[routed]*sdk.Schema{},
	}
	if c.Bool("key.enforce.uniqueness") {
		r.keyField = c.Text("key.field.name")
	}
	var err error
	if text := strings.TrimSpace(c.Text("key.field.regex")); text != "" {
		if r.table == "" {
			return nil, errors.New("key.field.regex requires key.field.replacement")
		}
		if r.tables, err = regex.CompileWhole(text); err != nil {
			return nil, err
		}
	}
	r.topics, err = regex.CompileWhole(c.Text("topic.regex"))
	return r.step, err
}

func (o *router) step(r *sdk.Record) (bool, error) {
	topic, matched, err := o.topics.Rename(r.Topic, o.topic)
	if err != nil || !matched || topic == "" {
		return err == nil, err
	}
	table := r.Topic
	if o.tables != nil {
		if table, _, err = o.tables.Rename(table, o.table); err != nil {
			return false, err
		}
	}
	if r.Key.Value != nil {
		key, ok := r.Key.Value.(*sdk.Struct)
		if !ok {
			return false, typeError("a struct as the key", r.Key.Value)
		}
		r.Key = o.key(key, topic, table)
	}
	if event, ok := r.Value.Value.(*sdk.Struct); ok && strings.HasSuffix(event.Schema.Name, ".Envelope") {
		r.Value = o.envelope(event, topic)
	}
	r.Topic = topic
	return true, nil
}

// renamed returns a copy of a struct schema with another name. change, which is called once for each
// schema and topic, completes the copy.
func renamed(cache map[routed]*sdk.Schema, s *sdk.Schema, topic, suffix string, change func(*sdk.Schema)) *sdk.Schema {
	if known := cache[routed{s, topic}]; known != nil {
		return known
	}
	out := *s
	out.Name, out.Fields = topic+suffix, slices.Clone(s.Fields)
	change(&out)
	if len(cache) >= layoutsMax {
		clear(cache)
	}
	cache[routed{s, topic}] = &out
	return &out
}

func (o *router) key(key *sdk.Struct, topic, table string) sdk.Data {
	s := renamed(o.keys, key.Schema, topic, ".Key", func(s *sdk.Schema) {
		if o.keyField != "" {
			s.Fields = append(s.Fields, sdk.Field{Name: o.keyField, Schema: sdk.Required(sdk.String)})
		}
	})
	values := key.Values
	if o.keyField != "" {
		values = append(slices.Clip(values), table)
	}
	return sdk.Data{Schema: s, Value: &sdk.Struct{Schema: s, Values: values}}
}

func (o *router) envelope(event *sdk.Struct, topic string) sdk.Data {
	isRow := func(f sdk.Field) bool { return f.Name == "before" || f.Name == "after" }
	s := renamed(o.envelopes, event.Schema, topic, ".Envelope", func(s *sdk.Schema) {
		for i, f := range s.Fields {
			if isRow(f) {
				s.Fields[i].Schema = renamed(o.envelopes, f.Schema, topic, ".Value", func(*sdk.Schema) {})
			}
		}
	})
	values := slices.Clone(event.Values)
	for i, f := range s.Fields {
		if row, ok := values[i].(*sdk.Struct); ok && isRow(f) {
			values[i] = &sdk.Struct{Schema: f.Schema, Values: row.Values}
		}
	}
	return sdk.Data{Schema: s, Value: &sdk.Struct{Schema: s, Values: values}}
}

package protofile

import (
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// metaNumber is the field number of the extensions in confluent/meta.proto. All of them have the
// type Meta.
const metaNumber = 1088

var metaNames = map[protoreflect.Name]string{
	"FileOptions": "confluent.file_meta", "MessageOptions": "confluent.message_meta", "FieldOptions": "confluent.field_meta",
	"EnumOptions": "confluent.enum_meta", "EnumValueOptions": "confluent.enum_value_meta",
}

// confluentMeta returns the option that carries a schema's documentation, tags and rules, or nil if
// there is none. Descriptors hold this option as raw bytes.
func confluentMeta(options protoreflect.Message) *Option {
	name, ok := metaNames[options.Descriptor().Name()]
	if !ok {
		return nil
	}
	var meta []byte // the wire format merges repeated occurrences
	for _, f := range wireFields(options.GetUnknown()) {
		if f.number == metaNumber {
			meta = append(meta, f.value...)
		}
	}
	fields := wireFields(meta)
	v := Value{Kind: Map}
	texts := func(number protowire.Number) (list []Value) {
		for _, f := range fields {
			if f.number == number {
				list = append(list, Value{Kind: String, Text: string(f.value)})
			}
		}
		return list
	}
	if doc := texts(1); len(doc) > 0 && doc[len(doc)-1].Text != "" {
		v.Entries = append(v.Entries, Entry{"doc", doc[len(doc)-1]})
	}
	var params, rules []Value
	for _, f := range fields {
		switch f.number {
		case 2:
			params = append(params, param(f.value))
		case 4:
			rules = append(rules, stringFields(f.value, "name", "doc", "expr", "sql"))
		}
	}
	for _, list := range []struct {
		name  string
		items []Value
	}{{"params", params}, {"tags", texts(3)}, {"rules", rules}} {
		if len(list.items) > 0 {
			v.Entries = append(v.Entries, Entry{list.name, Value{Kind: List, Items: list.items}})
		}
	}
	if len(v.Entries) == 0 {
		return nil
	}
	return &Option{Name: name, Custom: true, Value: v}
}

// param decodes an entry of the parameters. For the parameters of decimals, the value comes first,
// as Confluent Schema Registry prints them.
func param(entry []byte) Value {
	v := stringFields(entry, "key", "value")
	if len(v.Entries) == 2 && (v.Entries[0].Value.Text == "precision" || v.Entries[0].Value.Text == "scale") {
		v.Entries[0], v.Entries[1] = v.Entries[1], v.Entries[0]
	}
	return v
}

// stringFields decodes a message whose fields are strings, numbered from 1.
func stringFields(message []byte, names ...string) Value {
	v := Value{Kind: Map}
	for i, name := range names {
		for _, f := range wireFields(message) {
			if int(f.number) == i+1 {
				v.Entries = append(v.Entries, Entry{name, Value{Kind: String, Text: string(f.value)}})
			}
		}
	}
	return v
}

type wireField struct {
	number protowire.Number
	value  []byte
}

// wireFields returns the length-delimited fields of a message. It stops at the first malformed
// field.
func wireFields(message []byte) (fields []wireField) {
	for len(message) > 0 {
		number, kind, n := protowire.ConsumeTag(message)
		if n < 0 {
			break
		}
		message = message[n:]
		if kind == protowire.BytesType {
			value, n := protowire.ConsumeBytes(message)
			if n < 0 {
				break
			}
			fields = append(fields, wireField{number, value})
		}
		if n = protowire.ConsumeFieldValue(number, kind, message); n < 0 {
			break
		}
		message = message[n:]
	}
	return fields
}

// Tags returns the tags in the options of a message or a field: (confluent.field_meta).tags =
// "PII", or (confluent.field_meta) = { tags: ["PII"] }.
func Tags(options []Option) (tags []string) {
	take := func(v *Value) {
		for _, item := range append([]Value{*v}, v.Items...) {
			if item.Kind == String {
				tags = append(tags, item.Text)
			}
		}
	}
	for _, o := range options {
		if o.Name != "confluent.message_meta" && o.Name != "confluent.field_meta" {
			continue
		}
		for i := range o.Value.Entries {
			if e := &o.Value.Entries[i]; e.Name == "tags" {
				take(&e.Value)
			}
		}
		if inner := o.Value.Nested; inner != nil && inner.Name == "tags" {
			take(&inner.Value)
		}
	}
	return tags
}

package schema

import (
	"fmt"
	"slices"

	"github.com/moldau/moldau/internal/schema/protofile"
	"github.com/moldau/moldau/internal/schema/tree"
)

// tagsWord is the attribute that holds the tags of records, fields and properties.
const tagsWord = "confluent:tags"

// Tagged is a schema entity with its inline tags. Its JSON form is that of Confluent Schema
// Registry.
type Tagged struct {
	Entity struct {
		Path string `json:"entityPath"`
		Type string `json:"entityType"` // sr_record or sr_field
	} `json:"schemaEntity"`
	Tags []string `json:"tags"`
}

// TagsOf returns the inline tags of a schema, in source order.
func TagsOf(s Schema) []Tagged {
	var t tagged
	switch s := s.(type) {
	case *AvroSchema:
		t.avro(s.Root, map[*AvroType]bool{})
	case *JSONSchema:
		t.json(s.root, "", false)
	case *ProtobufSchema:
		for _, m := range s.File.Messages {
			t.message(m, "")
		}
	}
	return t
}

type tagged []Tagged

func (t *tagged) add(path, kind string, tags []string) {
	if len(tags) == 0 {
		return
	}
	one := Tagged{Tags: tags}
	one.Entity.Path, one.Entity.Type = path, kind
	*t = append(*t, one)
}

const aRecord, aField = "sr_record", "sr_field"

func listed(v *tree.Value) (tags []string) {
	if v == nil || v.Kind != tree.Array {
		return nil
	}
	for _, m := range v.Members {
		if !slices.Contains(tags, m.Value.Text) {
			tags = append(tags, m.Value.Text)
		}
	}
	return tags
}

func (t *tagged) avro(a *AvroType, seen map[*AvroType]bool) {
	if a == nil || seen[a] {
		return
	}
	seen[a] = true
	if a.Kind == "record" {
		t.add(a.FullName(), aRecord, listed(prop(a.Props, tagsWord)))
	}
	for _, f := range a.Fields {
		t.add(a.FullName()+"."+f.Name, aField, listed(prop(f.Props, tagsWord)))
		t.avro(f.Type, seen)
	}
	t.avro(a.Items, seen)
	for _, b := range a.Branches {
		t.avro(b, seen)
	}
}

// json collects the tags of a subschema. The tags of a property that is an object belong to the
// property.
func (t *tagged) json(v *tree.Value, scope string, isField bool) {
	if v == nil || v.Kind != tree.Object {
		return
	}
	for _, word := range []struct{ text, path string }{{"allOf", "allof"}, {"anyOf", "anyof"}, {"oneOf", "oneof"}} {
		if branches := v.Get(word.text); branches != nil && branches.Kind == tree.Array {
			for i := range branches.Members {
				t.json(&branches.Members[i].Value, fmt.Sprintf("%s%s.%d.", scope, word.path, i), false)
			}
		}
	}
	for _, word := range []struct{ text, path string }{{"if", "conditional.if."}, {"then", "conditional.then."}, {"else", "conditional.else."}, {"not", "not."}, {"items", "array."}} {
		t.json(v.Get(word.text), scope+word.path, false)
	}
	kind, _ := v.GetString("type")
	properties := v.Get("properties")
	if kind != "object" && properties == nil {
		return
	}
	scope += "object"
	if !isField {
		t.add(scope, aRecord, listed(v.Get(tagsWord)))
	}
	if properties != nil && properties.Kind == tree.Object {
		for i := range properties.Members {
			m := &properties.Members[i]
			t.add(scope+"."+m.Name, aField, listed(m.Value.Get(tagsWord)))
			t.json(&m.Value, scope+"."+m.Name+".", true)
		}
	}
	for _, word := range []string{"definitions", "$defs"} {
		if defined := v.Get(word); defined != nil && defined.Kind == tree.Object {
			for i := range defined.Members {
				t.json(&defined.Members[i].Value, scope+"."+word+"."+defined.Members[i].Name+".", false)
			}
		}
	}
}

func (t *tagged) message(m *protofile.Message, scope string) {
	scope += m.Name
	t.add(scope, aRecord, protofile.Tags(m.Options))
	fields := slices.Clone(m.Fields)
	for _, o := range m.Oneofs {
		fields = append(fields, o.Fields...)
	}
	for _, f := range fields {
		t.add(scope+"."+f.Name, aField, protofile.Tags(f.Options))
	}
	for _, inner := range m.Messages {
		t.message(inner, scope+".")
	}
}

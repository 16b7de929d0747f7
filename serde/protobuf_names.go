package serde

import (
	"slices"
	"sync"

	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
)

// HasJSONName reports whether a Protobuf message of the schema has a field that ToJSON writes as
// jsonName. It returns false for other types of schema.
func (c *Codec) HasJSONName(field, jsonName string) bool {
	f, ok := c.format.(*protobufFormat)
	return ok && slices.Contains(f.jsonNames()[field], jsonName)
}

// HasJSONName reports whether any message has a field that ToJSON writes as jsonName.
func (d *Descriptors) HasJSONName(field, jsonName string) bool {
	return slices.Contains(d.format.jsonNames()[field], jsonName)
}

// jsonNamesOf returns a function that indexes the JSON names by field name on its first call.
func jsonNamesOf(files *protoregistry.Files) func() map[string][]string {
	return sync.OnceValue(func() map[string][]string {
		names := map[string][]string{}
		for file := range files.RangeFiles {
			addJSONNames(names, file.Messages())
		}
		return names
	})
}

func addJSONNames(names map[string][]string, messages protoreflect.MessageDescriptors) {
	for i := range messages.Len() {
		m := messages.Get(i)
		for j := range m.Fields().Len() {
			field := m.Fields().Get(j)
			if name := string(field.Name()); !slices.Contains(names[name], field.JSONName()) {
				names[name] = append(names[name], field.JSONName())
			}
		}
		addJSONNames(names, m.Messages())
	}
}

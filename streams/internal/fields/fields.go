// Package fields inspects the struct tags of an application's types.
package fields

import "reflect"

// Omitted returns the name of an exported field that has the value "-" for a tag, in t or in a type that t contains.
// It returns "" if there is none.
func Omitted(t reflect.Type, tag string) string { return omitted(t, tag, map[reflect.Type]bool{}) }

func omitted(t reflect.Type, tag string, seen map[reflect.Type]bool) string {
	if t == nil || seen[t] {
		return ""
	}
	seen[t] = true
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map:
		return omitted(t.Elem(), tag, seen)
	case reflect.Struct:
		for i := range t.NumField() {
			field := t.Field(i)
			if !field.IsExported() && !field.Anonymous {
				continue
			}
			if field.Tag.Get(tag) == "-" {
				return field.Name
			}
			if name := omitted(field.Type, tag, seen); name != "" {
				return field.Name + "." + name
			}
		}
	}
	return ""
}

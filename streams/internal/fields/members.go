package fields

import (
	"cmp"
	"encoding"
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"strings"
)

// Members is the tree of the member names in the JSON form of a type. A list has the members of its elements. Members
// is nil for a type whose members are unknown, or that is not an object.
type Members map[string]Members

// anyMember stands for the keys of a map.
const anyMember = "*"

// membersMax limits the members of one type, because types that refer to each other can have very many paths.
const membersMax = 1000

// MembersOf returns the members that encoding/json reads into a type.
func MembersOf(t reflect.Type) Members {
	w := walk{open: map[reflect.Type]bool{}}
	return w.members(t)
}

type walk struct {
	open  map[reflect.Type]bool // the types that contain the current one
	count int
}

func (w *walk) members(t reflect.Type) Members {
	if w.open[t] || w.count > membersMax || decodesItself(t) {
		return nil
	}
	w.open[t] = true
	defer delete(w.open, t)
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Array:
		return w.members(t.Elem())
	case reflect.Map:
		return Members{anyMember: w.members(t.Elem())}
	case reflect.Struct:
		return w.structMembers(t)
	}
	return nil
}

func (w *walk) structMembers(t reflect.Type) Members {
	own, all := Members{}, Members{}
	for field := range t.Fields() {
		tag := field.Tag.Get("json")
		name, _, _ := strings.Cut(tag, ",")
		embedded := field.Anonymous && isStruct(field.Type)
		switch {
		case tag == "-":
		case embedded && name == "":
			promoted := w.members(field.Type)
			if promoted == nil {
				return nil
			}
			maps.Copy(all, promoted)
		case embedded, field.IsExported():
			w.count++
			own[cmp.Or(name, field.Name)] = w.members(field.Type)
		}
	}
	maps.Copy(all, own) // a field hides a promoted one
	return all
}

func isStruct(t reflect.Type) bool {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	return t.Kind() == reflect.Struct
}

func decodesItself(t reflect.Type) bool {
	p := reflect.PointerTo(t)
	return p.Implements(reflect.TypeFor[json.Unmarshaler]()) ||
		p.Implements(reflect.TypeFor[encoding.TextUnmarshaler]())
}

// Lost returns the sorted paths of the members of m that a type with the members of reader would ignore.
func (m Members) Lost(reader Members) (paths []string) {
	if reader == nil {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(m)) {
		inner, found := reader.find(name)
		if !found {
			paths = append(paths, name)
		}
		for _, path := range m[name].Lost(inner) {
			paths = append(paths, name+"."+path)
		}
	}
	return paths
}

// find prefers an exact match, and otherwise ignores case, as encoding/json does.
func (m Members) find(name string) (inner Members, found bool) {
	inner, found = m[name]
	if found {
		return inner, true
	}
	for _, other := range slices.Sorted(maps.Keys(m)) {
		if other == anyMember || strings.EqualFold(other, name) {
			return m[other], true
		}
	}
	return nil, false
}

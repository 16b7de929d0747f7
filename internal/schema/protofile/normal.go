package protofile

import (
	"cmp"
	"math/big"
	"slices"
	"strings"
)

// scope holds the types that a file and its imports declare, and the printer's position in the
// file.
type scope struct {
	types   map[string]*Message // by full name; nil for an enum
	extends map[string]*Field   // extensions by full name
	within  []string            // the package components and the enclosing messages
	missing string              // the first type that was not found
}

// Normalize returns the text of the file with fully qualified names, and with sorted imports,
// fields and options. Messages keep their order, because records identify them by position. If
// neither the file nor its dependencies declare a type, missing is the name of that type.
func (f *File) Normalize(dependencies []*File) (text, missing string) {
	s := &scope{types: make(map[string]*Message), extends: make(map[string]*Field)}
	for _, file := range append(slices.Clip(dependencies), f) {
		s.declare(file.Package, file.Messages, file.Enums, file.Extends)
	}
	if f.Package != "" {
		s.within = strings.Split(f.Package, ".")
	}
	p := printer{scope: s}
	p.file(f)
	return p.b.String(), s.missing
}

func (s *scope) declare(prefix string, messages []*Message, enums []*Enum, extends []Extend) {
	if prefix != "" && !strings.HasSuffix(prefix, ".") {
		prefix += "."
	}
	for _, e := range enums {
		s.types[prefix+e.Name] = nil
	}
	for _, e := range extends {
		for _, f := range e.Fields {
			s.extends[prefix+f.Name] = f
		}
	}
	for _, m := range messages {
		s.types[prefix+m.Name] = m
		s.declare(prefix+m.Name, m.Messages, m.Enums, m.Extends)
	}
}

func (p *printer) within(name string, print func()) {
	if p.scope == nil {
		print()
		return
	}
	p.scope.within = append(p.scope.within, name)
	print()
	p.scope.within = p.scope.within[:len(p.scope.within)-1]
}

// resolve looks up a name from the innermost scope outward.
func resolve[T any](s *scope, known map[string]T, name string) (full string, ok bool) {
	if absolute, isAbsolute := strings.CutPrefix(name, "."); isAbsolute {
		_, ok = known[absolute]
		return absolute, ok
	}
	for n := len(s.within); n >= 0; n-- {
		full = strings.Join(append(slices.Clip(s.within[:n]), name), ".")
		if _, ok = known[full]; ok {
			return full, true
		}
	}
	return "", false
}

// absolute returns the full name of a type, with a leading dot.
func (s *scope) absolute(name string) string {
	full, ok := resolve(s, s.types, name)
	if !ok {
		if s.missing == "" {
			s.missing = name
		}
		return name
	}
	return "." + full
}

var scalars = [...]string{"bool", "bytes", "double", "float", "fixed32", "fixed64", "int32", "int64", "sfixed32", "sfixed64", "sint32", "sint64", "string", "uint32", "uint64"}

// IsScalar reports whether a type is a Protobuf scalar type.
func IsScalar(kind string) bool { return slices.Contains(scalars[:], kind) }

// MapTypes returns the key and value types of a map type.
func MapTypes(kind string) (key, value string, ok bool) {
	inner, ok := strings.CutPrefix(kind, "map<")
	if !ok {
		return "", "", false
	}
	key, value, _ = strings.Cut(strings.TrimSuffix(inner, ">"), ",")
	return strings.TrimSpace(key), strings.TrimSpace(value), true
}

// fieldType returns the fully qualified type of a field. It converts a map entry message back to
// the map type.
func (s *scope) fieldType(kind string) string {
	if IsScalar(kind) {
		return kind
	}
	key, value, isMap := MapTypes(kind)
	if !isMap {
		kind = s.absolute(kind)
		entry := s.types[strings.TrimPrefix(kind, ".")]
		if entry == nil || !entry.IsMapEntry() || entry.field("key") == nil || entry.field("value") == nil {
			return kind
		}
		key, value = entry.field("key").Type, entry.field("value").Type
	}
	if !IsScalar(value) {
		value = s.absolute(value)
	}
	return "map<" + key + ", " + value + ">"
}

func (p *printer) order(names []string) []string {
	if p.scope == nil {
		return names
	}
	return slices.Compact(slices.Sorted(slices.Values(names)))
}

// ordered returns a sorted copy of the list for the normalized form, and the list itself otherwise.
func ordered[T any](p *printer, list []T, by func(a, b T) int) []T {
	if p.scope == nil {
		return list
	}
	list = slices.Clone(list)
	slices.SortStableFunc(list, by)
	return list
}

func (p *printer) byNumber(fields []*Field) []*Field {
	return ordered(p, fields, func(a, b *Field) int { return cmp.Compare(a.Number, b.Number) })
}

func (p *printer) orderGroups(groups []*Group) []*Group {
	return ordered(p, groups, func(a, b *Group) int { return cmp.Compare(a.Number, b.Number) })
}

func (p *printer) orderValues(values []EnumValue) []EnumValue {
	return ordered(p, values, func(a, b EnumValue) int {
		return cmp.Or(cmp.Compare(a.Number, b.Number), cmp.Compare(a.Name, b.Name))
	})
}

// orderOneofs sorts oneofs by their lowest field number.
func (p *printer) orderOneofs(oneofs []*Oneof) []*Oneof {
	if p.scope == nil {
		return oneofs
	}
	lowest := func(o *Oneof) int32 { return p.byNumber(o.Fields)[0].Number }
	oneofs = slices.DeleteFunc(slices.Clone(oneofs), func(o *Oneof) bool { return len(o.Fields) == 0 })
	return ordered(p, oneofs, func(a, b *Oneof) int { return cmp.Compare(lowest(a), lowest(b)) })
}

func compareRanges(a, b Range) int {
	start := func(r Range) int32 {
		if r.Name != "" {
			return 1<<31 - 1
		}
		return r.Start
	}
	return cmp.Or(cmp.Compare(start(a), start(b)), cmp.Compare(a.Name, b.Name))
}

func (p *printer) orderReserved(reserved []Reserved) []Reserved {
	if p.scope == nil {
		return reserved
	}
	var single []Reserved
	for _, r := range reserved {
		for _, one := range r {
			single = append(single, Reserved{one})
		}
	}
	return ordered(p, single, func(a, b Reserved) int { return compareRanges(a[0], b[0]) })
}

func (p *printer) orderExtensions(extensions []Extensions) []Extensions {
	if p.scope == nil {
		return extensions
	}
	var single []Extensions
	for _, e := range extensions {
		for _, one := range e.Ranges {
			single = append(single, Extensions{Ranges: []Range{one}, Options: e.Options})
		}
	}
	return ordered(p, single, func(a, b Extensions) int { return compareRanges(a.Ranges[0], b.Ranges[0]) })
}

// orderExtends merges the extensions of each message into one block.
func (p *printer) orderExtends(extends []Extend) (merged []Extend) {
	if p.scope == nil {
		return extends
	}
	for _, e := range extends {
		name := p.scope.absolute(e.Name)
		at := slices.IndexFunc(merged, func(m Extend) bool { return m.Name == name })
		if at < 0 {
			at = len(merged)
			merged = append(merged, Extend{Name: name})
		}
		merged[at].Fields = append(merged[at].Fields, e.Fields...)
	}
	return merged
}

// normalNumber formats a number as Java's DecimalFormat does: without an exponent, and with at most
// three digits after the decimal point.
func normalNumber(text string) string {
	n, ok := new(big.Rat).SetString(text)
	if !ok || len(text) > 64 {
		return text // inf and nan are numbers too
	}
	if n.IsInt() {
		return n.Num().String()
	}
	return strings.TrimRight(strings.TrimRight(n.FloatString(3), "0"), ".")
}

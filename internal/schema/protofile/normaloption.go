package protofile

import (
	"cmp"
	"slices"
	"strings"
)

// confluentPrefix is the prefix of the custom options that are kept when other custom options are
// omitted.
const confluentPrefix = "confluent."

// filter returns the options to print. It omits custom options if they are ignored. For the
// normalized form, it sorts the options, fully qualifies their names, and merges options that were
// set field by field.
func (p *printer) filter(options []Option) []Option {
	if p.plainOptions {
		options = slices.DeleteFunc(slices.Clone(options), func(o Option) bool { return o.Custom })
	}
	if p.ignoreExtensions {
		options = slices.DeleteFunc(slices.Clone(options), func(o Option) bool {
			return o.Custom && !strings.HasPrefix(o.Name, confluentPrefix)
		})
	}
	if p.scope == nil || len(options) == 0 {
		return options
	}
	options = slices.Clone(options)
	for i := range options {
		if full, ok := resolve(p.scope, p.scope.extends, options[i].Name); ok && options[i].Custom {
			options[i].Name = full
			options[i].Value = unnested(options[i].Value)
		}
	}
	options = ordered(p, options, func(a, b Option) int { return cmp.Compare(a.Name, b.Name) })
	var merged []Option
	for _, o := range options {
		field := p.scope.extends[strings.TrimPrefix(o.Name, ".")]
		last := len(merged) - 1
		if field == nil || field.Label == "repeated" || last < 0 || merged[last].Name != o.Name {
			merged = append(merged, o)
			continue
		}
		merged[last].Value = p.scope.merge(field, merged[last].Value, unnested(o.Value))
	}
	return merged
}

// unnested turns a.b = 1 into a = {b: 1}.
func unnested(v Value) Value {
	if v.Kind != Nested {
		return v
	}
	return Value{Kind: Map, Entries: []Entry{{Name: v.Nested.Name, Value: unnested(v.Nested.Value)}}}
}

// merge merges two values of one option. Messages are merged field by field, and for a scalar the
// last value wins.
func (s *scope) merge(field *Field, a, b Value) Value {
	if a.Kind != Map || b.Kind != Map {
		return b
	}
	var message *Message
	if field != nil {
		if full, ok := resolve(s, s.types, field.Type); ok {
			message = s.types[full]
		}
	}
	merged := Value{Kind: Map, Entries: slices.Clone(a.Entries)}
	for _, e := range b.Entries {
		at := slices.IndexFunc(merged.Entries, func(have Entry) bool { return have.Name == e.Name })
		if at < 0 {
			merged.Entries = append(merged.Entries, e)
			continue
		}
		var inner *Field
		if message != nil {
			inner = message.field(e.Name)
		}
		merged.Entries[at].Value = s.mergeField(inner, merged.Entries[at].Value, e.Value)
	}
	return merged
}

func (s *scope) mergeField(field *Field, a, b Value) Value {
	if field != nil && field.Label != "repeated" && !strings.HasPrefix(field.Type, "map<") {
		return s.merge(field, a, b)
	}
	list := Value{Kind: List}
	for _, v := range [...]Value{a, b} {
		if v.Kind == List {
			list.Items = append(list.Items, v.Items...)
		} else {
			list.Items = append(list.Items, v)
		}
	}
	return list
}

func (p *printer) orderEntries(entries []Entry) []Entry {
	if p.scope == nil {
		return entries
	}
	entries = slices.DeleteFunc(slices.Clone(entries), func(e Entry) bool {
		return e.Value.Kind == List && len(e.Value.Items) == 0
	})
	for i := range entries {
		if name, ok := strings.CutPrefix(entries[i].Name, "["); ok {
			if full, ok := resolve(p.scope, p.scope.extends, strings.TrimSuffix(name, "]")); ok {
				entries[i].Name = "[" + full + "]"
			}
		}
	}
	return ordered(p, entries, func(a, b Entry) int { return cmp.Compare(a.Name, b.Name) })
}

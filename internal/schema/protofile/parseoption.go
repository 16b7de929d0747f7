package protofile

import (
	"slices"
	"strconv"
	"strings"

	"github.com/bufbuild/protocompile/ast"
)

func (r *reader) compact(d *ast.CompactOptionsNode) []Option {
	if d == nil {
		return nil
	}
	options := make([]Option, len(d.Options))
	for i, o := range d.Options {
		options[i] = r.option(o)
	}
	return options
}

// option converts an option. For a dotted name, the first component is the option name, and the
// other components are nested in the value.
func (r *reader) option(d *ast.OptionNode) Option {
	value := r.value(d.Val)
	parts := d.Name.Parts
	for i := len(parts) - 1; i > 0; i-- {
		value = Value{Kind: Nested, Nested: &Option{Name: string(parts[i].Name.AsIdentifier()), Custom: parts[i].IsExtension(), Value: value}}
	}
	return Option{Name: string(parts[0].Name.AsIdentifier()), Custom: parts[0].IsExtension(), Value: value}
}

func (r *reader) value(n ast.ValueNode) Value {
	switch v := n.(type) {
	case *ast.StringLiteralNode:
		return Value{Kind: String, Text: unquote(r.raw(v))}
	case *ast.CompoundStringLiteralNode:
		var text strings.Builder
		for _, part := range v.Children() {
			text.WriteString(unquote(r.raw(part)))
		}
		return Value{Kind: String, Text: text.String()}
	case ast.IdentValueNode:
		return Value{Kind: Word, Text: string(v.AsIdentifier())}
	case *ast.ArrayLiteralNode:
		list := Value{Kind: List}
		for _, element := range v.Elements {
			list.Items = append(list.Items, r.value(element))
		}
		return list
	case *ast.MessageLiteralNode:
		return r.literal(v)
	}
	return Value{Kind: Number, Text: strings.Join(strings.Fields(r.raw(n)), "")}
}

// literal converts a message literal in an option. A field that occurs several times becomes a
// list.
func (r *reader) literal(n *ast.MessageLiteralNode) Value {
	m := Value{Kind: Map}
	for _, element := range n.Elements {
		name := string(element.Name.Name.AsIdentifier())
		if element.Name.IsExtension() {
			name = "[" + name + "]"
		}
		value := r.value(element.Val)
		at := slices.IndexFunc(m.Entries, func(e Entry) bool { return e.Name == name })
		if at < 0 {
			m.Entries = append(m.Entries, Entry{Name: name, Value: value})
			continue
		}
		have := &m.Entries[at].Value
		if have.Kind != List {
			*have = Value{Kind: List, Items: []Value{*have}}
		}
		if value.Kind == List {
			have.Items = append(have.Items, value.Items...)
		} else {
			have.Items = append(have.Items, value)
		}
	}
	return m
}

// unquote decodes a string literal as Confluent Schema Registry does. Java strings consist of
// characters, so a byte escape becomes the character with that code point.
func unquote(raw string) string {
	var text strings.Builder
	raw = raw[1 : len(raw)-1]
	for i := 0; i < len(raw); i++ {
		if raw[i] != '\\' || i+1 == len(raw) {
			text.WriteByte(raw[i])
			continue
		}
		i++
		if plain := strings.IndexByte("abfnrtv", raw[i]); plain >= 0 {
			text.WriteByte("\a\b\f\n\r\t\v"[plain])
			continue
		}
		base, from, digits := 8, i, 3
		if raw[i] == 'x' || raw[i] == 'X' {
			base, from, digits = 16, i+1, 2
		}
		to := from
		for to < len(raw) && to < from+digits && strings.IndexByte("0123456789abcdefABCDEF"[:map[int]int{8: 8, 16: 22}[base]], raw[to]) >= 0 {
			to++
		}
		n, err := strconv.ParseUint(raw[from:to], base, 16)
		if err != nil {
			text.WriteByte(raw[i]) // a quote, a backslash or an unknown escape
			continue
		}
		text.WriteRune(rune(n))
		i = to - 1
	}
	return text.String()
}

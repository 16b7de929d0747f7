package schema

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/moldau/moldau/internal/schema/tree"
)

// normalAvro prints a schema with its properties and aliases in a fixed order. It omits attributes
// that have no effect, such as an empty doc or a scale of 0. The result is parsed and printed
// again, so names need not be shortened here.
func normalAvro(t *AvroType, known []string) string {
	p := avroPrinter{known: make(map[string]bool, len(known))}
	for _, name := range known {
		p.known[name] = true
	}
	p.normal(t)
	return string(p.b)
}

func (p *avroPrinter) normal(t *AvroType) {
	switch {
	case t.Kind == "union":
		p.b = append(p.b, '[')
		for i, b := range t.Branches {
			if i > 0 {
				p.b = append(p.b, ',')
			}
			p.normal(b)
		}
		p.b = append(p.b, ']')
		return
	case t.named() && p.known[t.FullName()]:
		p.quote(t.FullName())
		return
	case !t.named() && t.Items == nil && len(t.Props) == 0:
		p.quote(t.Kind)
		return
	}
	p.raw(`{"type":"` + t.Kind + `"`)
	switch t.Kind {
	case "array":
		p.raw(`,"items":`)
		p.normal(t.Items)
	case "map":
		p.raw(`,"values":`)
		p.normal(t.Items)
	}
	if t.named() {
		p.normalNamed(t)
	}
	p.props(normalProps(t))
	p.b = append(p.b, '}')
}

func (p *avroPrinter) normalNamed(t *AvroType) {
	p.known[t.FullName()] = true
	p.raw(`,"name":`)
	p.quote(t.FullName())
	switch t.Kind {
	case "enum":
		p.raw(`,"symbols":`)
		p.strings(t.Symbols)
		if t.Default != nil {
			p.raw(`,"default":`)
			p.quote(*t.Default)
		}
	case "fixed":
		p.raw(`,"size":` + strconv.Itoa(t.Size))
	case "record":
		p.raw(`,"fields":[`)
		for i, f := range t.Fields {
			if i > 0 {
				p.b = append(p.b, ',')
			}
			p.normalField(f)
		}
		p.b = append(p.b, ']')
	}
	if t.Doc != nil && *t.Doc != "" {
		p.raw(`,"doc":`)
		p.quote(*t.Doc)
	}
	if len(t.Aliases) > 0 {
		p.raw(`,"aliases":`)
		p.strings(slices.Sorted(slices.Values(t.Aliases)))
	}
}

func (p *avroPrinter) normalField(f *AvroField) {
	p.raw(`{"name":`)
	p.quote(f.Name)
	p.raw(`,"type":`)
	p.normal(f.Type)
	if f.Order != "" {
		p.raw(`,"order":`)
		p.quote(f.Order)
	}
	if f.Doc != nil {
		p.raw(`,"doc":`)
		p.quote(*f.Doc)
	}
	if len(f.Aliases) > 0 {
		p.raw(`,"aliases":`)
		p.strings(slices.Sorted(slices.Values(f.Aliases)))
	}
	if f.Default != nil {
		p.raw(`,"default":`)
		p.normalDefault(f.Type, f.Default)
	}
	p.props(sortedProps(f.Props))
	p.b = append(p.b, '}')
}

// normalDefault prints a default as a value of its type; for example, the default 1 of a double
// becomes 1.0. The default of a union has the type of its first branch.
func (p *avroPrinter) normalDefault(t *AvroType, v *tree.Value) {
	for t != nil && t.Kind == "union" && len(t.Branches) > 0 {
		t = t.Branches[0]
	}
	switch v.Kind {
	case tree.Number:
		if t == nil || t.Kind != "double" && t.Kind != "float" {
			p.raw(tree.Double(v.Text))
			return
		}
		bits := map[string]int{"float": 32, "double": 64}[t.Kind]
		f, _ := strconv.ParseFloat(v.Text, bits)
		p.raw(tree.FormatDouble(f, bits))
	case tree.Array:
		p.b = append(p.b, '[')
		for i := range v.Members {
			if i > 0 {
				p.b = append(p.b, ',')
			}
			p.normalDefault(itemsOf(t, ""), &v.Members[i].Value)
		}
		p.b = append(p.b, ']')
	case tree.Object:
		p.b = append(p.b, '{')
		for i, m := range sortedProps(v.Members) {
			if i > 0 {
				p.b = append(p.b, ',')
			}
			p.quote(m.Name)
			p.b = append(p.b, ':')
			p.normalDefault(itemsOf(t, m.Name), &m.Value)
		}
		p.b = append(p.b, '}')
	default:
		p.b = v.Append(p.b, tree.Double)
	}
}

// itemsOf returns the type of an element or field of a default, or nil if the default does not
// match its type.
func itemsOf(t *AvroType, field string) *AvroType {
	switch {
	case t == nil:
		return nil
	case t.Items != nil:
		return t.Items
	}
	for _, f := range t.Fields {
		if f.Name == field {
			return f.Type
		}
	}
	return nil
}

func sortedProps(props []tree.Member) []tree.Member {
	byName := make(map[string]tree.Member, len(props))
	for _, m := range props {
		byName[m.Name] = m
	}
	sorted := make([]tree.Member, 0, len(props))
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		sorted = append(sorted, tree.Member{Name: name, Value: *sortedValue(byName[name].Value)})
	}
	return sorted
}

func sortedValue(v tree.Value) *tree.Value {
	if v.Kind == tree.Object {
		v.Members = sortedProps(v.Members)
	} else if v.Kind == tree.Array {
		v.Members = slices.Clone(v.Members)
		for i := range v.Members {
			v.Members[i].Value = *sortedValue(v.Members[i].Value)
		}
	}
	return &v
}

// normalProps puts a valid logical type first, followed by the precision and scale of a decimal.
func normalProps(t *AvroType) []tree.Member {
	props := sortedProps(t.Props)
	if !logical(t) {
		return props
	}
	rank := func(m tree.Member) int {
		decimal := strings.Contains(logicalName(t), "decimal")
		switch {
		case m.Name == "logicalType":
			return 0
		case decimal && m.Name == "precision":
			return 1
		case decimal && m.Name == "scale" && m.Value.Text != "0":
			return 2
		}
		return 3
	}
	slices.SortStableFunc(props, func(a, b tree.Member) int { return rank(a) - rank(b) })
	return props
}

package outline

import (
	"slices"
	"strings"

	"github.com/moldau/moldau/internal/codec/logical"
	"github.com/moldau/moldau/internal/schema/tree"
	"github.com/moldau/moldau/serde/schema"
)

func logicalType(t *schema.AvroType) logical.Type {
	name, precision, scale := t.Logical()
	return logical.Type{Name: name, Precision: precision, Scale: scale, Size: t.Size}
}

// avroStructures returns the records that a type is, or holds as items or branches.
func avroStructures(t *schema.AvroType) (found []structure) {
	if t.Items != nil {
		return avroStructures(t.Items)
	}
	for _, branch := range t.Branches {
		found = append(found, avroStructures(branch)...)
	}
	if t.Kind != "record" {
		return found
	}
	return []structure{{t, func() (fields []Field) {
		for _, f := range t.Fields {
			row := Field{Name: f.Name, Type: avroTypeName(f.Type), Required: f.Default == nil, nested: avroStructures(f.Type)}
			row.open = strings.Contains(row.Type, "map<")
			if f.Default != nil {
				row.Default = f.Default.String()
			}
			if f.Doc != nil {
				row.Doc = *f.Doc
			}
			fields = append(fields, row)
		}
		return fields
	}}}
}

func avroTypeName(t *schema.AvroType) string {
	switch {
	case logicalType(t).Name != "":
		return logicalType(t).String()
	case t.Kind == "enum":
		return enumType(t.Symbols)
	case t.Items != nil:
		return t.Kind + "<" + avroTypeName(t.Items) + ">"
	case t.Kind == "union":
		var names []string
		for _, branch := range t.Branches {
			names = append(names, avroTypeName(branch))
		}
		return strings.Join(names, " | ")
	case t.Name != "":
		return t.Name
	}
	return t.Kind
}

func (g *sampler) avro(t *schema.AvroType) (tree.Value, bool) {
	if !g.spend(t.Size) {
		return tree.Value{}, false
	}
	l := logicalType(t)
	if l.Name != "" {
		return g.avroLogical(l)
	}
	switch t.Kind {
	case "null":
		return null(), true
	case "boolean":
		return boolean(), true
	case "int", "long":
		return number("0"), true
	case "float", "double":
		return number("0.0"), true
	case "fixed":
		return text(strings.Repeat("0", t.Size)), true
	case "enum":
		if len(t.Symbols) == 0 {
			return tree.Value{}, false
		}
		return text(t.Symbols[0]), g.spend(len(t.Symbols[0]))
	case "array":
		return g.avroItems(t, tree.Array, ""), true
	case "map":
		return g.avroItems(t, tree.Object, "key"), true
	case "union":
		return g.avroUnion(t)
	case "record":
		return g.avroRecord(t)
	}
	return text(sampleText), true
}

func (g *sampler) avroLogical(l logical.Type) (tree.Value, bool) {
	switch {
	case l.IsDecimal():
		return number(strings.TrimSuffix("0."+strings.Repeat("0", min(l.Scale, 9)), ".")), true
	case l.Name == "uuid":
		return text(sampleUUID), true
	case l.Name == "duration":
		return text("P1D"), true
	}
	n := g.now.UnixNano() / int64(l.Unit())
	if l.IsTimeOfDay() {
		n %= int64(logical.Type{Name: "date"}.Unit() / l.Unit())
	}
	formatted, ok := l.FormatLong(n)
	return text(formatted), ok
}

func (g *sampler) avroItems(t *schema.AvroType, kind tree.Kind, name string) tree.Value {
	if g.rich() {
		item, ok := g.avro(t.Items)
		if ok {
			return single(kind, name, item)
		}
	}
	return tree.Value{Kind: kind}
}

// avroUnion prefers a branch other than null, because that shows the type. It names the branch unless the
// union is only an optional type.
func (g *sampler) avroUnion(t *schema.AvroType) (tree.Value, bool) {
	others := slices.DeleteFunc(slices.Clone(t.Branches), func(b *schema.AvroType) bool { return b.Kind == "null" })
	nullable := len(others) < len(t.Branches)
	if nullable && !g.rich() {
		return null(), true
	}
	for _, branch := range others {
		v, ok := g.avro(branch)
		if !ok {
			continue
		}
		if len(others) > 1 || v.Get(branch.FullName()) != nil {
			return single(tree.Object, branch.FullName(), v), g.spend(len(branch.FullName()))
		}
		return v, true
	}
	return null(), nullable
}

func (g *sampler) avroRecord(t *schema.AvroType) (tree.Value, bool) {
	if g.open[t] {
		return tree.Value{}, false
	}
	g.open[t] = true
	defer delete(g.open, t)
	record := tree.Value{Kind: tree.Object}
	for _, f := range t.Fields {
		v, ok := g.avro(f.Type)
		if ok && f.Default != nil && f.Type.Kind != "union" && logicalType(f.Type).Name == "" && v.Kind < tree.Array {
			v, ok = g.literal(f.Default)
		}
		if !ok || !g.spend(len(f.Name)) {
			return tree.Value{}, false
		}
		record.Members = append(record.Members, tree.Member{Name: f.Name, Value: v})
	}
	return record, true
}

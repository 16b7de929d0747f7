package ksqltest

import (
	"cmp"
	"encoding/base64"
	"slices"
	"strconv"
	"strings"

	"github.com/moldau/moldau/internal/schema/tree"
	"github.com/moldau/moldau/serde"
	"github.com/moldau/moldau/serde/schema"
	"github.com/moldau/moldau/sql/internal/format"
)

// avroCodec returns the root type of a schema, and a codec for Avro's JSON encoding that leaves
// logical types as they are stored.
func avroCodec(s format.Schema) (*schema.AvroType, *serde.Codec) {
	root := must(s.Parse()).(*schema.AvroSchema).Root
	s.Text = strings.ReplaceAll(s.Text, `"logicalType"`, `"ignoredType"`)
	return root, must(serde.NewCodec(must(s.Parse())))
}

func encodeAvro(v *tree.Value, s format.Schema) []byte {
	root, codec := avroCodec(s)
	converted := toAvro(v, root)
	return must(codec.FromJSON([]byte(converted.String())))
}

func decodeAvro(payload []byte, s format.Schema) any {
	root, codec := avroCodec(s)
	return fromAvro(parseJSON(must(codec.ToJSON(payload))), root)
}

func notNullBranches(union *schema.AvroType) []*schema.AvroType {
	return slices.DeleteFunc(slices.Clone(union.Branches), func(b *schema.AvroType) bool { return b.Kind == "null" })
}

func isEntryList(t *schema.AvroType) bool {
	return t.Kind == "array" && (t.Items.Name == "MapEntry" ||
		slices.ContainsFunc(t.Items.Props, func(p tree.Member) bool { return p.Value.Text == "MapEntry" }))
}

// toAvro converts an input to Avro's JSON encoding. A union of several types is written in the
// cases as an object with a field for each branch.
func toAvro(v *tree.Value, t *schema.AvroType) tree.Value {
	if v.Kind == tree.Null {
		return *v
	}
	switch t.Kind {
	case "union":
		branches := notNullBranches(t)
		for _, b := range branches {
			part := v
			if len(branches) > 1 {
				part = member(v, cmp.Or(b.Name, b.Kind))
			}
			if part.Kind != tree.Null {
				return object(tree.Member{Name: b.FullName(), Value: toAvro(part, b)})
			}
		}
		return *null()
	case "record":
		out := object()
		for _, f := range t.Fields {
			if field := member(v, f.Name); field.Kind != tree.Null || f.Default == nil {
				out.Set(f.Name, toAvro(field, f.Type))
			}
		}
		return out
	case "array", "map":
		if t.Kind == "array" && v.Kind == tree.Object {
			v = entries(v)
		}
		return convertMembers(v, func(elem *tree.Value) tree.Value { return toAvro(elem, t.Items) })
	case "string", "enum":
		return tree.Value{Kind: tree.String, Text: scalarText(v)}
	case "boolean":
		return tree.Value{Kind: tree.Bool, Text: strconv.FormatBool(v.Text == "true")}
	case "bytes", "fixed":
		name, _, scale := t.Logical()
		var text []rune
		for _, b := range inputBytes(v, name == "decimal", scale) {
			text = append(text, rune(b))
		}
		return tree.Value{Kind: tree.String, Text: string(text)}
	}
	return tree.Value{Kind: tree.Number, Text: v.Text}
}

// inputBytes returns the bytes of a decimal, or decodes Base64.
func inputBytes(v *tree.Value, isDecimal bool, scale int) []byte {
	if !isDecimal {
		return must(base64.RawStdEncoding.DecodeString(strings.TrimRight(v.Text, "=")))
	}
	d, ok := parseDecimal(v.Text)
	if ok {
		d, ok = d.withScale(scale)
	}
	if !ok {
		failf("the input %s is not a decimal with scale %d", v, scale)
	}
	return d.bytes()
}

func fromAvro(v *tree.Value, t *schema.AvroType) any {
	if v.Kind == tree.Null {
		return nil
	}
	switch t.Kind {
	case "union":
		fields, branches := map[string]any{}, notNullBranches(t)
		for _, b := range branches {
			value := fromAvro(member(v, b.FullName()), b)
			if fields[cmp.Or(b.Name, b.Kind)] = value; len(branches) == 1 {
				return value
			}
		}
		return fields
	case "record":
		fields := map[string]any{}
		for _, f := range t.Fields {
			fields[f.Name] = fromAvro(member(v, f.Name), f.Type)
		}
		return fields
	case "map":
		return mapOf(v, func(_ string, elem *tree.Value) any { return fromAvro(elem, t.Items) })
	case "array":
		list := listOf(v, func(elem *tree.Value) any { return fromAvro(elem, t.Items) })
		if isEntryList(t) {
			return fromEntries(list)
		}
		return list
	case "float", "double":
		return must(strconv.ParseFloat(v.Text, 64))
	case "bytes", "fixed":
		b := []byte{}
		for _, r := range v.Text {
			b = append(b, byte(r))
		}
		if name, _, scale := t.Logical(); name == "decimal" {
			return decimalFromBytes(b, scale)
		}
		return b
	}
	return fromJSON(v, false)
}

package outline

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/moldau/moldau/internal/schema/tree"
	"github.com/moldau/moldau/serde/schema"
)

// partsMax limits the subschemas that describe one field.
const partsMax = 32

// keyword returns a keyword of a subschema as its author wrote it, or nil.
func keyword(s *schema.JSONSchema, part *jsonschema.Schema, name string) *tree.Value {
	source := s.Keywords(part)
	if source == nil {
		return nil
	}
	return source.Get(name)
}

// keywordText returns the text of a keyword, or "".
func keywordText(s *schema.JSONSchema, part *jsonschema.Schema, name string) string {
	return cmp.Or(keyword(s, part, name), &tree.Value{}).Text
}

// propertyNames returns the names of a subschema's properties in the order of the source.
func propertyNames(s *schema.JSONSchema, part *jsonschema.Schema) (names []string) {
	source := keyword(s, part, "properties")
	if source == nil {
		return slices.Sorted(maps.Keys(part.Properties))
	}
	for _, m := range source.Members {
		if part.Properties[m.Name] != nil {
			names = append(names, m.Name)
		}
	}
	return names
}

// conjuncts returns the subschemas that apply to every value of a subschema.
func conjuncts(part *jsonschema.Schema) []*jsonschema.Schema {
	all := append([]*jsonschema.Schema{part.Ref, part.RecursiveRef}, part.AllOf...)
	if part.DynamicRef != nil {
		all = append(all, part.DynamicRef.Ref)
	}
	return slices.DeleteFunc(all, func(s *jsonschema.Schema) bool { return s == nil })
}

// variants returns the conjuncts and the alternatives of a subschema.
func variants(part *jsonschema.Schema) []*jsonschema.Schema {
	return slices.Concat(conjuncts(part), part.OneOf, part.AnyOf)
}

// items returns the subschemas for the first items of an array, and the subschema for the others, if any.
func items(part *jsonschema.Schema) (first []*jsonschema.Schema, others *jsonschema.Schema) {
	switch v := part.Items.(type) {
	case []*jsonschema.Schema:
		return v, nil
	case *jsonschema.Schema:
		return nil, v
	}
	return part.PrefixItems, part.Items2020
}

// reachable returns a subschema, and the subschemas to which next leads from it.
func reachable(root *jsonschema.Schema, next func(*jsonschema.Schema) []*jsonschema.Schema) []*jsonschema.Schema {
	parts := []*jsonschema.Schema{root}
	for i := 0; i < len(parts); i++ {
		for _, part := range next(parts[i]) {
			if part != nil && len(parts) < partsMax && !slices.Contains(parts, part) {
				parts = append(parts, part)
			}
		}
	}
	return parts
}

// jsonStructures returns the objects that a subschema describes, also as alternatives or as items.
func jsonStructures(s *schema.JSONSchema, root *jsonschema.Schema) (found []structure) {
	parts := reachable(root, func(part *jsonschema.Schema) []*jsonschema.Schema {
		_, item := items(part)
		return append(variants(part), item)
	})
	for _, part := range parts {
		if len(part.Properties) == 0 {
			continue
		}
		found = append(found, structure{part, func() (fields []Field) {
			applying := reachable(root, conjuncts)
			if !slices.Contains(applying, part) {
				applying = reachable(part, conjuncts)
			}
			for _, name := range propertyNames(s, part) {
				row := jsonRow(s, name, part.Properties[name])
				row.open = len(row.nested) == 0
				row.Required = slices.ContainsFunc(applying, func(p *jsonschema.Schema) bool { return slices.Contains(p.Required, name) })
				fields = append(fields, row)
			}
			return fields
		}})
	}
	return found
}

func jsonRow(s *schema.JSONSchema, name string, property *jsonschema.Schema) Field {
	row := Field{Name: name, Type: jsonTypeName(s, property, true), nested: jsonStructures(s, property)}
	for _, part := range reachable(property, conjuncts) {
		row.Doc = cmp.Or(row.Doc, keywordText(s, part, "description"))
		fallback := keyword(s, part, "default")
		if fallback != nil && row.Default == "" {
			row.Default = fallback.String()
		}
	}
	return row
}

func jsonTypeName(s *schema.JSONSchema, root *jsonschema.Schema, withItems bool) string {
	var names []string
	for _, part := range reachable(root, variants) {
		for _, name := range ownTypeNames(s, part, withItems) {
			if !slices.Contains(names, name) {
				names = append(names, name)
			}
		}
	}
	return cmp.Or(strings.Join(names, " | "), "any")
}

func ownTypeNames(s *schema.JSONSchema, part *jsonschema.Schema, withItems bool) (names []string) {
	constant, enum := keyword(s, part, "const"), keyword(s, part, "enum")
	switch {
	case constant != nil:
		return []string{constant.String()}
	case enum != nil:
		for _, m := range enum.Members {
			names = append(names, m.Value.String())
		}
		return []string{enumType(names)}
	}
	format := keywordText(s, part, "format")
	_, item := items(part)
	for _, name := range typesOf(part) {
		if name == "array" && item != nil && withItems {
			name += "<" + jsonTypeName(s, item, false) + ">"
		} else if name == "string" && format != "" {
			name += " (" + format + ")"
		}
		names = append(names, name)
	}
	return names
}

// typesOf returns the types that a subschema declares, or else the type that its keywords imply.
func typesOf(part *jsonschema.Schema) []string {
	first, item := items(part)
	switch {
	case part.Types != nil:
		return part.Types.ToStrings()
	case len(part.Properties) > 0 || len(part.Required) > 0:
		return []string{"object"}
	case len(first) > 0 || item != nil:
		return []string{"array"}
	}
	return nil
}

package ksqltest

import (
	"encoding/base64"
	"fmt"
	"strconv"
	"strings"

	"github.com/moldau/moldau/internal/schema/tree"
)

func fromJSON(v *tree.Value, inexact bool) any {
	switch v.Kind {
	case tree.Bool:
		return v.Text == "true"
	case tree.String:
		return v.Text
	case tree.Number:
		if n, err := strconv.ParseInt(v.Text, 10, 64); err == nil {
			return n
		}
		if inexact {
			return must(strconv.ParseFloat(v.Text, 64))
		}
		d, _ := parseDecimal(v.Text)
		return d
	case tree.Array:
		return listOf(v, func(elem *tree.Value) any { return fromJSON(elem, inexact) })
	case tree.Object:
		return mapOf(v, func(_ string, field *tree.Value) any { return fromJSON(field, inexact) })
	}
	return nil
}

func listOf(v *tree.Value, convert func(*tree.Value) any) []any {
	list := make([]any, len(v.Members))
	for i := range list {
		list[i] = convert(&v.Members[i].Value)
	}
	return list
}

func mapOf(v *tree.Value, convert func(string, *tree.Value) any) map[string]any {
	fields := map[string]any{}
	for i, m := range v.Members {
		fields[m.Name] = convert(m.Name, &v.Members[i].Value)
	}
	return fields
}

// fromEntries converts a list of keys and values to a map.
func fromEntries(list []any) map[string]any {
	fields := map[string]any{}
	for _, entry := range list {
		pair, _ := entry.(map[string]any)
		fields[fmt.Sprint(pair["key"])] = pair["value"]
	}
	return fields
}

// convertMembers returns an array or object with converted members.
func convertMembers(v *tree.Value, convert func(*tree.Value) tree.Value) tree.Value {
	out := tree.Value{Kind: v.Kind}
	for i, m := range v.Members {
		out.Members = append(out.Members, tree.Member{Name: m.Name, Value: convert(&v.Members[i].Value)})
	}
	return out
}

// keywords describes a JSON Schema without its alternative of null. name is empty for other unions.
type keywords struct {
	*tree.Value
	name, connectType string
}

func keywordsOf(s *tree.Value) keywords {
	if s == nil {
		return keywords{Value: &tree.Value{}}
	}
	if branches := member(s, "oneOf").Members; len(branches) == 2 {
		for i := range branches {
			if member(&branches[i].Value, "type").Text == "null" {
				return keywordsOf(&branches[1-i].Value)
			}
		}
	}
	return keywords{s, member(s, "type").Text, member(s, "connect.type").Text}
}

// toJSONSchema converts an input to the form that a JSON Schema describes. The cases write a number
// or a boolean as a string where that is convenient, and the reverse.
func toJSONSchema(v, schema *tree.Value) tree.Value {
	switch s := keywordsOf(schema); {
	case v.Kind == tree.Null:
	case s.name == "array":
		if s.connectType == "map" {
			v = entries(v)
		}
		return convertMembers(v, func(elem *tree.Value) tree.Value { return toJSONSchema(elem, s.Get("items")) })
	case s.name == "object" && s.Get("properties") != nil && v.Kind == tree.Object:
		out := object()
		for _, p := range s.Get("properties").Members {
			out.Set(p.Name, toJSONSchema(member(v, p.Name), &p.Value))
		}
		return out
	case s.name == "" && v.Kind == tree.Object: // a union is written as an object with a field for each branch
		for _, m := range v.Members {
			if strings.Contains(strings.ToLower(m.Name), "oneof.field.") && m.Value.Kind != tree.Null {
				return m.Value
			}
		}
	case s.name == "string":
		return tree.Value{Kind: tree.String, Text: scalarText(v)}
	case s.name == "boolean":
		return tree.Value{Kind: tree.Bool, Text: strconv.FormatBool(v.Text == "true")}
	case s.name == "integer", s.name == "number":
		if _, ok := parseDecimal(v.Text); !ok {
			failf("the input %s is not a number", v)
		}
		return tree.Value{Kind: tree.Number, Text: v.Text}
	}
	return *v
}

func scalarText(v *tree.Value) string {
	if v.Kind == tree.Array || v.Kind == tree.Object {
		return v.String()
	}
	return v.Text
}

func fromJSONSchema(v, schema *tree.Value) any {
	switch s := keywordsOf(schema); {
	case v.Kind == tree.Null:
		return nil
	case s.name == "array" && v.Kind == tree.Array:
		list := listOf(v, func(elem *tree.Value) any { return fromJSONSchema(elem, s.Get("items")) })
		if s.connectType == "map" {
			return fromEntries(list)
		}
		return list
	case s.name == "object" && v.Kind == tree.Object:
		properties := member(s.Value, "properties")
		fields := mapOf(v, func(name string, field *tree.Value) any { return fromJSONSchema(field, properties.Get(name)) })
		for _, p := range properties.Members {
			if _, ok := fields[p.Name]; !ok {
				fields[p.Name] = nil
			}
		}
		return fields
	case s.name == "string" && v.Kind == tree.String && s.connectType == "bytes":
		return must(base64.StdEncoding.DecodeString(v.Text))
	case s.name == "number" && v.Kind == tree.Number && s.connectType == "bytes":
		d, _ := parseDecimal(v.Text)
		return d
	case s.name == "number" && v.Kind == tree.Number:
		return must(strconv.ParseFloat(v.Text, 64))
	case s.name == "array", s.name == "object":
		failf("%s does not have the type %s of its schema", v, s.name)
	}
	return fromJSON(v, false)
}

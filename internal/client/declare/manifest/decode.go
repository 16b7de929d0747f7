package manifest

import (
	"cmp"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"go.yaml.in/yaml/v4"

	"github.com/moldau/moldau/internal/base/units"
	"github.com/moldau/moldau/internal/client/declare/resource"
)

// mergeDepthMax limits the nesting of merge keys, which can form a cycle.
const mergeDepthMax = 16

// entry is a key of a mapping with its value.
type entry struct{ key, value *yaml.Node }

func isNull(n *yaml.Node) bool { return n.Kind == yaml.ScalarNode && n.Tag == "!!null" }

// resolve follows an alias and charges the node to the budget. It returns null once the budget is spent.
func (p *parser) resolve(n *yaml.Node) *yaml.Node {
	line := n.Line
	if n.Kind == yaml.AliasNode {
		n = n.Alias
	}
	const bytesPerUnit = 32
	cost := 1 + len(n.Content) + len(n.Value)/bytesPerUnit
	if cost > p.budget {
		p.failf(line, "the aliases of this file expand to too many values")
		p.budget = -1
		return &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!null"}
	}
	p.budget -= cost
	return n
}

// entries returns the entries of a mapping, including those of merge keys. what names the mapping in messages.
func (p *parser) entries(n *yaml.Node, what string, depth int) (entries []entry) {
	if n.Kind != yaml.MappingNode {
		p.failf(n.Line, "%s must be a mapping of keys to values", what)
		return nil
	}
	lines := map[string]int{}
	var merged []*yaml.Node
	for pair := range slices.Chunk(n.Content, 2) {
		switch key := p.resolve(pair[0]); {
		case key.Kind != yaml.ScalarNode:
			p.failf(key.Line, "a key in %s must be text; does the file contain an unexpanded template?", what)
		case key.Tag == "!!merge" && depth == mergeDepthMax:
			p.failf(key.Line, "merge keys are nested too deeply")
			p.budget = -1
		case key.Tag == "!!merge" && pair[1].Kind == yaml.SequenceNode:
			merged = append(merged, pair[1].Content...)
		case key.Tag == "!!merge":
			merged = append(merged, pair[1])
		case lines[key.Value] > 0 && key.Value == "apiVersion":
			p.failf(key.Line, "duplicate key %q: separate resources with a line that contains ---", key.Value)
			return nil
		case lines[key.Value] > 0:
			p.failf(key.Line, "duplicate key %q: it is also on line %d", key.Value, lines[key.Value])
		default:
			lines[key.Value] = key.Line
			entries = append(entries, entry{key, pair[1]})
		}
	}
	for _, m := range merged {
		for _, e := range p.entries(p.resolve(m), "the value of <<", depth+1) {
			if lines[e.key.Value] == 0 {
				lines[e.key.Value] = e.key.Line
				entries = append(entries, e)
			}
		}
	}
	return entries
}

// decode stores a node in v, whose fields it finds by their JSON tags, and records the lines of the fields.
func (p *parser) decode(n *yaml.Node, v reflect.Value, path string) {
	n = p.resolve(n)
	switch to := v.Addr().Interface().(type) {
	case **yaml.Node:
		*to = n
		return
	case *resource.Value:
		*to = p.value(n, path)
		return
	case *resource.SecretSource:
		defer func() { to.File = p.path(to.File) }()
	}
	switch {
	case isNull(n):
	case v.Kind() == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		p.decode(n, v.Elem(), path)
	case v.Kind() == reflect.Struct:
		p.decodeStruct(n, v, path)
	case v.Kind() == reflect.Map:
		v.Set(reflect.MakeMap(v.Type()))
		for _, e := range p.entries(n, path, 0) {
			element, at := reflect.New(v.Type().Elem()).Elem(), path+"."+e.key.Value
			p.lines[at] = e.key.Line
			p.decode(e.value, element, at)
			v.SetMapIndex(reflect.ValueOf(e.key.Value), element)
		}
	case v.Kind() == reflect.Slice && n.Kind != yaml.SequenceNode:
		p.failf(n.Line, "%s must be a list", path)
	case v.Kind() == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), len(n.Content), len(n.Content)))
		for i, element := range n.Content {
			at := fmt.Sprintf("%s[%d]", path, i)
			p.lines[at] = element.Line
			p.decode(element, v.Index(i), at)
		}
	default:
		if text, ok := p.scalar(n, path); ok {
			if rate, err := units.ParseRate(text); err == nil && strings.HasSuffix(path, "ByteRate") && hasUnit(text) {
				text = strconv.FormatInt(rate, 10)
			}
			if expected := setScalar(v, text); expected != "" {
				p.failf(n.Line, "invalid value %q for %s: must be %s", text, path, expected)
			}
		}
	}
}

func (p *parser) decodeStruct(n *yaml.Node, v reflect.Value, path string) {
	names := make([]string, v.NumField())
	for i := range names {
		names[i], _, _ = strings.Cut(v.Type().Field(i).Tag.Get("json"), ",")
	}
	if v.Type() == reflect.TypeFor[resource.Secret]() && n.Kind == yaml.ScalarNode {
		p.failf(n.Line, "%s cannot be written in the file: use valueFrom with env or file", path)
		return
	}
	for _, e := range p.entries(n, cmp.Or(path, "a resource"), 0) {
		at := strings.TrimPrefix(path+"."+e.key.Value, ".")
		if i := slices.Index(names, e.key.Value); i < 0 {
			p.failf(e.key.Line, "unknown field %s%s", at, suggest(e.key.Value, names))
		} else {
			p.lines[at] = e.key.Line
			p.decode(e.value, v.Field(i), at)
		}
	}
}

// scalar returns the text of a scalar as it is written. Its errors do not quote the text, which may be a secret.
func (p *parser) scalar(n *yaml.Node, path string) (text string, ok bool) {
	switch {
	case n.Kind != yaml.ScalarNode:
		p.failf(n.Line, "%s must be a single value: put quotes around text that starts with { or [", path)
	case !strings.HasPrefix(n.Tag, "!!") || n.Tag == "!!binary":
		p.failf(n.Line, "%s has a YAML tag, which is not supported: put quotes around text that starts with !", path)
	case isNull(n):
		p.failf(n.Line, `%s has no value: write "" for an empty value, or remove the line`, path)
	default:
		return n.Value, true
	}
	return "", false
}

func hasUnit(text string) bool { return strings.TrimRightFunc(text, unicode.IsLetter) != text }

// setScalar stores text in v. If the text is invalid, it returns a description of the valid values.
func setScalar(v reflect.Value, text string) (expected string) {
	switch v.Kind() {
	case reflect.String:
		v.SetString(text)
		return ""
	case reflect.Bool:
		if v.SetBool(strings.EqualFold(text, "true")); !v.Bool() && !strings.EqualFold(text, "false") {
			return "true or false"
		}
		return ""
	}
	if len(text) > 1 && text[0] == '0' && text[1] != '.' {
		return "a decimal number without leading zeros" // Kubernetes reads 010 as 8
	}
	if v.Kind() == reflect.Float64 {
		f, err := strconv.ParseFloat(text, 64)
		if v.SetFloat(f); err != nil {
			return "a number"
		}
		return ""
	}
	i, err := strconv.ParseInt(text, 10, 32)
	if v.SetInt(i); err != nil {
		return "a 32-bit integer"
	}
	return ""
}

// value decodes the value of a property.
func (p *parser) value(n *yaml.Node, path string) resource.Value {
	if n.Kind == yaml.MappingNode {
		var secret resource.Secret
		if len(n.Content) == 2 && n.Content[0].Value == "valueFrom" {
			p.decodeStruct(n, reflect.ValueOf(&secret).Elem(), path)
		}
		if secret.ValueFrom == nil {
			p.failf(n.Line, "%s must be a value, a list or valueFrom: write property names in full, and put quotes around JSON", path)
		}
		return resource.Value{ValueFrom: secret.ValueFrom}
	}
	elements := []*yaml.Node{n}
	if n.Kind == yaml.SequenceNode {
		elements = n.Content
	}
	parts := make([]string, len(elements))
	for i, element := range elements {
		element = p.resolve(element)
		if parts[i], _ = p.scalar(element, path); element.Tag == "!!float" {
			parts[i] = withoutExponent(parts[i])
		}
	}
	return resource.Value{Text: strings.Join(parts, ",")}
}

// withoutExponent converts 6.048e+08, which is how Helm renders 604800000, as Kubernetes does. It
// returns other numbers, and those that may have been rounded, as they are written.
func withoutExponent(text string) string {
	const exactMax = 1 << 53
	f, err := strconv.ParseFloat(text, 64)
	if err != nil || f != math.Trunc(f) || math.Abs(f) >= exactMax || strconv.FormatFloat(f, 'e', -1, 64) != text {
		return text
	}
	return strconv.FormatFloat(f, 'f', -1, 64)
}

// suggest returns the end of a message about an unknown name.
func suggest(name string, known []string) string {
	const prefixLen = 5
	lower := strings.ToLower(strings.TrimPrefix(name, "Kafka"))
	for _, candidate := range known {
		if c := strings.ToLower(strings.TrimPrefix(candidate, "Kafka")); c == lower || len(lower) >= prefixLen && strings.HasPrefix(c, lower[:prefixLen]) {
			return ": did you mean " + candidate + "?"
		}
	}
	return ": expected one of " + strings.Join(known, ", ")
}

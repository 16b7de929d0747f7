package compat

import (
	"slices"
	"strconv"
	"strings"

	"github.com/moldau/moldau/internal/schema/tree"
	"github.com/moldau/moldau/serde/schema"
	"github.com/santhosh-tekuri/jsonschema/v6"
)

// jsonNode is a JSON Schema as the compatibility rules see it: a single constraint, or a
// combination of constraints. {"type": "string", "enum": ["a"]} has two constraints and is
// therefore an allOf.
type jsonNode struct {
	kind   string // "empty", "false", "string", "number", "object", …, "combined"
	schema *jsonschema.Schema
	words  *tree.Value // the keywords as they were written

	integer   bool        // for a number
	criterion string      // for a combination: allOf, anyOf or oneOf
	parts     []*jsonNode // for a combination

	// Each part of a schema with several constraints has a label and a subset of the keywords.
	label        string
	keywords     []string
	cachedTextID int // see jsonReader.textID; 0 until computed
}

func (n *jsonNode) open() bool { return n.kind == "empty" }

// String describes the node's constraint.
func (n *jsonNode) String() string {
	switch {
	case n == nil:
		return ""
	case n.kind == "combined":
		return n.criterion + " of " + strconv.Itoa(len(n.parts))
	case n.integer:
		return "integer"
	}
	return n.kind
}

// jsonModel builds the nodes of one schema. It builds each node once, so that pairs of nodes can be
// cached by identity.
type jsonModel struct {
	schema   *schema.JSONSchema
	nodes    map[*jsonschema.Schema]*jsonNode
	patterns map[*jsonschema.Schema][]patternProperty
}

func newJSONModel(s *schema.JSONSchema) *jsonModel {
	return &jsonModel{schema: s, nodes: make(map[*jsonschema.Schema]*jsonNode), patterns: make(map[*jsonschema.Schema][]patternProperty)}
}

var (
	arrayWords   = []string{"items", "additionalItems", "minItems", "maxItems", "uniqueItems", "contains", "prefixItems", "unevaluatedItems", "minContains", "maxContains"}
	objectWords  = []string{"properties", "required", "minProperties", "maxProperties", "dependencies", "patternProperties", "additionalProperties", "propertyNames", "dependentRequired", "dependentSchemas", "unevaluatedProperties"}
	numberWords  = []string{"minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum", "multipleOf"}
	stringWords  = []string{"minLength", "maxLength", "pattern", "format"}
	ifWords      = []string{"if", "then", "else"}
	wordsOfTypes = map[string][]string{"array": arrayWords, "object": objectWords, "number": numberWords, "integer": numberWords, "string": stringWords}
)

// node returns the node for a compiled schema, following references.
func (m *jsonModel) node(s *jsonschema.Schema) *jsonNode {
	if s == nil {
		return nil
	}
	if n := m.nodes[s]; n != nil {
		return n
	}
	n := &jsonNode{schema: s, words: m.schema.Keywords(s)}
	m.nodes[s] = n
	if s.Bool != nil {
		n.kind = map[bool]string{true: "empty", false: "false"}[*s.Bool]
		return n
	}
	if s.Ref != nil && s.DraftVersion < 2019 {
		*n = *m.node(s.Ref)
		m.nodes[s] = m.node(s.Ref)
		return m.nodes[s]
	}
	if n.words == nil {
		n.words = &tree.Value{Kind: tree.Object}
	}
	parts := m.parts(n)
	switch len(parts) {
	case 0:
		n.kind = "empty"
	case 1:
		if parts[0].schema != s { // a reference without other keywords
			m.nodes[s] = parts[0]
			return parts[0]
		}
		*n = *parts[0]
	default:
		n.kind, n.criterion, n.parts = "combined", "allOf", parts
	}
	return n
}

// parts splits a schema into its constraints, each with its keywords.
func (m *jsonModel) parts(n *jsonNode) (parts []*jsonNode) {
	s := n.schema
	add := func(kind string, words ...string) *jsonNode {
		part := &jsonNode{kind: kind, schema: s, words: n.words, label: kind, keywords: words}
		parts = append(parts, part)
		return part
	}
	if s.Ref != nil {
		parts = append(parts, m.node(s.Ref))
	}
	if s.Enum != nil {
		add("enum", "enum")
	}
	for _, c := range [...]struct {
		word    string
		schemas []*jsonschema.Schema
	}{{"allOf", s.AllOf}, {"anyOf", s.AnyOf}, {"oneOf", s.OneOf}} {
		if n.words.Get(c.word) == nil {
			continue
		}
		part := add("combined", c.word)
		part.criterion = c.word
		for _, inner := range c.schemas {
			part.parts = append(part.parts, m.node(inner))
		}
	}
	if s.Not != nil {
		add("not", "not")
	}
	if s.Const != nil {
		add("const", "const")
	}
	used := m.typed(n, add)
	for _, group := range [...]struct {
		kind  string
		words []string
	}{{"array", arrayWords}, {"object", objectWords}, {"number", numberWords}, {"string", stringWords}, {"if", ifWords}} {
		if slices.Contains(used, group.kind) || s.DraftVersion < 7 && group.kind == "if" {
			continue
		}
		if slices.ContainsFunc(group.words, func(w string) bool {
			return n.words.Get(w) != nil && (w != "format" || s.DraftVersion < 2019)
		}) {
			add(group.kind, group.words...)
		}
	}
	return parts
}

// typed adds the constraint of the "type" keyword and returns the kinds whose keywords it covers.
func (m *jsonModel) typed(n *jsonNode, add func(string, ...string) *jsonNode) (used []string) {
	word := n.words.Get("type")
	if word == nil {
		return nil
	}
	part := func(name string) *jsonNode {
		kind := name
		if name == "integer" {
			kind = "number"
		}
		used = append(used, kind)
		return &jsonNode{kind: kind, schema: n.schema, words: n.words, integer: name == "integer", label: name, keywords: wordsOfTypes[name]}
	}
	if word.Kind == tree.String {
		p := part(word.Text)
		*add(p.kind) = *p
		return used
	}
	union := add("combined", "type")
	union.criterion = "anyOf"
	for _, name := range word.Members {
		union.parts = append(union.parts, part(name.Value.Text))
	}
	return used
}

// text returns a string that is equal for equivalent nodes. It includes the node's whole subtree,
// so it is built only for the subschemas of combinations.
func (n *jsonNode) text() string {
	switch {
	case n.words == nil:
		return n.kind
	case n.label == "":
		return n.words.String()
	}
	var b strings.Builder
	b.WriteString(n.label)
	for _, name := range append([]string{"title", "description", "default"}, n.keywords...) {
		if v := n.words.Get(name); v != nil {
			b.WriteString(" " + name + v.String())
		}
	}
	return b.String()
}

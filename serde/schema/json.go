package schema

import (
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/moldau/moldau/internal/schema/tree"
	"github.com/santhosh-tekuri/jsonschema/v6"
)

// JSONSchema is a JSON Schema of draft 4, 6, 7, 2019-09 or 2020-12. A schema without "$schema" uses
// draft 7.
type JSONSchema struct {
	root       *tree.Value
	text       string
	references []Source
	compile    func() (*jsonschema.Schema, error)
	ignored    func(location string) *jsonschema.Schema // compiles a subschema that compile omits
	referenced func() map[string]*tree.Value            // the parsed references, by URI
	wide       func() memberIndex                       // covers the schema and its references
}

// Type returns JSON.
func (s *JSONSchema) Type() Type { return JSON }

func (s *JSONSchema) String() string { return s.text }

// Format implements Schema. It returns the same text as String for every format.
func (s *JSONSchema) Format(string) string { return s.text }

// Name returns the title.
func (s *JSONSchema) Name() string {
	title, _ := s.root.GetString("title")
	return title
}

// HasField reports whether the object has the named property.
func (s *JSONSchema) HasField(name string) bool {
	properties := s.root.Get("properties")
	return properties != nil && properties.Get(name) != nil
}

// Normalize sorts the members of all objects by name.
func (s *JSONSchema) Normalize() (Schema, error) {
	return newJSONSchema(sortedValue(*s.root), s.references), nil
}

// Keywords returns the source of a subschema of the compiled schema, including the keywords that
// the compiled form omits. It returns nil if there is no source.
func (s *JSONSchema) Keywords(part *jsonschema.Schema) *tree.Value {
	uri, path, _ := strings.Cut(part.Location, "#")
	if plain, err := url.PathUnescape(path); err == nil {
		path = plain
	}
	v := s.root
	if uri != baseURI {
		v = s.referenced()[uri]
	}
	for step := range strings.SplitSeq(path, "/") {
		if v == nil || step == "" {
			continue
		}
		step = strings.ReplaceAll(strings.ReplaceAll(step, "~1", "/"), "~0", "~")
		if v.Kind == tree.Array {
			i, err := strconv.Atoi(step)
			if err != nil || i < 0 || i >= len(v.Members) {
				return nil
			}
			v = &v.Members[i].Value
			continue
		}
		next := s.wide().get(v, step)
		if next == nil && step == "$defs" {
			next = s.wide().get(v, "definitions")
		}
		v = next
	}
	return v
}

// indexedFrom is the number of members at which an object gets an index. Without an index, looking
// up every property of an object would take quadratic time.
const indexedFrom = 32

// memberIndex indexes the members of large objects by name.
type memberIndex map[*tree.Value]map[string]*tree.Value

// add indexes the large objects in a value and its descendants. The value may be nil.
func (x memberIndex) add(v *tree.Value) {
	if v == nil {
		return
	}
	if v.Kind == tree.Object && len(v.Members) >= indexedFrom {
		x[v] = make(map[string]*tree.Value, len(v.Members))
		for i := range v.Members {
			x[v][v.Members[i].Name] = &v.Members[i].Value
		}
	}
	for i := range v.Members {
		x.add(&v.Members[i].Value)
	}
}

func (x memberIndex) get(v *tree.Value, name string) *tree.Value {
	if members, ok := x[v]; ok {
		return members[name]
	}
	return v.Get(name)
}

// Compiled returns the compiled schema, which validates documents.
func (s *JSONSchema) Compiled() (*jsonschema.Schema, error) { return s.compile() }

// Compile is like Compiled, but returns a new result that the caller may modify.
func (s *JSONSchema) Compile() (*jsonschema.Schema, error) { return compileJSON(s.root, s.references) }

// AdditionalItems returns the compiled additionalItems of a subschema whose items is not a tuple.
// Validation ignores such a keyword, but Confluent's compatibility checks compare it. The result is
// nil if the keyword cannot be compiled.
func (s *JSONSchema) AdditionalItems(part *jsonschema.Schema) *jsonschema.Schema {
	return s.ignored(part.Location + "/additionalItems")
}

// partCompiler returns a function that compiles single subschemas. The calls share one compiler, so
// a location always has the same result.
func partCompiler(root *tree.Value, references []Source) func(location string) *jsonschema.Schema {
	var mu sync.Mutex
	compiler := sync.OnceValues(func() (*jsonschema.Compiler, error) { return newCompiler(root, document(root), references) })
	return func(location string) *jsonschema.Schema {
		c, err := compiler()
		if err != nil {
			return nil
		}
		mu.Lock()
		defer mu.Unlock()
		compiled, _ := c.Compile(location)
		return compiled
	}
}

func parseJSON(text string, references []Source, strict bool) (Schema, error) {
	root, err := readTree(text)
	if err != nil {
		return nil, err
	}
	s := newJSONSchema(root, references)
	if !strict {
		return s, nil
	}
	if properties := root.Get("properties"); properties != nil {
		for _, m := range properties.Members {
			if strings.HasPrefix(m.Name, "$$") {
				return nil, &Error{Reason: "Field names cannot start with $$ prefix", Path: "#/properties/" + m.Name}
			}
		}
	}
	if n := objects(root); n > partsEagerMax && n <= partsMax {
		return s, checkDraft(root)
	}
	if _, err := s.compile(); err != nil {
		return nil, err
	}
	return s, nil
}

// checkDraft validates a schema against the metaschema of its draft.
func checkDraft(root *tree.Value) error {
	draft, ok := root.GetString("$schema")
	if !ok || !strings.Contains(draft, "json-schema.org/") {
		draft = jsonschema.Draft7.String()
	}
	c := jsonschema.NewCompiler()
	c.UseLoader(noLoader{})
	meta, err := c.Compile(strings.TrimSuffix(draft, "#"))
	if err == nil {
		err = meta.Validate(document(root))
	}
	return jsonError(err)
}

func newJSONSchema(root *tree.Value, references []Source) *JSONSchema {
	s := &JSONSchema{root: root, references: references}
	s.text = string(root.Append(nil, tree.Decimal))
	s.ignored = partCompiler(root, references)
	s.compile = sync.OnceValues(func() (*jsonschema.Schema, error) { return compileJSON(root, references) })
	s.referenced = sync.OnceValue(func() map[string]*tree.Value {
		trees := map[string]*tree.Value{}
		for _, r := range slices.Backward(references) { // the first reference with a given URI takes precedence
			parsed, _ := readTree(r.Text) // compile reports the error
			for _, uri := range referenceURIs(baseOf(root), r.Name, &tree.Value{}) {
				trees[uri] = parsed
			}
		}
		return trees
	})
	s.wide = sync.OnceValue(func() memberIndex {
		index := memberIndex{}
		index.add(root)
		for _, referenced := range s.referenced() { //det:ok builds a map
			index.add(referenced)
		}
		return index
	})
	return s
}

// baseURI is the URI of a schema that has no "$id". Relative references are resolved against it.
const baseURI = "mem://input/schema"

// baseOf returns the URI against which the references of a schema are resolved.
func baseOf(root *tree.Value) string {
	if id, ok := root.GetString("$id"); ok {
		return resolveURI(baseURI, id)
	}
	return baseURI
}

// The compiler searches for each subschema among all others, so its time is quadratic in their
// number, except where compileStepwise applies. A schema with more than partsMax subschemas is
// rejected. A schema with more than partsEagerMax is only validated against its metaschema at
// registration, and is compiled on first use. The largest schema in common use, that of FHIR, has
// about 25,000 subschemas.
const (
	partsEagerMax = 4_000
	partsMax      = 30_000
)

func objects(v *tree.Value) (n int) {
	if v.Kind == tree.Object {
		n = 1
	}
	for i := range v.Members {
		n += objects(&v.Members[i].Value)
	}
	return n
}

func compileJSON(root *tree.Value, references []Source) (*jsonschema.Schema, error) {
	if root.Kind != tree.Object && root.Kind != tree.Bool {
		return nil, &Error{Reason: "Invalid JSON schema: expected an object or boolean at the root, found " + root.Kind.String()}
	}
	n := objects(root)
	if n > partsMax {
		return nil, &Error{Reason: fmt.Sprintf("a JSON Schema of %d parts, more than the %d that are allowed", n, partsMax), TooLarge: true}
	}
	if n > partsStepwiseFrom {
		if compiled := compileStepwise(root, references); compiled != nil {
			return compiled, nil
		}
	}
	c, err := newCompiler(root, document(root), references)
	if err != nil {
		return nil, err
	}
	compiled, err := c.Compile(baseURI)
	return compiled, jsonError(err)
}

// newCompiler returns a compiler that has doc, the document of root, at baseURI, and the references
// at their URIs.
func newCompiler(root *tree.Value, doc any, references []Source) (*jsonschema.Compiler, error) {
	c := jsonschema.NewCompiler()
	c.DefaultDraft(jsonschema.Draft7)
	c.UseLoader(noLoader{})
	c.UseRegexpEngine(compilePattern)
	base := baseOf(root)
	for _, r := range references {
		v, err := readTree(r.Text)
		if err != nil {
			return nil, &Error{Reason: "reference " + r.Name + ": " + err.Error()}
		}
		for _, uri := range referenceURIs(base, r.Name, v) {
			if err := c.AddResource(uri, document(v)); err != nil {
				return nil, jsonError(err)
			}
		}
	}
	return c, jsonError(c.AddResource(baseURI, doc))
}

// referenceURIs returns the URIs by which "$ref" may name a reference. They include the reference
// name, resolved against the referring schema.
func referenceURIs(base, name string, v *tree.Value) []string {
	uris := []string{resolveURI(base, name)}
	if own := resolveURI(baseURI, name); !slices.Contains(uris, own) {
		uris = append(uris, own)
	}
	if id, ok := v.GetString("$id"); ok && strings.Contains(id, ":") && !slices.Contains(uris, strings.TrimSuffix(id, "#")) {
		uris = append(uris, strings.TrimSuffix(id, "#"))
	}
	return uris
}

// noLoader rejects every URI that was not passed in. A schema must not make the registry send
// requests to other servers.
type noLoader struct{}

func (noLoader) Load(uri string) (any, error) {
	return nil, fmt.Errorf("no reference has the name %s, and URLs are not fetched", strings.TrimPrefix(uri, "mem://input/"))
}

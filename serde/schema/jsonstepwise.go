package schema

import (
	"errors"
	"net/url"
	"strings"

	"github.com/moldau/moldau/internal/schema/tree"
	"github.com/santhosh-tekuri/jsonschema/v6"
)

// partsStepwiseFrom is the number of subschemas at which compileStepwise becomes faster.
const partsStepwiseFrom = 500

// compileStepwise compiles a schema with many properties in linear time. The compiler keeps the
// subschemas of the current call in a list, but those of earlier calls in a map. compileStepwise
// therefore compiles each property in a separate call, innermost first. Every call also compiles
// the root, so the root is compiled first, without its properties.
//
// It returns nil if the schema is invalid, or if the root refers to a property through a reference.
// A single call for the whole schema then produces the result or the error.
func compileStepwise(root *tree.Value, references []Source) *jsonschema.Schema {
	doc, _ := document(root).(map[string]any)
	properties, _ := doc["properties"].(map[string]any)
	if len(properties) == 0 {
		return nil
	}
	c, err := newCompiler(root, doc, references)
	if err != nil {
		return nil
	}
	var missing *jsonschema.AnchorNotFoundError
	if _, err := c.Compile(baseURI + "#no-such-anchor"); !errors.As(err, &missing) { // parses and validates the whole document
		return nil
	}
	doc["properties"] = map[string]any{}
	compiled, err := c.Compile(baseURI)
	doc["properties"] = properties
	if err != nil || compiled.Properties == nil { // older drafts ignore properties next to a "$ref"
		return nil
	}
	if compiled.Properties, err = compileProperties(c, root, baseURI+"#"); err != nil {
		return nil
	}
	return compiled
}

// compileProperties compiles the properties of the schema at a location one by one, each after its
// nested properties.
func compileProperties(c *jsonschema.Compiler, v *tree.Value, location string) (map[string]*jsonschema.Schema, error) {
	if items := v.Get("items"); items != nil {
		if _, err := compileProperties(c, items, location+"/items"); err != nil {
			return nil, err
		}
	}
	properties := v.Get("properties")
	if properties == nil {
		return nil, nil
	}
	compiled := make(map[string]*jsonschema.Schema, len(properties.Members))
	for i := range properties.Members {
		p := &properties.Members[i]
		at := location + "/properties/" + url.PathEscape(strings.ReplaceAll(strings.ReplaceAll(p.Name, "~", "~0"), "/", "~1"))
		_, err := compileProperties(c, &p.Value, at)
		if err == nil {
			compiled[p.Name], err = c.Compile(at)
		}
		if err != nil {
			return nil, err
		}
	}
	return compiled, nil
}

package serde

import (
	"encoding/json"
	"maps"
	"math/big"
	"slices"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"github.com/santhosh-tekuri/jsonschema/v6/kind"

	"github.com/moldau/moldau/serde/schema"
)

// compileJSON compiles a schema for the documents of jsonDocument.
//
// For the type integer, the library formats a number and parses it as a fraction, which takes a quarter of a
// typical validation. The result therefore allows any number there, and an extension rejects fractions.
func compileJSON(s *schema.JSONSchema) (*jsonschema.Schema, error) {
	root, err := s.Compile()
	if err != nil {
		return nil, err
	}
	seen := map[*jsonschema.Schema]bool{nil: true}
	for todo := []*jsonschema.Schema{root}; len(todo) > 0; {
		part := todo[len(todo)-1]
		todo = todo[:len(todo)-1]
		if !seen[part] {
			seen[part] = true
			mergeNullable(part)
			replaceInteger(part)
			todo = appendCommonParts(todo, part)
		}
	}
	return root, nil
}

// appendCommonParts appends the subschemas that usually describe values. The library checks the others unaided.
func appendCommonParts(to []*jsonschema.Schema, s *jsonschema.Schema) []*jsonschema.Schema {
	items, _ := s.Items.(*jsonschema.Schema)
	values, _ := s.AdditionalProperties.(*jsonschema.Schema)
	to = append(to, s.Ref, s.Items2020, items, values)
	to = append(to, slices.Concat(s.AllOf, s.AnyOf, s.OneOf)...)
	return slices.AppendSeq(to, maps.Values(s.Properties)) //det:ok the subschemas are independent
}

func replaceInteger(s *jsonschema.Schema) {
	if s.Types == nil || s.Ref != nil { // older drafts skip the extensions after a reference
		return
	}
	want := s.Types.ToStrings()
	if slices.Contains(want, "integer") && !slices.Contains(want, "number") {
		s.Types.Add("number")
		s.Extensions = append(s.Extensions, noFraction{want})
	}
}

// noFraction is the extension that rejects a number with a fraction.
type noFraction struct{ want []string }

func (e noFraction) Validate(ctx *jsonschema.ValidatorContext, v any) {
	text, isText := v.(json.Number)
	if !isText {
		return
	}
	n, ok := new(big.Rat).SetString(string(text))
	if !ok || !n.IsInt() {
		ctx.AddError(&kind.Type{Got: "number", Want: e.want})
	}
}

// withoutAddedType removes the type that replaceInteger has added from an error.
func withoutAddedType(k jsonschema.ErrorKind) jsonschema.ErrorKind {
	mismatch, ok := k.(*kind.Type)
	if !ok || !slices.Contains(mismatch.Want, "integer") {
		return k
	}
	want := slices.DeleteFunc(slices.Clone(mismatch.Want), func(name string) bool { return name == "number" })
	return &kind.Type{Got: mismatch.Got, Want: want}
}

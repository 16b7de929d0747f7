package serde

import (
	"reflect"
	"slices"
	"strings"

	"github.com/santhosh-tekuri/jsonschema/v6"
)

// These are names of fields of jsonschema.Schema.
const (
	// annotationFields have no effect on a verdict.
	annotationFields = "DraftVersion Location Title Description Default Comment Examples Deprecated ReadOnly WriteOnly"
	// nonNullFields are keywords that every null satisfies.
	nonNullFields = "Properties Required AdditionalProperties Items Items2020 MinItems MaxItems " +
		"MinLength MaxLength Pattern Minimum Maximum"
)

// mergeNullable replaces a choice between null and a simple schema with that schema, whose types then include null.
// Connect writes each optional field as such a choice, and the library builds an error for the branch that fails.
func mergeNullable(s *jsonschema.Schema) {
	if len(s.OneOf) != 2 || !hasOnly(s, "OneOf") {
		return
	}
	null, other := s.OneOf[0], s.OneOf[1]
	if null.Types == nil || !slices.Equal(null.Types.ToStrings(), []string{"null"}) || !hasOnly(null, "Types") {
		return
	}
	if other.Types == nil || other.Types.IsEmpty() || slices.Contains(other.Types.ToStrings(), "null") ||
		!hasOnly(other, "Types "+nonNullFields) {
		return
	}
	*s = *other
	s.Types = new(*other.Types) // a reference may still lead to the branch
	s.Types.Add("null")
}

// hasOnly reports whether a schema has no keywords except annotations and the given fields. It thus also rejects the
// keywords that a later version of the library adds.
func hasOnly(s *jsonschema.Schema, fields string) bool {
	allowed := strings.Fields(annotationFields + " " + fields)
	for field, value := range reflect.ValueOf(s).Elem().Fields() {
		if field.IsExported() && !value.IsZero() && !slices.Contains(allowed, field.Name) {
			return false
		}
	}
	return true
}

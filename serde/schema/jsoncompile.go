package schema

import (
	"encoding/json"
	"errors"
	"net/url"
	"regexp"
	"strings"

	"github.com/dlclark/regexp2/v2"
	"github.com/moldau/moldau/internal/schema/tree"
	"github.com/santhosh-tekuri/jsonschema/v6"
	"golang.org/x/text/language"
	"golang.org/x/text/message"
)

func resolveURI(base, name string) string {
	b, err := url.Parse(base)
	if err != nil {
		return name
	}
	r, err := url.Parse(name)
	if err != nil {
		return name
	}
	resolved := b.ResolveReference(r)
	resolved.Fragment = ""
	return resolved.String()
}

// document converts a schema to the compiler's input form. Definitions under the old keyword are
// also available under the new keyword. An unknown "$schema" is ignored, as in Confluent Schema
// Registry.
func document(v *tree.Value) any {
	doc, ok := plain(v).(map[string]any)
	if !ok {
		return plain(v)
	}
	if draft, ok := doc["$schema"].(string); ok && !strings.Contains(draft, "json-schema.org/") {
		delete(doc, "$schema")
	}
	definitions, _ := doc["definitions"].(map[string]any)
	if len(definitions) == 0 {
		return doc
	}
	defs, ok := doc["$defs"].(map[string]any)
	if _, exists := doc["$defs"]; exists && !ok {
		return doc
	}
	merged := make(map[string]any, len(definitions)+len(defs))
	for name, definition := range definitions {
		merged[name] = definition
	}
	for name, definition := range defs {
		merged[name] = definition
	}
	doc["$defs"] = merged
	return doc
}

func plain(v *tree.Value) any {
	switch v.Kind {
	case tree.Bool:
		return v.Text == "true"
	case tree.Number:
		return json.Number(v.Text)
	case tree.String:
		return v.Text
	case tree.Array:
		list := make([]any, len(v.Members))
		for i := range v.Members {
			list[i] = plain(&v.Members[i].Value)
		}
		return list
	case tree.Object:
		object := make(map[string]any, len(v.Members))
		for i := range v.Members {
			object[v.Members[i].Name] = plain(&v.Members[i].Value)
		}
		return object
	}
	return nil
}

// jsonError returns an error with the location of the deepest cause.
func jsonError(err error) error {
	if err == nil {
		return nil
	}
	var invalid *jsonschema.SchemaValidationError
	if errors.As(err, &invalid) {
		err = invalid.Err
	}
	var cause *jsonschema.ValidationError
	if !errors.As(err, &cause) {
		return &Error{Reason: "Invalid JSON schema: " + err.Error()}
	}
	for len(cause.Causes) > 0 {
		deepest := cause.Causes[0]
		for _, c := range cause.Causes {
			if len(c.InstanceLocation) > len(deepest.InstanceLocation) {
				deepest = c
			}
		}
		cause = deepest
	}
	return &Error{
		Reason: "Invalid JSON schema: " + cause.ErrorKind.LocalizedString(message.NewPrinter(language.English)),
		Path:   "#/" + strings.Join(cause.InstanceLocation, "/"),
	}
}

// pattern is a regular expression that package regexp does not support, such as one with lookahead.
// Such expressions backtrack, so matchTimeoutMs limits each match.
type pattern struct{ *regexp2.Regexp }

const matchTimeoutMs = 100

func (p pattern) MatchString(text string) bool {
	ok, err := p.Regexp.MatchString(text)
	return ok && err == nil
}

func compilePattern(text string) (jsonschema.Regexp, error) {
	if re, err := regexp.Compile(text); err == nil {
		return re, nil
	}
	// Without its Unicode flag, ECMAScript would read \p{L} as text. With it, it rejects escapes such as \_,
	// which Java accepts.
	anyDepth := regexp2.OptionMaxBacktrackingStackSize(-1) // the timeout limits it
	re, err := regexp2.Compile(text, regexp2.ECMAScript|regexp2.Unicode, anyDepth)
	if err != nil {
		re, err = regexp2.Compile(text, regexp2.RE2, anyDepth)
	}
	if err != nil {
		return nil, err
	}
	re.MatchTimeout = matchTimeoutMs * 1e6
	return pattern{re}, nil
}

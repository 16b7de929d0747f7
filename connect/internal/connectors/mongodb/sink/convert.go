package sink

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/moldau/moldau/connect/internal/bson"
	"github.com/moldau/moldau/connect/sdk"
)

// document converts a record's key or value. Text is Extended JSON, and bytes are BSON.
func document(part string, value any) (d bson.Doc, err error) {
	switch v := value.(type) {
	case nil:
		return nil, fmt.Errorf("the record has no %s", part)
	case string:
		d, err = bson.ParseDoc(v)
	case []byte:
		d = v
		err = d.Validate()
	case *sdk.Struct, map[string]any:
		var converted bson.Value
		if converted, err = bson.FromConnect(v); err != nil {
			return nil, fmt.Errorf("cannot convert the %s: %w", part, err)
		}
		return converted.Doc(), nil
	default:
		err = errors.New("it has no fields")
	}
	if err != nil {
		return nil, fmt.Errorf("the %s is not a document; check the converter, or wrap the %s with the transform HoistField: %w", part, part, err)
	}
	return d, nil
}

// message holds the documents of a record. The key is converted on first use, because many topics have
// keys that are not documents.
type message struct {
	*sdk.Record
	value, convertedKey bson.Doc
}

func (m *message) key() (_ bson.Doc, err error) {
	if m.convertedKey == nil {
		m.convertedKey, err = document("key", m.Key.Value)
	}
	return m.convertedKey, err
}

// rewrite rebuilds a value. visit receives the path of each field, which does not include array indexes.
// It returns the field's new name and whether to keep the field.
func rewrite(v bson.Value, path []string, visit func(path []string, v bson.Value) (string, bool)) bson.Value {
	var b bson.Builder
	switch v.Type {
	case bson.Array:
		for _, e := range v.List() {
			b.Push(rewrite(e, path, visit))
		}
		return b.Array()
	case bson.Document:
		for name, inner := range v.Doc().All() {
			at := append(slices.Clip(path), string(name))
			if newName, keep := visit(at, inner); keep {
				b.Add(newName, rewrite(inner, at, visit))
			}
		}
		return b.Doc().Value()
	}
	return v
}

// projection keeps or removes the fields that match some patterns.
type projection struct {
	patterns [][]string
	allow    bool
}

// newProjection reads the properties prefix+type and prefix+list.
func newProjection(c *sdk.Config, prefix string) (p projection) {
	p.allow = c.Lower(prefix+"type") == "allowlist" || c.Lower(prefix+"type") == "whitelist"
	for _, pattern := range c.List(prefix + "list") {
		p.patterns = append(p.patterns, strings.Split(pattern, "."))
	}
	return p
}

func (p projection) apply(d bson.Doc) bson.Doc {
	return rewrite(d.Value(), nil, func(path []string, v bson.Value) (string, bool) {
		container := v.Type == bson.Document || v.Type == bson.Array
		matched := slices.ContainsFunc(p.patterns, func(pattern []string) bool { return matches(pattern, path, p.allow && container) })
		return path[len(path)-1], matched == p.allow
	}).Doc()
}

// matches reports whether a pattern names a field or one of its parents. If partly is set, the pattern
// may also name a field inside it.
func matches(pattern, path []string, partly bool) bool {
	switch {
	case len(pattern) == 0:
		return true
	case len(path) == 0:
		return partly
	case pattern[0] == "**":
		return matches(pattern[1:], path, partly) || matches(pattern, path[1:], partly)
	}
	prefix, wild := strings.CutSuffix(pattern[0], "*")
	return (path[0] == pattern[0] || wild && strings.HasPrefix(path[0], prefix)) && matches(pattern[1:], path[1:], partly)
}

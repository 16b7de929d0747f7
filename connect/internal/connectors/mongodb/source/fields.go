package source

import (
	"fmt"
	"slices"
	"strings"

	"github.com/moldau/moldau/connect/internal/bson"
	"github.com/moldau/moldau/connect/internal/connectors/mongodb/client"
	"github.com/moldau/moldau/connect/sdk"
)

// fieldRule is an element of field.exclude.list or field.renames.
type fieldRule struct {
	collections string // database.collection, where each part may be *
	path        []string
	newName     string // "" removes the field
}

type fieldRules []fieldRule

func parseFieldRules(c *sdk.Config) (rules fieldRules, err error) {
	for _, key := range []string{"field.exclude.list", "field.renames"} {
		for _, text := range c.List(key) {
			name, newName, form := text, "", "database.collection.field"
			if key == "field.renames" {
				name, newName, _ = strings.Cut(text, ":")
				form += ":name"
			}
			parts := strings.Split(strings.TrimSpace(name), ".")
			if newName = strings.TrimSpace(newName); len(parts) < 3 || slices.Contains(parts, "") || key == "field.renames" && (newName == "" || strings.ContainsAny(newName, ".\x00")) {
				return nil, client.Blame(key, fmt.Errorf("%q does not have the form %s", text, form))
			}
			rules = append(rules, fieldRule{parts[0] + "." + parts[1], parts[2:], newName})
		}
	}
	return rules, nil
}

// of returns the rules for a collection. The name of a collection may contain dots.
func (rules fieldRules) of(database, collection string) (out fieldRules) {
	parts := strings.Split(collection, ".")
	for _, r := range rules {
		d, c, _ := strings.Cut(r.collections, ".")
		rest := len(parts) - 1
		switch {
		case d != "*" && !strings.EqualFold(d, database):
		case c == "*":
			out = append(out, r)
		case rest < len(r.path) && strings.EqualFold(strings.Join(append([]string{c}, r.path[:rest]...), "."), collection):
			out = append(out, fieldRule{path: r.path[rest:], newName: r.newName})
		}
	}
	return out
}

// apply edits a document.
func (rules fieldRules) apply(v bson.Value) bson.Value {
	for _, r := range rules {
		v = r.edit(v, r.path)
	}
	return v
}

// edit applies the rule to a path below a value. The path passes through arrays. A renamed field moves to
// the end of its document, as in Debezium.
func (r fieldRule) edit(v bson.Value, path []string) bson.Value {
	var b bson.Builder
	switch v.Type {
	case bson.Array:
		for _, e := range v.List() {
			b.Push(r.edit(e, path))
		}
		return b.Array()
	case bson.Document:
		var renamed bson.Value
		for name, inner := range v.Doc().All() {
			switch {
			case string(name) != path[0]:
				b.Add(string(name), inner)
			case len(path) > 1:
				b.Add(path[0], r.edit(inner, path[1:]))
			case r.newName != "" && v.Doc().Get(r.newName).Type != bson.Missing: // renaming would lose a field
				b.Add(path[0], inner)
			case r.newName != "":
				renamed = inner
			}
		}
		b.Add(r.newName, renamed)
		return b.Doc().Value()
	}
	return v
}

// applyToPath edits a changed field of an update. Its name is a path that may contain array indexes. It
// returns "" if the field is excluded.
func (rules fieldRules) applyToPath(name string, v bson.Value) (string, bson.Value) {
	for _, r := range rules {
		parts, rest := strings.Split(name, "."), r.path
		i := 0
		for ; i < len(parts) && len(rest) > 0; i++ {
			if parts[i] == rest[0] {
				rest = rest[1:]
			} else if i == 0 || strings.Trim(parts[i], "0123456789") != "" {
				break
			}
		}
		switch {
		case len(rest) == 0 && r.newName == "":
			return "", bson.Value{}
		case len(rest) == 0:
			parts[i-1] = r.newName
			name = strings.Join(parts, ".")
		case i == len(parts):
			v = r.edit(v, rest)
		}
	}
	return name, v
}

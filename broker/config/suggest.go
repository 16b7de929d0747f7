package config

import (
	"fmt"
	"slices"

	"github.com/moldau/moldau/internal/java/properties"
)

// suggest returns the property name most similar to name, or "" if none is similar.
func suggest(scope Scope, name string) string {
	var names []string
	for _, e := range Entries(scope) {
		if !e.Internal {
			names = append(names, e.Name)
		}
	}
	return properties.Near(name, names)
}

// isMisspelling reports whether name is unknown and is probably a misspelling of other.
func isMisspelling(name, other string) bool {
	return table.byBroker[name] == nil && properties.Near(name, []string{other}) == other
}

// counterpart returns a hint if name is a property of the other scope, and "" otherwise.
func counterpart(scope Scope, name string) string {
	if scope == ScopeBroker {
		if e := table.byTopic[name]; e != nil && len(e.Synonyms) > 0 {
			return fmt.Sprintf("it is a topic property, and its default comes from the broker property %q", e.Synonyms[0].Name)
		}
		return ""
	}
	for _, e := range Entries(scope) {
		if slices.ContainsFunc(e.Synonyms, func(s Synonym) bool { return s.Name == name }) {
			return fmt.Sprintf("it is a broker property, and the corresponding %s property is %q", scope, e.Name)
		}
	}
	return ""
}

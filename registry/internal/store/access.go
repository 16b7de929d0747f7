package store

import (
	"encoding/json"
	"maps"
	"slices"

	"github.com/moldau/moldau/serde/schema"
)

// ReferencedSubjects returns the stored names of the subjects that a candidate references.
func (c Candidate) ReferencedSubjects() (subjects []string) {
	for _, r := range c.References {
		subjects = append(subjects, relativeTo(c.Subject, r.Subject))
	}
	return subjects
}

// AliasTarget returns the stored name of the subject that a change makes name an alias of, or "".
func (c ConfigChange) AliasTarget(name string) (string, error) {
	if c["alias"] == nil {
		return "", nil
	}
	var alias string
	err := json.Unmarshal(c["alias"], &alias)
	if err != nil {
		return "", BadRequest("field alias: %v", err)
	}
	if alias == "" {
		return "", nil
	}
	return relativeTo(name, alias), nil
}

// ChangesRules reports whether a registration would create a version with other rules than it would inherit from
// the previous version and the configuration. The tags in the metadata count too, because they select the fields
// that rules apply to.
func (s *Store) ChangesRules(c Candidate) bool {
	config, previous := s.ConfigInScope(c.Subject), s.Version(c.Subject, Latest, false)
	given, inherited := c, Candidate{}
	withDefaults(&given, config, previous, 0)
	withDefaults(&inherited, config, previous, 0)
	sameTags := maps.EqualFunc(tagsOf(given.Metadata), tagsOf(inherited.Metadata), slices.Equal)
	if sameRules(given.Rules, inherited.Rules) && (sameTags || inherited.Rules == nil) {
		return false
	}
	existing, _ := s.Registered(c) // the registration reports an invalid schema
	return existing == nil || c.Version != 0
}

func tagsOf(m *schema.Metadata) map[string][]string {
	if m == nil {
		return nil
	}
	return m.Tags
}

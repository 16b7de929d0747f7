package store

import (
	"crypto/sha256"
	"fmt"

	"github.com/moldau/moldau/registry/compat"
	"github.com/moldau/moldau/serde/schema"
)

// passed holds the comparisons with older versions that a candidate has passed. A key covers all inputs of its
// comparison, so a change of the store cannot outdate it.
type passed map[comparison]bool

type comparison struct {
	level, policy  string
	candidate, old identity
}

// identity identifies a schema together with the texts of its references.
type identity struct {
	kind  schema.Type
	texts [sha256.Size]byte
}

func (s *Store) identityOf(subject string, c *Content) identity {
	sources, err := s.sources(subject, c.References, true)
	hash := sha256.New()
	fmt.Fprintln(hash, err)
	for _, source := range append(sources, schema.Source{Text: c.Text}) {
		fmt.Fprintf(hash, "%q %d %s", source.Name, len(source.Text), source.Text)
	}
	return identity{c.Type, [sha256.Size]byte(hash.Sum(nil))}
}

// ChecksAllVersions reports whether the registration of a candidate can take long.
func (s *Store) ChecksAllVersions(c *Candidate) bool {
	return compat.Level(s.ConfigInScope(c.Subject).CompatibilityLevel).Transitive()
}

// Rehearse runs the checks of a registration, and notes in the candidate which ones have passed. Register then
// skips those, and reports any error. Unlike Register, Rehearse may run concurrently with changes.
func (s *Store) Rehearse(c *Candidate) {
	c.passed = passed{}
	_, _, _ = s.Register(*c, false)
}

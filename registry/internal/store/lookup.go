package store

import (
	"maps"
	"slices"
	"strings"

	"github.com/moldau/moldau/serde/schema"
)

// Filter selects versions by whether they are soft-deleted.
type Filter int

// The filters select live versions, all versions, or only soft-deleted versions.
const (
	Live Filter = iota
	WithDeleted
	DeletedOnly
)

func (f Filter) includes(deleted bool) bool { return f == WithDeleted || deleted == (f == DeletedOnly) }

// orDeleted returns WithDeleted if wanted is set, and Live otherwise.
func orDeleted(wanted bool) Filter {
	if wanted {
		return WithDeleted
	}
	return Live
}

// Latest is the version number that refers to the latest version of a subject.
const Latest = -1

// Version returns a version of a subject, or nil if it does not exist.
func (s *Store) Version(subject string, version int32, deleted bool) *Schema {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.version(subject, version, deleted)
}

func (s *Store) version(subject string, version int32, deleted bool) *Schema {
	if version == Latest {
		for _, p := range slices.Backward(s.table.versions(subject)) {
			if !s.table.rows[p].deleted {
				return s.table.schema(p)
			}
		}
		return nil
	}
	p, found := s.table.find(subject, version)
	if !found || s.table.rows[p].deleted && !deleted {
		return nil
	}
	return s.table.schema(p)
}

// filtered returns the schemas of the rows that match a filter.
func (s *Store) filtered(rows []rowIndex, filter Filter) (out []*Schema) {
	for _, p := range rows {
		if filter.includes(s.table.rows[p].deleted) {
			out = append(out, s.table.schema(p))
		}
	}
	return out
}

// has reports whether a subject has a version that matches a filter.
func (s *Store) has(subject string, filter Filter) bool {
	return slices.ContainsFunc(s.table.versions(subject), func(p rowIndex) bool { return filter.includes(s.table.rows[p].deleted) })
}

// VersionAnywhere is like Version, but also searches the other contexts if the subject is
// unqualified.
func (s *Store) VersionAnywhere(subject string, version int32, deleted bool) *Schema {
	s.mu.RLock()
	defer s.mu.RUnlock()
	for _, name := range s.everywhere(subject) {
		if one := s.version(name, version, deleted); one != nil {
			return one
		}
	}
	return nil
}

// everywhere returns the subject and, if it is unqualified, its qualified name in every other
// context.
func (s *Store) everywhere(subject string) []string {
	names := []string{subject}
	if ContextOf(subject) == DefaultContext {
		for _, context := range s.knownContexts()[1:] {
			names = append(names, joinName(context, subject))
		}
	}
	return names
}

// Versions returns the versions of a subject in ascending order.
func (s *Store) Versions(subject string, filter Filter) []*Schema {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.filtered(s.table.versions(subject), filter)
}

// HasSubject reports whether a subject or a context has any version.
func (s *Store) HasSubject(name string, deleted bool) bool {
	return len(s.matching(name, deleted)) > 0
}

// matching returns the subjects that name refers to and that have versions.
func (s *Store) matching(name string, deleted bool) (subjects []string) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if name = CleanName(name); isContext(name) {
		subjects = s.table.subjects(matches(name))
	} else {
		subjects = []string{name}
	}
	return slices.DeleteFunc(subjects, func(subject string) bool { return !s.has(subject, orDeleted(deleted)) })
}

// Subjects returns the subjects that have a prefix. A prefix that starts with :*: matches every
// context.
func (s *Store) Subjects(prefix string, filter Filter) []string {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return slices.DeleteFunc(s.table.subjects(prefixed(prefix)), func(subject string) bool { return !filter.includes(!s.has(subject, Live)) })
}

func prefixed(prefix string) func(subject string) bool {
	if plain, ok := strings.CutPrefix(prefix, AllContexts); ok {
		return func(subject string) bool {
			_, name := splitName(subject)
			return strings.HasPrefix(name, plain)
		}
	}
	return func(subject string) bool { return strings.HasPrefix(subject, prefix) }
}

// Listed is a version in a listing of schemas.
type Listed struct {
	*Schema
	Aliases []string
}

// Schemas returns the versions of the subjects that have a prefix. If latest is set, it returns
// only the latest version of each subject. If aliases is set, it includes subjects with an alias
// that has the prefix.
func (s *Store) Schemas(prefix string, filter Filter, latest, aliases bool) (out []Listed) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	match, named := prefixed(prefix), map[string][]string{}
	if aliases {
		named = s.aliases()
	}
	wanted := func(subject string) bool { return match(subject) || slices.ContainsFunc(named[subject], match) }
	for _, subject := range s.table.subjects(wanted) {
		versions := s.filtered(s.table.versions(subject), filter)
		if latest && len(versions) > 0 {
			versions = versions[len(versions)-1:]
		}
		for _, one := range versions {
			out = append(out, Listed{one, named[subject]})
		}
	}
	return out
}

// ByID returns a version that has the ID, or nil. name is a subject that must have the ID, a
// context, or "" for the default context. If several versions of a subject have the ID, the latest
// is returned.
func (s *Store) ByID(id int32, name string) *Schema {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.byID(id, name)
}

func (s *Store) byID(id int32, name string) *Schema {
	if !isContext(name) {
		for _, candidate := range s.everywhere(name) {
			newest := rowIndex(-1)
			for _, p := range s.rowsOfID(ContextOf(candidate), id) {
				if s.table.subject(p) == candidate && (newest < 0 || s.table.rows[newest].version < s.table.rows[p].version) {
					newest = p
				}
			}
			if newest >= 0 {
				return s.table.schema(newest)
			}
		}
		if ContextOf(name) != DefaultContext {
			return nil
		}
	}
	if rows := s.rowsOfID(ContextOf(name), id); len(rows) > 0 {
		return s.table.schema(rows[0])
	}
	return nil
}

func (s *Store) rowsOfID(context string, id int32) []rowIndex {
	if c := s.contexts[context]; c != nil {
		return c.ids.get(id)
	}
	return nil
}

// VersionsOfID returns the latest version of each subject that has the ID. ok is false if the ID is
// unknown.
func (s *Store) VersionsOfID(id int32, name string, deleted bool) (out []*Schema, ok bool) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	one := s.byID(id, name)
	if one == nil {
		return nil, false
	}
	return s.withID(ContextOf(one.Subject), id, deleted), true
}

func (s *Store) withID(context string, id int32, deleted bool) (out []*Schema) {
	newest := map[string]*Schema{}
	for _, v := range s.filtered(s.rowsOfID(context, id), WithDeleted) {
		if old := newest[v.Subject]; old == nil || old.Version < v.Version {
			newest[v.Subject] = v
		}
	}
	for _, subject := range slices.Sorted(maps.Keys(newest)) {
		if v := newest[subject]; deleted || !v.Deleted {
			out = append(out, v)
		}
	}
	return out
}

// ContextID is a schema ID together with its context.
type ContextID struct {
	Context string `json:"context"`
	ID      int32  `json:"id"`
}

// ByGUID returns the IDs of a content in all contexts, starting with the default context.
func (s *Store) ByGUID(guid schema.GUID) (ids []ContextID) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	for _, name := range s.knownContexts() {
		if id, ok := s.contexts[name].guids[guid]; ok {
			ids = append(ids, ContextID{name, id})
		}
	}
	return ids
}

// Contexts returns the known contexts, starting with the default context.
func (s *Store) Contexts() []string {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.knownContexts()
}

func (s *Store) knownContexts() []string {
	names := []string{DefaultContext}
	for _, name := range slices.Sorted(maps.Keys(s.contexts)) {
		if name != DefaultContext && s.contexts[name].known {
			names = append(names, name)
		}
	}
	return names
}

// ReferencedBy returns the versions that reference the given subject version.
func (s *Store) ReferencedBy(subject string, version int32, deleted bool) []*Schema {
	s.mu.RLock()
	defer s.mu.RUnlock()
	c := s.contexts[ContextOf(subject)]
	if c == nil {
		return nil
	}
	return s.filtered(c.referencedBy.get(versionKey{subject, version}), orDeleted(deleted))
}

// MaxID returns the highest ID in a subject's context.
func (s *Store) MaxID(subject string) int32 {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if c := s.contexts[ContextOf(subject)]; c != nil {
		return c.maxID
	}
	return 0
}

// Size returns the number of versions in all subjects.
func (s *Store) Size() int {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.table.size()
}

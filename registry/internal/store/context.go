package store

import (
	"slices"

	"github.com/moldau/moldau/serde/schema"
)

// context is a schema context, which has its own namespace of IDs.
type context struct {
	known        bool // named by a record, or the default context
	maxID        int32
	ids          lists[int32] // the versions of each ID
	guids        map[schema.GUID]int32
	moreIDs      map[schema.GUID][]int32 // earlier IDs of contents that imports gave several IDs
	referencedBy lists[versionKey]
}

type versionKey struct {
	subject string
	version int32
}

// context returns the named context, creating it if necessary.
func (s *Store) context(name string) *context {
	c := s.contexts[name]
	if c == nil {
		c = &context{maxID: s.aborted, ids: newLists[int32](), guids: map[schema.GUID]int32{}, moreIDs: map[schema.GUID][]int32{}, referencedBy: newLists[versionKey]()}
		s.contexts[name] = c
	}
	return c
}

// assignID assigns an ID to a content. The latest ID takes precedence.
func (c *context) assignID(guid schema.GUID, id int32) {
	if old, ok := c.guids[guid]; ok && old != id {
		c.removeID(guid, id)
		c.moreIDs[guid] = append(c.moreIDs[guid], old)
	}
	c.guids[guid] = id
}

// removeID removes an ID from a content, which retains its other IDs.
func (c *context) removeID(guid schema.GUID, id int32) {
	others := slices.DeleteFunc(c.moreIDs[guid], func(other int32) bool { return other == id })
	if c.guids[guid] == id {
		delete(c.guids, guid)
		if last := len(others) - 1; last >= 0 {
			c.guids[guid], others = others[last], others[:last]
		}
	}
	if c.moreIDs[guid] = others; len(others) == 0 {
		delete(c.moreIDs, guid)
	}
}

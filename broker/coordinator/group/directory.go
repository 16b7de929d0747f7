package group

import (
	"slices"

	"github.com/moldau/moldau/broker/coordinator/group/internal/core"
)

// group holds the offsets of a group ID and the group's membership. The offsets remain when the
// membership changes its type.
type group struct {
	core.Group
	id      string
	offsets []*topicOffsets // sorted by topic name
	// openTxns holds the pending offsets of open transactions.
	openTxns []txnOffsets
}

// directory implements core.Directory.
type directory struct{ m *Machine }

func (d directory) Find(id string) core.Group {
	if g := d.m.groups[id]; g != nil {
		return g.Group
	}
	return nil
}

func (d directory) Put(id string, members core.Group) {
	if g := d.m.groups[id]; g != nil {
		g.Release()
		g.Group = members
		return
	}
	d.m.groups[id] = &group{Group: members, id: id}
}

func (d directory) Remove(id string) {
	switch g := d.m.groups[id]; {
	case g == nil:
	case len(g.offsets) > 0 || g.hasPending():
		d.m.classic.Create(id, -1)
	default:
		g.Release()
		delete(d.m.groups, id)
	}
}

// create adds a group that only stores offsets.
func (m *Machine) create(id string) *group {
	m.classic.Create(id, -1)
	return m.groups[id]
}

// groupIDs returns the sorted IDs of all groups.
func (m *Machine) groupIDs() []string {
	ids := make([]string, 0, len(m.groups))
	for id := range m.groups { //det:ok sorted below
		ids = append(ids, id)
	}
	slices.Sort(ids)
	return ids
}

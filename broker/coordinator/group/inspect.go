package group

import "github.com/moldau/moldau/internal/simhook/probe"

// inspected is a group that can describe its members.
type inspected interface{ Membership() (probe.Group, bool) }

// Inspect describes the members and the committed and pending offsets to a simulator.
func (m *Machine) Inspect() probe.Coordinator {
	offsets := make(map[probe.OffsetKey]probe.Offset, m.offsets)
	add := func(key probe.OffsetKey, c committed) {
		offsets[key] = probe.Offset{Offset: c.offset, CommitMs: c.commitTime, Metadata: c.metadata()}
	}
	groups, types := map[string]probe.Group{}, map[string]string{}
	for id, g := range m.groups { //det:ok fills maps
		types[id] = g.Listing().Type
		if x, ok := g.Group.(inspected); ok {
			if members, ok := x.Membership(); ok {
				members.Type = types[id]
				groups[id] = members
			}
		}
		for _, t := range g.offsets {
			for i, s := range t.partitions {
				add(probe.OffsetKey{Group: id, Topic: t.name, Partition: s.partition, Producer: -1}, t.at(i))
			}
		}
		for _, u := range g.openTxns {
			for _, o := range u.offsets {
				add(probe.OffsetKey{Group: id, Topic: o.topic, Partition: o.partition, Producer: u.producer}, o.committed)
			}
		}
	}
	return probe.Coordinator{Offsets: offsets, Groups: groups, Types: types}
}

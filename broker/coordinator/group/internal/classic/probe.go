package classic

import "github.com/moldau/moldau/internal/simhook/probe"

// Membership describes the group to a simulator. It returns false unless the group is stable, because
// the log has only stable generations.
func (g *Group) Membership() (probe.Group, bool) {
	if g.state != Stable {
		return probe.Group{}, false
	}
	out := probe.Group{Epoch: g.generation, Members: map[string]probe.Member{}}
	for _, mb := range g.members {
		m := probe.Member{Subscription: string(mb.metadata(*g.protocol)), Assignment: string(mb.assignment)}
		if mb.instanceID != nil {
			m.Instance = *mb.instanceID
		}
		out.Members[mb.id] = m
	}
	return out, true
}

package share

import (
	"strings"

	"github.com/moldau/moldau/internal/simhook/probe"
)

// Membership describes the group to a simulator.
func (g *group) Membership() (probe.Group, bool) {
	out := probe.Group{Epoch: g.epoch, Members: map[string]probe.Member{}}
	for id, m := range g.members { //det:ok fills a map
		one := probe.Member{Subscription: strings.Join(m.topics, ","), Epoch: m.epoch, PreviousEpoch: m.previous}
		for _, p := range m.assigned {
			one.Assigned = append(one.Assigned, probe.Partition{TopicID: p.Topic, Index: p.Index})
		}
		out.Members[id] = one
	}
	return out, true
}

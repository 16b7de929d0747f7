package consumer

import (
	"strings"

	"github.com/moldau/moldau/internal/simhook/probe"
)

// Membership describes the group to a simulator.
func (g *Group) Membership() (probe.Group, bool) {
	list := func(o owned) (out []probe.Partition) {
		for _, p := range o.partitions() {
			out = append(out, probe.Partition{TopicID: p.Topic, Index: p.Index})
		}
		return out
	}
	out := probe.Group{Epoch: g.epoch, Members: map[string]probe.Member{}}
	for id, mb := range g.members { //det:ok fills a map
		out.Members[id] = probe.Member{
			Instance: text(mb.instanceID), Subscription: strings.Join(mb.topics, ","),
			Epoch: mb.epoch, PreviousEpoch: mb.previousEpoch, Assigned: list(mb.assigned), Revoking: list(mb.revoking),
		}
	}
	return out, true
}

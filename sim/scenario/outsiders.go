package scenario

import (
	"slices"

	"github.com/moldau/moldau/sim/workload"
)

// committedOutside commits and deletes offsets from clients that are not group members.
func committedOutside() Scenario {
	return Scenario{
		Name:  "committed-outside",
		About: "non-members commit offsets and delete offsets and groups, on one or three nodes that crash",
		Plan: func(d *Draw) Plan {
			readers := int32(0) // one for each node of a cluster
			p := Plan{
				Nodes: groupNode(d), Topics: synced(d.Rand, 1+d.Rand.IntN(2)), Net: anyNet(d.Rand), Settle: true,
				Faults: d.swarm(slices.Concat(processFaults[:], networkFaults[:], clockFaults[:], []string{"disk-slow"})...).Without("resettle"),
				Clients: func(topics []*workload.Topic) []workload.Actor {
					outsider := workload.Outsider{Topics: topics, Groups: []string{"o", "other", "g"}, Every: pace(d.Rand), Timeout: clientTimeout}
					actors := []workload.Actor{idempotent(d.Rand, topics), member(d.Rand, "g", topics), outsider, outsider}
					for outsider.Node = 1; outsider.Node <= readers; outsider.Node++ {
						actors = append(actors, outsider)
					}
					return actors
				},
			}
			if d.Rand.IntN(2) == 0 {
				p.Nodes, p.Topics, readers = three.nodeConfigs(d.Rand), replicated(d.Rand, 1, 3, 2), 3
			}
			return p
		},
	}
}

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
				p.Script = (*Stage).strandReaders
			}
			return p
		},
	}
}

// writingClients is the number of clients of committedOutside that precede the readers of the nodes.
const writingClients = 4

// strandReaders repeatedly leaves a node alone with its reader. No commit reaches the replaced coordinator,
// so no uncommitted record delays its responses.
func (s *Stage) strandReaders() {
	s.repeat(func() {
		n := OneOf(s.Rand, s.World.Nodes()...)
		hosts := slices.Concat(s.others(n), s.Clients[:writingClients])
		s.World.Trace("inject", "committed-outside: only readers reach "+n.Host)
		for _, host := range hosts {
			s.World.Fabric.Partition(n.Host, host)
		}
		s.apart()
		for _, host := range hosts {
			s.World.Fabric.Heal(n.Host, host)
		}
	})
}

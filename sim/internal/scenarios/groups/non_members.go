package groups

import (
	"slices"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/internal/draws"
	"github.com/moldau/moldau/sim/internal/harness"
	"github.com/moldau/moldau/sim/internal/workload"
)

// NonMemberCommits commits and deletes offsets from clients that are not group members.
func NonMemberCommits() harness.Scenario {
	return harness.Scenario{
		Name:  "non-member-commits",
		About: "non-members commit offsets and delete offsets and groups, on one or three nodes that crash",
		Plan: func(d *harness.Draw) harness.Plan {
			readers := int32(0) // one for each node of a cluster
			p := harness.Plan{
				Nodes: draws.GroupNode(d.Rand), Topics: draws.SyncedTopics(d.Rand, 1+d.Rand.IntN(2)), Net: draws.AnyNet(d.Rand), Settle: true,
				Faults: d.Swarm(slices.Concat(draws.ProcessFaults[:], draws.NetworkFaults[:], draws.ClockFaults[:], []string{"disk-slow"})...).Without("resettle"),
				Clients: func(topics []*actor.Topic) []actor.Actor {
					outsider := workload.Outsider{Topics: topics, Groups: []string{"o", "other", "g"}, Every: draws.Pace(d.Rand), Timeout: draws.ClientTimeout}
					actors := []actor.Actor{draws.IdempotentProducer(d.Rand, topics), draws.Member(d.Rand, "g", topics), outsider, outsider}
					for outsider.Node = 1; outsider.Node <= readers; outsider.Node++ {
						actors = append(actors, outsider)
					}
					return actors
				},
			}
			if d.Rand.IntN(2) == 0 {
				p.Nodes, p.Topics, readers = draws.ThreeNodes.NodeConfigs(d.Rand), draws.ReplicatedTopics(d.Rand, 1, 3, 2), 3
				p.Script = strandReaders
				for i := range p.Nodes { // a stranded node would send its reader away before another coordinator has a commit
					p.Nodes[i].Properties = append(p.Nodes[i].Properties, config.Property{Name: "moldau.broker.cutoff.enable", Value: "false"})
				}
			}
			return p
		},
	}
}

// writingClients is the number of clients of CommittedOutside that precede the readers of the nodes.
const writingClients = 4

// strandReaders repeatedly leaves a node alone with its reader. No commit reaches the replaced coordinator,
// so no uncommitted record delays its responses.
func strandReaders(s *harness.Stage) {
	s.Repeat(func() {
		n := draws.OneOf(s.Rand, s.World.Nodes()...)
		hosts := slices.Concat(s.Others(n), s.Clients[:writingClients])
		s.World.Trace("inject", "non-member-commits: only readers reach "+n.Host)
		for _, host := range hosts {
			s.World.Fabric.Partition(n.Host, host)
		}
		s.Apart()
		for _, host := range hosts {
			s.World.Fabric.Heal(n.Host, host)
		}
	})
}

package groups

import (
	"slices"
	"time"

	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/internal/draws"
	"github.com/moldau/moldau/sim/internal/harness"
	"github.com/moldau/moldau/sim/internal/workload"
)

// Groups makes group members join, leave and die while the node crashes.
func Groups() harness.Scenario {
	return harness.Scenario{
		Name:  "groups",
		About: "group members, some of them static, leave, die and rejoin while partitions are added and the node crashes",
		Plan: func(d *harness.Draw) harness.Plan {
			return harness.Plan{
				Nodes: draws.GroupNode(d.Rand), Topics: draws.SyncedTopics(d.Rand, 1+d.Rand.IntN(2)), Net: draws.AnyNet(d.Rand), Settle: true,
				Faults: d.Swarm(slices.Concat(draws.ProcessFaults[:], draws.NetworkFaults[:], draws.ClockFaults[:], []string{"disk-slow"})...).Without("resettle"),
				Clients: func(topics []*actor.Topic) []actor.Actor {
					actors := []actor.Actor{draws.IdempotentProducer(d.Rand, topics)}
					for range 2 + d.Rand.IntN(2) {
						actors = append(actors, draws.Member(d.Rand, "g", topics))
					}
					static := draws.Member(d.Rand, "g", topics)
					static.InstanceID, static.Leaves = "static", 0
					mortal := draws.Member(d.Rand, "g", topics)
					mortal.Mortal = true
					return append(actors, static, mortal, workload.Admin{
						Topics: topics, Groups: []string{"g"}, Evicts: d.Rand.IntN(2) == 0, Every: time.Second, Timeout: draws.ClientTimeout, AddPartitions: int32(4 + d.Rand.IntN(3)),
					})
				},
			}
		},
	}
}

// MemberNeverSyncs makes members join and never sync. They must not block the other members for longer
// than the rebalance timeout.
func MemberNeverSyncs() harness.Scenario {
	return harness.Scenario{
		Name:  "member-never-syncs",
		About: "a group member joins and sends heartbeats but never syncs: the other members continue without it",
		Plan: func(d *harness.Draw) harness.Plan {
			return harness.Plan{
				Nodes: draws.GroupNode(d.Rand), Topics: draws.SyncedTopics(d.Rand, 1), Net: draws.AnyNet(d.Rand), Settle: true, Faults: d.Swarm("net-delay", "net-fragments", "clock-jump"),
				Clients: func(topics []*actor.Topic) []actor.Actor {
					steady := draws.Member(d.Rand, "g", topics)
					steady.Deaths, steady.Leaves = 0, 0
					mute := draws.Member(d.Rand, "g", topics)
					mute.Mute = true
					return []actor.Actor{draws.IdempotentProducer(d.Rand, topics), steady, steady, mute, mute}
				},
			}
		},
	}
}

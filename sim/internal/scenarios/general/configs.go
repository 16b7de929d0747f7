package general

import (
	"slices"
	"time"

	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/internal/draws"
	"github.com/moldau/moldau/sim/internal/harness"
	"github.com/moldau/moldau/sim/internal/workload"
)

// TopicConfigChanges changes settings under load.
func TopicConfigChanges() harness.Scenario {
	return harness.Scenario{
		Name:  "topic-config-changes",
		About: "topic settings change repeatedly while clients produce and consume and the node crashes",
		Plan: func(d *harness.Draw) harness.Plan {
			return harness.Plan{
				Nodes: draws.OneNode(d.Rand), Topics: draws.Topics(d.Rand, 2), Net: draws.AnyNet(d.Rand), Resettle: draws.Settings,
				Faults: d.Swarm(slices.Concat(draws.ProcessFaults[:], draws.NetworkFaults[:])...),
				Clients: func(topics []*actor.Topic) []actor.Actor {
					return append(draws.WritersAndReader(d.Rand, topics),
						workload.Admin{Topics: topics, Every: draws.Pace(d.Rand), Timeout: draws.ClientTimeout, Configs: true},
						workload.Setting{Topic: topics[0], Every: draws.Pace(d.Rand), Timeout: draws.ClientTimeout},
						workload.Setting{Topic: topics[0], Every: draws.Pace(d.Rand), Timeout: draws.ClientTimeout})
				},
			}
		},
	}
}

// Churn creates and deletes topics.
func Churn() harness.Scenario {
	return harness.Scenario{
		Name:  "churn",
		About: "topics are created and deleted, some with reused names, while other topics remain",
		Plan: func(d *harness.Draw) harness.Plan {
			spec := actor.TopicSpec{
				Partitions: int32(1 + d.Rand.IntN(4)), Durability: draws.OneOf(d.Rand, history.DurabilitySync, history.DurabilityOS), RetentionMs: -1, RetentionBytes: -1,
			}
			other, same := spec, spec
			other.Name, same.Name = "churn", "same"
			return harness.Plan{
				Nodes: draws.OneNode(d.Rand), Topics: draws.Topics(d.Rand, 1), Net: draws.AnyNet(d.Rand), Resettle: draws.Settings,
				Faults: d.Swarm(slices.Concat(draws.ProcessFaults[:], draws.NetworkFaults[:])...),
				Clients: func(topics []*actor.Topic) []actor.Actor {
					admin := workload.Admin{Every: 2 * draws.PaceLeast / 3, Timeout: draws.ClientTimeout, Churn: other}
					again := admin
					again.Churn, again.SameName = same, true
					all := admin
					all.Topics, all.Churn, all.DeleteRecords, all.Every = topics, actor.TopicSpec{}, d.Rand.IntN(2) == 0, time.Second
					return []actor.Actor{draws.IdempotentProducer(d.Rand, topics), draws.Consumer(d.Rand, topics), admin, draws.SecondAdmin(admin), again, all}
				},
			}
		},
	}
}

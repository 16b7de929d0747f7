package general

import (
	"slices"
	"time"

	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/internal/actor/unrecorded"
	"github.com/moldau/moldau/sim/internal/draws"
	"github.com/moldau/moldau/sim/internal/harness"
	"github.com/moldau/moldau/sim/rejections"
)

// Blunders sends invalid requests, which no other client does.
func Blunders() harness.Scenario {
	return harness.Scenario{
		Name:  "invalid-requests",
		About: "invalid requests of all types and many versions go to all nodes while roles move: each receives its specified error, or the node reports that it is unavailable",
		Plan: func(d *harness.Draw) harness.Plan {
			nodes := draws.ThreeNodes.NodeConfigs(d.Rand)
			resettle := draws.Coordinated(d.Rand, nodes)
			draws.Configure(nodes, "auto.create.topics.enable", false)
			draws.Configure(nodes, "share.coordinator.state.topic.num.partitions", 1)
			topics := draws.ReplicatedTopics(d.Rand, 2, 3, 2)
			topics[1] = actor.TopicSpec{
				Name: rejections.Topic, Partitions: rejections.Partitions, Durability: topics[0].Durability, RetentionMs: -1, RetentionBytes: -1, Replicas: 3, MinInsync: 2,
			}
			return harness.Plan{
				Nodes: nodes, Topics: topics, Net: draws.LAN(d.Rand), Resettle: resettle,
				Faults: d.Swarm(slices.Concat(draws.ProcessFaults[:], draws.NetworkFaults[:])...),
				Clients: func(topics []*actor.Topic) []actor.Actor {
					producer := draws.IdempotentProducer(d.Rand, topics[:1])
					producer.Every = 500 * time.Millisecond
					return []actor.Actor{producer}
				},
				Unrecorded: func([]*actor.Topic) (actors []actor.Actor) {
					const parts = 6
					for i := range parts {
						actors = append(actors, unrecorded.InvalidRequester{Part: i, Parts: parts, Every: 20 * time.Millisecond, Timeout: time.Second})
					}
					return actors
				},
			}
		},
	}
}

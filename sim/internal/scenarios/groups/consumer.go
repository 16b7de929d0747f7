package groups

import (
	"math/rand/v2"
	"time"

	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/internal/actor/unrecorded"
	"github.com/moldau/moldau/sim/internal/draws"
	"github.com/moldau/moldau/sim/internal/harness"
	"github.com/moldau/moldau/sim/internal/workload"
)

// ConsumerGroups runs a group whose members all use the consumer protocol.
func ConsumerGroups() harness.Scenario {
	return harness.Scenario{
		Name: "consumer-groups", Weight: 2,
		About: "members of a consumer group leave, die and pause while partitions are added and the coordinator moves: no partition has two owners, and each has one after the heal",
		Plan:  func(d *harness.Draw) harness.Plan { return rebalancing(d, 0, 3+d.Rand.IntN(3)) },
	}
}

// GroupMigration runs a group whose members change their protocol when they restart.
func GroupMigration() harness.Scenario {
	return harness.Scenario{
		Name:  "group-migration",
		About: "group members restart with either protocol, so the group migrates in both directions while the coordinator moves: no partition has two owners, and each has one after the heal",
		Plan:  func(d *harness.Draw) harness.Plan { return rebalancing(d, draws.OneOf(d.Rand, 0.5, 0.7), 3) },
	}
}

// rebalancing returns a plan in which partitions are added to the topics of a consumer group.
func rebalancing(d *harness.Draw, classic float64, members int) harness.Plan {
	g := harness.NewGenerator(d, draws.ThreeNodes)
	g.Topics = draws.ReplicatedTopics(d.Rand, 2, 3, 2)
	g.AddClients(func(draw *rand.Rand, topics []*actor.Topic) []actor.Actor {
		return []actor.Actor{draws.IdempotentProducer(draw, topics), workload.Admin{Topics: topics, Every: time.Second, Timeout: draws.ClientTimeout, AddPartitions: 6}}
	})
	Rebalance(g, classic, members)
	return g.Plan
}

// Rebalance adds a consumer group with the given number of members, one of them static and one mortal.
// classic is the probability that a member uses the classic protocol.
func Rebalance(g *harness.Generator, classic float64, members int) {
	const session, heartbeat = 4 * time.Second, 200 * time.Millisecond
	g.TimeGroups("consumer", session, heartbeat)
	g.Set("group.min.session.timeout.ms", session.Milliseconds())
	g.Set("group.consumer.assignment.interval.ms", draws.OneOf(g.Rand, 0, 1000))
	ownership := &unrecorded.Ownership{}
	g.AddCheck(ownership.Violations)
	g.AddUnrecorded(func(draw *rand.Rand, topics []*actor.Topic) (actors []actor.Actor) {
		for i := range members {
			r := unrecorded.Rebalancer{
				Group: "rebalancing", Topics: topics, Classic: classic, Churn: draws.OneOf(draw, 0.02, 0.05), Mortal: i == 1,
				Session: session, Every: heartbeat, Timeout: draws.ClientTimeout, Ownership: ownership,
			}
			if i == 0 {
				r.InstanceID = "static"
			}
			actors = append(actors, r)
		}
		return actors
	})
}

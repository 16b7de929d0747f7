package scenario

import (
	"math/rand/v2"
	"time"

	"github.com/moldau/moldau/sim/workload"
)

// consumerGroups runs a group whose members all use the consumer protocol.
func consumerGroups() Scenario {
	return Scenario{
		Name: "consumer-groups", Weight: 2,
		About: "members of a consumer group leave, die and pause while partitions are added and the coordinator moves: no partition has two owners, and each has one after the heal",
		Plan:  func(d *Draw) Plan { return rebalancing(d, 0, 3+d.Rand.IntN(3)) },
	}
}

// groupMigration runs a group whose members change their protocol when they restart.
func groupMigration() Scenario {
	return Scenario{
		Name:  "group-migration",
		About: "group members restart with either protocol, so the group migrates in both directions while the coordinator moves: no partition has two owners, and each has one after the heal",
		Plan:  func(d *Draw) Plan { return rebalancing(d, OneOf(d.Rand, 0.5, 0.7), 3) },
	}
}

// rebalancing returns a plan in which partitions are added to the topics of a consumer group.
func rebalancing(d *Draw, classic float64, members int) Plan {
	g := newGenerator(d, three)
	g.Topics = replicated(d.Rand, 2, 3, 2)
	g.addClients(func(draw *rand.Rand, topics []*workload.Topic) []workload.Actor {
		return []workload.Actor{idempotent(draw, topics), workload.Admin{Topics: topics, Every: time.Second, Timeout: clientTimeout, AddPartitions: 6}}
	})
	g.rebalance(classic, members)
	return g.Plan
}

// rebalance adds a consumer group with the given number of members, one of them static and one mortal.
// classic is the probability that a member uses the classic protocol.
func (g *generator) rebalance(classic float64, members int) {
	const session, heartbeat = 4 * time.Second, 200 * time.Millisecond
	g.timeGroups("consumer", session, heartbeat)
	g.set("group.min.session.timeout.ms", session.Milliseconds())
	g.set("group.consumer.assignment.interval.ms", OneOf(g.Rand, 0, 1000))
	ownership := &workload.Ownership{}
	g.addCheck(ownership.Violations)
	g.addUnrecorded(func(draw *rand.Rand, topics []*workload.Topic) (actors []workload.Actor) {
		for i := range members {
			r := workload.Rebalancer{
				Group: "rebalancing", Topics: topics, Classic: classic, Churn: OneOf(draw, 0.02, 0.05), Mortal: i == 1,
				Session: session, Every: heartbeat, Timeout: clientTimeout, Ownership: ownership,
			}
			if i == 0 {
				r.InstanceID = "static"
			}
			actors = append(actors, r)
		}
		return actors
	})
}

package scenario

import (
	"fmt"
	"time"

	"github.com/moldau/moldau/broker/config"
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

// rebalancing returns a plan with the given number of members, one of them static and one mortal.
// classic is the probability that a member uses the classic protocol.
func rebalancing(d *Draw, classic float64, members int) Plan {
	const session, heartbeat = 4 * time.Second, 200 * time.Millisecond
	ms := func(name string, v time.Duration) config.Property {
		return config.Property{Name: name, Value: fmt.Sprint(v.Milliseconds())}
	}
	timing := []config.Property{
		ms("group.consumer.session.timeout.ms", session), ms("group.consumer.min.session.timeout.ms", session), ms("group.min.session.timeout.ms", session),
		ms("group.consumer.heartbeat.interval.ms", heartbeat), ms("group.consumer.min.heartbeat.interval.ms", heartbeat),
		ms("group.consumer.assignment.interval.ms", OneOf(d.Rand, 0, time.Second)),
	}
	nodes := three.nodeConfigs(d.Rand)
	for i := range nodes {
		nodes[i].Own = append(nodes[i].Own, timing...)
	}
	ownership := &workload.Ownership{}
	return Plan{
		Nodes: nodes, Topics: replicated(d.Rand, 2, 3, 2), Net: lan(d.Rand), Faults: d.swarm(clusterFaults...), Resettle: clusterSettings, Settle: true,
		Clients: func(topics []*workload.Topic) []workload.Actor {
			return []workload.Actor{idempotent(d.Rand, topics), workload.Admin{Topics: topics, Every: time.Second, Timeout: clientTimeout, AddPartitions: 6}}
		},
		Unrecorded: func(topics []*workload.Topic) (actors []workload.Actor) {
			for i := range members {
				r := workload.Rebalancer{
					Group: "rebalancing", Topics: topics, Classic: classic, Churn: OneOf(d.Rand, 0.02, 0.05), Mortal: i == 1,
					Session: session, Every: heartbeat, Timeout: clientTimeout, Ownership: ownership,
				}
				if i == 0 {
					r.InstanceID = "static"
				}
				actors = append(actors, r)
			}
			return actors
		},
		Violations: ownership.Violations,
	}
}

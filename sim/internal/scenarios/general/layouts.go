package general

import (
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/internal/actor/operations"
	"github.com/moldau/moldau/sim/internal/draws"
	"github.com/moldau/moldau/sim/internal/harness"
)

// Limits of the random clusters.
const (
	nodesLeast  = 3
	nodesMost   = 7
	replicasMax = 5
	racksMax    = 3
)

// anyShape draws the number of nodes and their roles.
func anyShape(draw *rand.Rand) draws.Shape {
	s := draws.Shape{Nodes: nodesLeast + draw.IntN(nodesMost-nodesLeast+1)}
	s.Voters = min(s.Nodes, draws.OneOf(draw, 1, 3, 3, 5))
	s.Dedicated = s.Nodes-s.Voters >= 2 && draw.IntN(2) == 0
	return s
}

// brokers returns the number of brokers.
func brokers(s draws.Shape) int {
	if s.Dedicated {
		return s.Nodes - s.Voters
	}
	return s.Nodes
}

// ClusterLayouts draws the numbers of nodes, replicas and racks, and the roles of the nodes.
func ClusterLayouts() harness.Scenario {
	return harness.Scenario{
		Name:  "cluster-layouts",
		About: "three to seven nodes, with or without dedicated controllers and rack-aware consumers, one to five replicas, and random faults",
		Plan: func(d *harness.Draw) harness.Plan {
			s := anyShape(d.Rand)
			replicas := 1 + d.Rand.IntN(min(replicasMax, brokers(s)))
			nodes := s.NodeConfigs(d.Rand)
			racks := d.Rand.IntN(racksMax + 1)
			if racks > 0 {
				draws.Racked(nodes, racks)
			}
			return harness.Plan{
				Nodes: nodes, Topics: draws.ReplicatedTopics(d.Rand, 1+d.Rand.IntN(2), int16(replicas), 1+d.Rand.IntN(replicas)),
				Net: draws.LAN(d.Rand), Faults: d.Swarm(draws.ClusterFaults...), Resettle: draws.ClusterSettings,
				Clients: func(topics []*actor.Topic) []actor.Actor {
					clients := append(draws.ClusterClients(d.Rand, topics), draws.MetadataReader(s.Voters))
					for i := range racks {
						clients = append(clients, draws.Neighbour(d.Rand, topics, draws.Rack(i)))
					}
					return clients
				},
			}
		},
	}
}

// ReplicasMove makes an operator reassign partitions under load.
func ReplicasMove() harness.Scenario {
	return harness.Scenario{
		Name:  "replicas-move",
		About: "an operator reassigns partitions to between one and four replicas, under load and while nodes fail",
		Plan: func(d *harness.Draw) harness.Plan {
			return harness.Plan{
				Nodes: draws.FiveNodes.NodeConfigs(d.Rand), Topics: draws.ReplicatedTopics(d.Rand, 2, 3, 0), Net: draws.LAN(d.Rand), Resettle: draws.ClusterSettings,
				Faults:  d.Swarm("kill", "power", "stop", "pause", "kill-at", "net-delay", "net-partition", "net-isolated", "disk-slow", "disk-hang"),
				Clients: draws.Clients(d.Rand, draws.ClusterClients, draws.MetadataReader(draws.FiveNodes.Voters)),
				Script:  moveReplicas,
			}
		},
	}
}

// moveReplicas reassigns one partition after another to random replicas. It does not wait for a
// reassignment to complete.
func moveReplicas(s *harness.Stage) {
	operator := operations.NewOperator(s.Env("move"), harness.OperatorWait)
	defer operator.Close()
	for s.Next(s.Between(500*time.Millisecond, 3*time.Second)) {
		topic := s.Topics[s.Rand.IntN(len(s.Topics))]
		partition := s.Rand.Int32N(topic.Partitions())
		replicas := s.AnyReplicas(1 + s.Rand.IntN(len(s.World.Nodes())-1))
		s.World.Trace("inject", fmt.Sprintf("replicas-move: %s/%d to %v", topic.Spec.Name, partition, replicas))
		if err := operator.Reassign(topic, partition, replicas); err != nil {
			s.World.Trace("operator", err.Error())
		}
	}
}

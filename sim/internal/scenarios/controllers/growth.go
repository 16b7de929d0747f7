package controllers

import (
	"fmt"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/internal/actor/operations"
	"github.com/moldau/moldau/sim/internal/draws"
	"github.com/moldau/moldau/sim/internal/harness"
	"github.com/moldau/moldau/sim/internal/world"
)

// grown is the final number of nodes.
const grown = 3

// ClusterGrows grows a cluster from one node to three.
func ClusterGrows() harness.Scenario {
	return harness.Scenario{
		Name:  "cluster-grows",
		About: "one node grows to three under load: two nodes join, become voters and receive replicas, and then any node may fail",
		Plan: func(d *harness.Draw) harness.Plan {
			topics := draws.ReplicatedTopics(d.Rand, 2, 1, 0) // min.insync.replicas follows the number of replicas
			topics[0].Partitions = 1
			return harness.Plan{
				FullSize: true,
				Nodes:    joining(d), Later: grown - 1, Topics: topics, Net: draws.LAN(d.Rand), Faults: d.Swarm("net-delay", "disk-slow"), Script: grow,
				Clients: func(topics []*actor.Topic) []actor.Actor {
					return append(draws.ClusterClients(d.Rand, topics), draws.Prober(topics[0]), draws.MetadataReader(grown))
				},
			}
		},
	}
}

// joining returns a node that starts alone, and nodes that join its cluster.
func joining(d *harness.Draw) (nodes []world.NodeConfig) {
	for id := int32(1); id <= grown; id++ {
		own := []config.Property{{Name: "group.initial.rebalance.delay.ms", Value: "500"}}
		if id > 1 {
			own = append(own, config.Property{Name: "controller.quorum.bootstrap.servers", Value: draws.ControllerAddress(1)})
		}
		nodes = append(nodes, world.NodeConfig{ID: id, Own: own, Settings: draws.ClusterSettings(d.Rand)})
	}
	return nodes
}

// grow adds the other nodes one at a time while processes crash. When all replicas are in sync, it
// crashes arbitrary nodes.
func grow(s *harness.Stage) {
	operator := operations.NewOperator(s.Env("grow"), harness.OperatorWait)
	defer operator.Close()
	nodes := s.World.Nodes()
	for i, n := range nodes[1:] {
		s.SleepAbout(harness.SceneFirst)
		s.World.Trace("inject", "cluster-grows: "+n.Host+" joins")
		s.Start(n)
		if s.Rand.IntN(2) == 0 {
			s.RestartOne(nodes[:i+2])
		}
		s.Retry(func() error { return operator.AddVoter(n.ID) })
	}
	for _, topic := range s.Topics {
		for partition := range topic.Partitions() {
			s.Retry(func() error { return operator.Reassign(topic, partition, []int32{1, 2, 3}) })
		}
	}
	s.Retry(func() error {
		if _, inSync := operator.Replicas(s.Topics[0], 0); len(inSync) < grown {
			return fmt.Errorf("the ISR is %v", inSync)
		}
		return nil
	})
	s.Repeat(func() {
		n := nodes[s.Rand.IntN(len(nodes))]
		s.Available(s.Topics[0], 0, n.Host+" went down", harness.AvailableMax)
		s.RestartOne([]*world.Node{n})
	})
}

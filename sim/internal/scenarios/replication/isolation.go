package replication

import (
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/net/simnet"
	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/internal/draws"
	"github.com/moldau/moldau/sim/internal/harness"
	"github.com/moldau/moldau/sim/internal/world"
)

// BareMajority stops two of five nodes, the most that the cluster tolerates.
func BareMajority() harness.Scenario {
	return harness.Scenario{
		Name:    "bare-majority",
		About:   "with five nodes and five replicas, the leader and one other node are temporarily offline: the remaining three continue, even if some of them lagged",
		Resumes: harness.ResumesSoon, Strikes: harness.FirstFaultBy,
		Plan: func(d *harness.Draw) harness.Plan {
			topics := draws.Synced(draws.ReplicatedTopics(d.Rand, 2, 5, 3))
			topics[0].Partitions = 1
			return harness.Plan{
				Nodes: draws.Shape{Nodes: 5, Voters: 5, Groups: 5}.NodeConfigs(d.Rand), Topics: topics, Net: draws.LAN(d.Rand),
				Clients: func(topics []*actor.Topic) []actor.Actor {
					return append(draws.ClusterClients(d.Rand, topics), draws.Prober(topics[0]))
				},
				Script: func(s *harness.Stage) {
					s.Repeat(func() {
						leader, nodes := s.Leader(s.Topics[0], 0), s.World.Nodes()
						other := nodes[s.Rand.IntN(len(nodes))]
						s.World.Trace("inject", "bare-majority: without "+leader.Host+" and "+other.Host)
						release := s.Keep([]*world.Node{leader, other})
						s.Available(s.Topics[0], 0, leader.Host+", the leader, and "+other.Host+" were gone", harness.AvailableMax)
						leader.Kill()
						other.PowerLoss()
						s.Apart()
						release()
						s.StartAll()
						s.World.Await(leader.Ready(), harness.RestartWait)
						s.World.Await(other.Ready(), harness.RestartWait)
					})
				},
			}
		},
	}
}

// LeaderIsolated isolates a partition's leader from all hosts, or only from the other nodes so that
// clients still reach it.
func LeaderIsolated() harness.Scenario {
	return harness.Scenario{
		Name:    "leader-isolated",
		About:   "the leader is isolated from all hosts or only from the other nodes: another replica soon takes over, and no acknowledged record is lost",
		Resumes: harness.ResumesSoon, Strikes: harness.FirstFaultBy,
		Plan: calmScenes(func(s *harness.Stage) {
			leader := s.Leader(s.Topics[0], 0)
			s.World.Trace("inject", "leader-isolated: "+leader.Host)
			s.Available(s.Topics[0], 0, leader.Host+", the leader, was cut off", harness.AvailableMax)
			if s.Rand.IntN(2) == 0 {
				s.World.Fabric.Isolate(leader.Host)
				s.Apart()
				s.World.Fabric.Rejoin(leader.Host)
				return
			}
			cutOff(s, leader)
		}),
	}
}

// calmScenes returns a Scenario.Plan that plays a scene repeatedly on a CalmCluster.
func calmScenes(scene func(*harness.Stage)) func(*harness.Draw) harness.Plan {
	return func(d *harness.Draw) harness.Plan {
		return harness.CalmCluster(d, func(s *harness.Stage) { s.Repeat(func() { scene(s) }) })
	}
}

// cutOff temporarily isolates a node from the other nodes.
func cutOff(s *harness.Stage, n *world.Node) {
	for _, other := range s.Others(n) {
		s.World.Fabric.Partition(n.Host, other)
	}
	s.Apart()
	for _, other := range s.Others(n) {
		s.World.Fabric.Heal(n.Host, other)
	}
}

// ControllerMinority blocks all traffic from the other nodes to the active controller. Half of the
// time, they still receive its messages.
func ControllerMinority() harness.Scenario {
	return harness.Scenario{
		Name: "controller-minority", Strikes: harness.FirstFaultBy,
		About: "the active controller receives nothing from the other nodes, but clients reach it: it resigns, and its uncommitted decisions have no effect",
		Plan: func(d *harness.Draw) harness.Plan {
			return harness.BusyQuorum(d, func(s *harness.Stage) {
				controller, cut := s.Controller(), s.World.Fabric.Partition
				if s.Rand.IntN(2) == 0 {
					cut = s.World.Fabric.PartitionOneWay
				}
				s.World.Trace("inject", "controller-minority: "+controller.Host)
				s.Available(s.Topics[0], 0, controller.Host+", the active controller, was cut off from the other nodes", harness.AvailableMax)
				for _, other := range s.Others(controller) {
					cut(other, controller.Host)
				}
				if s.Apart() && s.InOffice(controller) {
					s.Leave(history.Leftover{What: "controllers that stayed active without a majority", Count: 1})
				}
				for _, other := range s.Others(controller) {
					s.World.Fabric.Heal(controller.Host, other)
				}
			})
		},
	}
}

// OneWayPartitions blocks links between nodes in only one direction.
func OneWayPartitions() harness.Scenario {
	return harness.Scenario{
		Name:  "one-way-partitions",
		About: "links between nodes are blocked in one direction: leaders and controllers can send but not receive",
		Plan: calmScenes(func(s *harness.Stage) {
			nodes := s.World.Nodes()
			from := nodes[s.Rand.IntN(len(nodes))]
			to := s.Others(from)
			if s.Rand.IntN(2) == 0 {
				to = to[:1]
			}
			s.World.Trace("inject", "one-way-partitions: "+from.Host)
			back := s.Rand.IntN(2) == 0
			for _, other := range to {
				if back {
					s.World.Fabric.PartitionOneWay(other, from.Host)
				} else {
					s.World.Fabric.PartitionOneWay(from.Host, other)
				}
			}
			s.Apart()
			for _, other := range to {
				s.World.Fabric.Heal(from.Host, other)
			}
		}),
	}
}

// packetBytes is more than a heartbeat needs, and less than a fetch response with the records of a few seconds.
const packetBytes = 1400

// SlowFollower blocks only the link between the leader and one follower, or only its large writes.
func SlowFollower() harness.Scenario {
	return harness.Scenario{
		Name:    "slow-follower",
		About:   "one follower is partitioned from its leader, but both reach the controller: the leader removes it from the ISR after the lag limit",
		Resumes: harness.ResumesAfterLag,
		Plan: calmScenes(func(s *harness.Stage) {
			leader := s.Leader(s.Topics[0], 0)
			if leader == s.Controller() {
				return // the follower would lose the controller, too
			}
			others := s.Others(leader)
			follower := others[s.Rand.IntN(len(others))]
			if follower == s.Controller().Host {
				return
			}
			s.World.Trace("inject", "slow-follower: "+leader.Host+" "+follower)
			s.Available(s.Topics[0], 0, follower+" was cut off from "+leader.Host+", the leader", harness.LaggingMax)
			if s.Rand.IntN(2) == 0 {
				s.World.Fabric.Partition(leader.Host, follower)
			} else {
				defer s.Injector.Site("script", leader).Link(leader.Host, follower, func(l *simnet.Link) { l.WriteBytesMax = packetBytes })()
				s.World.Fabric.HalfOpen(leader.Host, follower)
			}
			s.World.Sleep(s.Between(harness.LaggingMax, 2*harness.LaggingMax), s.Stop)
			s.World.Fabric.Heal(leader.Host, follower)
		}),
	}
}

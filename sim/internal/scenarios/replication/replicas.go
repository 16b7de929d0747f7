package replication

import (
	"time"

	"github.com/moldau/moldau/sim/internal/draws"
	"github.com/moldau/moldau/sim/internal/harness"
	"github.com/moldau/moldau/sim/workload"
)

// uncleanly returns a scenario in which the last ISR member fails while a replica outside the ISR
// is available.
func uncleanly(name, about string, allowed bool) harness.Scenario {
	return harness.Scenario{
		Name: name, About: about,
		Plan: func(d *harness.Draw) harness.Plan {
			topics := draws.ReplicatedTopics(d.Rand, 2, 3, draws.OneOf(d.Rand, 1, 2))
			for i := range topics {
				topics[i].Unclean, topics[i].Partitions = allowed, 1
			}
			return harness.Plan{
				Nodes: draws.FourNodes.NodeConfigs(d.Rand), Topics: topics, Net: draws.LAN(d.Rand), Faults: d.Swarm("net-delay", "disk-slow"),
				Clients: func(topics []*workload.Topic) []workload.Actor { return draws.ClusterClients(d.Rand, topics) },
				Script:  func(s *harness.Stage) { s.Repeat(func() { leaveBehind(s) }) },
			}
		},
	}
}

// leaveBehind isolates a broker until it has left all ISRs, kills the other brokers, and then
// reconnects it.
func leaveBehind(s *harness.Stage) {
	brokers := s.World.Nodes()[1:]
	behind := brokers[s.Rand.IntN(len(brokers))]
	s.World.Trace("inject", "left behind: "+behind.Host)
	s.World.Fabric.Isolate(behind.Host)
	s.World.Sleep(s.Between(time.Second, 3*time.Second), s.Stop)
	for _, n := range brokers {
		if n != behind {
			n.Kill()
		}
	}
	s.World.Fabric.Rejoin(behind.Host)
	s.World.Sleep(s.Between(time.Second, 4*time.Second), s.Stop)
	s.StartAll()
}

func UncleanAllowed() harness.Scenario {
	return uncleanly("unclean-allowed", "all brokers fail except one that is out of sync, and unclean election is enabled: the replicas still converge on one log", true)
}

func UncleanForbidden() harness.Scenario {
	return uncleanly("unclean-forbidden", "all brokers fail except one that is out of sync, and unclean election is disabled: nothing is lost", false)
}

// wiped has six brokers, three of which return with empty disks, one after another.
var wiped = draws.Shape{Nodes: 6, Voters: 3}

// DiskLost permanently destroys the disk of one broker at a time.
func DiskLost() harness.Scenario {
	return harness.Scenario{
		Name:  "disk-lost",
		About: "a broker's disk is replaced with an empty one: the broker replicates everything again, and nothing is lost",
		Plan: func(d *harness.Draw) harness.Plan {
			return harness.Plan{
				Nodes: wiped.NodeConfigs(d.Rand), Topics: draws.ReplicatedTopics(d.Rand, 2, 3, 2), Net: draws.LAN(d.Rand), Faults: d.Swarm("net-delay", "disk-slow"),
				CopiesLostMax: 1,
				Clients:       func(topics []*workload.Topic) []workload.Actor { return draws.ClusterClients(d.Rand, topics) },
				Script: func(s *harness.Stage) {
					for s.Next(s.Between(5*time.Second, 10*time.Second)) {
						n := s.World.Nodes()[wiped.Voters+s.Rand.IntN(wiped.Nodes-wiped.Voters)]
						s.World.Trace("inject", "disk-lost: "+n.Host)
						n.PowerLoss()
						s.Wipe(n)
						s.World.Sleep(s.Between(0, 2*time.Second), s.Stop)
						s.StartAll()
						s.World.Await(n.Ready(), harness.RestartWait)
					}
				},
			}
		},
	}
}

// BitRotOneReplica corrupts the logs of one node.
func BitRotOneReplica() harness.Scenario {
	return harness.Scenario{
		Name:  "bit-rot-one-replica",
		About: "bits in one node's logs flip permanently: the node detects it, or a client does and the operator removes the replica, and the node replicates the lost data",
		Plan: func(d *harness.Draw) harness.Plan {
			p := harness.CalmCluster(d, func(s *harness.Stage) {
				n := s.World.Nodes()[s.Rand.IntN(len(s.World.Nodes()))]
				rot, kill := draws.Faults("disk-rot")[0], draws.Faults("kill")[0]
				for s.Next(s.Between(2*time.Second, 5*time.Second)) {
					rot.Strike(s.Injector.Site(rot.Name, n))
					if s.Rand.IntN(3) == 0 {
						kill.Strike(s.Injector.Site(kill.Name, n))
					}
				}
			})
			p.CopiesLostMax = 1
			return p
		},
	}
}

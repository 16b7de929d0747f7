package replication

import (
	"time"

	"github.com/moldau/moldau/sim/internal/draws"
	"github.com/moldau/moldau/sim/internal/harness"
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
				Nodes: draws.FourNodes.NodeConfigs(d.Rand), Topics: topics, Net: draws.LAN(d.Rand), Faults: d.Swarm("net-delay", "disk-slow"), Diverges: allowed,
				Clients: draws.Clients(d.Rand, draws.ClusterClients),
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
	s := uncleanly("unclean-allowed", "all brokers fail except one that is out of sync, and unclean election is enabled: the replicas still converge on one log", true)
	s.Weight = 8 // its runs are cheap, and few others truncate committed records
	return s
}

func UncleanForbidden() harness.Scenario {
	return uncleanly("unclean-forbidden", "all brokers fail except one that is out of sync, and unclean election is disabled: nothing is lost", false)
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

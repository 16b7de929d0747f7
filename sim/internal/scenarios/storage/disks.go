package storage

import (
	"time"

	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/internal/draws"
	"github.com/moldau/moldau/sim/internal/harness"
	"github.com/moldau/moldau/sim/internal/workload"
	"github.com/moldau/moldau/sim/internal/world"
)

// DiskFull fills the disk and later frees the space.
func DiskFull() harness.Scenario {
	return harness.Scenario{
		Name:  "disk-full",
		About: "the disk is temporarily full: appends are rejected and resume afterwards, and all other requests continue",
		Plan: func(d *harness.Draw) harness.Plan {
			return harness.Plan{
				Nodes: draws.OneNode(d.Rand), Topics: draws.Topics(d.Rand, 2), Net: draws.AnyNet(d.Rand), Resettle: draws.Settings,
				Faults: d.Swarm("kill", "kill-at", "stop", "power", "disk-slow").With(draws.FrequentFaults(5*time.Second, "disk-full")...),
				Clients: func(topics []*actor.Topic) []actor.Actor {
					return append(draws.WritersAndReader(d.Rand, topics), draws.Member(d.Rand, "g", topics),
						workload.Admin{Topics: topics, Every: 2 * time.Second, Timeout: draws.ClientTimeout, DeleteRecords: true, Configs: true})
				},
			}
		},
	}
}

// CopyOnWriteFull is DiskFull on a file system that needs space to overwrite.
func CopyOnWriteFull() harness.Scenario {
	return harness.Scenario{
		Name:  "copy-on-write-full",
		About: "the disk is temporarily full and even overwrites fail: the log directory stays online",
		Plan: func(d *harness.Draw) harness.Plan {
			plan := DiskFull().Plan(d)
			plan.Nodes[0].CopyOnWrite = true
			return plan
		},
	}
}

// FullLeader fills the disk of a leader whose followers have space.
func FullLeader() harness.Scenario {
	return harness.Scenario{
		Name:    "full-leader",
		About:   "the leader's disk is temporarily full: another replica takes over and removes the old leader from the ISR after the lag limit",
		Resumes: harness.ResumesAfterLag,
		Plan: func(d *harness.Draw) harness.Plan {
			return harness.CalmCluster(d, func(s *harness.Stage) {
				s.Repeat(func() {
					leader := s.Leader(s.Topics[0], 0)
					if leader == nil {
						return
					}
					s.World.Trace("inject", "full-leader: "+leader.Host)
					// Reserved space still accepts records for a while, so the guarantee is announced again later.
					for _, wait := range []time.Duration{time.Second, harness.LaggingMax} {
						keepFull(s, leader, wait)
						s.Available(s.Topics[0], 0, leader.Host+"'s disk, the leader's, was full", harness.LaggingMax)
					}
					keepFull(s, leader, s.Between(harness.LaggingMax, 2*harness.LaggingMax))
					leader.Disk.Relieve()
				})
			})
		},
	}
}

// keepFull fills a node's disk, and for the given time also fills the space that the node frees.
func keepFull(s *harness.Stage, n *world.Node, d time.Duration) {
	const every = 100 * time.Millisecond
	for range d/every + 1 {
		n.Disk.Fill(0)
		if !s.World.Sleep(every, s.Stop) {
			return
		}
	}
}

// DiskErrors makes the disks of a cluster fail individual calls.
func DiskErrors() harness.Scenario {
	return harness.Scenario{
		Name:  "disk-errors",
		About: "the disks of three nodes occasionally fail reads, writes and syncs, including those of the metadata: nothing is lost, and a node whose directory went offline catches up",
		Plan: func(d *harness.Draw) harness.Plan {
			nodes := draws.ThreeNodes.NodeConfigs(d.Rand)
			for i := range nodes {
				nodes[i].LogDirs = []string{"d1", "d2"}[:1+d.Rand.IntN(2)]
			}
			return harness.Plan{
				Nodes: nodes, Topics: draws.ReplicatedTopics(d.Rand, 2, 3, 2), Net: draws.LAN(d.Rand), Resettle: draws.ClusterSettings,
				Faults: d.Swarm("kill", "power", "stop", "net-delay", "disk-slow", "disk-flip").
					With(draws.FrequentFaults(draws.DiskFaultEvery, draws.DiskErrorFaults[:]...)...),
				Clients: draws.Clients(d.Rand, draws.ClusterClients, draws.MetadataReader(draws.ThreeNodes.Voters)),
			}
		},
	}
}

// TwoDirs fails one of several log directories while the others keep serving.
func TwoDirs() harness.Scenario {
	return harness.Scenario{
		Name:  "two-dirs",
		About: "two or three log directories, of which one at a time fails, hangs or is temporarily unplugged",
		Plan: func(d *harness.Draw) harness.Plan {
			dirs := []string{"d1", "d2", "d3"}[:2+d.Rand.IntN(2)]
			topics := draws.Topics(d.Rand, 3)
			for i := range topics {
				topics[i].Partitions += 2
			}
			return harness.Plan{
				Nodes:  []world.NodeConfig{{ID: 1, LogDirs: dirs, Settings: draws.Settings(d.Rand)}},
				Topics: topics, Net: draws.AnyNet(d.Rand), Resettle: draws.Settings,
				Faults: d.Swarm("kill", "power", "stop", "disk-read-error", "disk-write-error", "disk-name-error", "disk-hang").
					With(draws.Faults("disk-lost")...),
				Clients: func(topics []*actor.Topic) []actor.Actor {
					return append(draws.WritersAndReader(d.Rand, topics), draws.Member(d.Rand, "g", topics),
						workload.Admin{Topics: topics, Every: 2 * time.Second, Timeout: draws.ClientTimeout, AddPartitions: 6})
				},
			}
		},
	}
}

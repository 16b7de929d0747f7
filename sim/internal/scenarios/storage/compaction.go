package storage

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/net/simnet"
	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/internal/draws"
	"github.com/moldau/moldau/sim/internal/harness"
	"github.com/moldau/moldau/sim/internal/workload"
	"github.com/moldau/moldau/sim/internal/world"
)

// forgetting makes compacted topics with one replica delete tombstones, and sometimes old records.
func forgetting(draw *rand.Rand, topics []actor.TopicSpec) []actor.TopicSpec {
	for i := range topics {
		topics[i].TombstonesMs = draws.OneOf[int64](draw, 0, 1000, 8000, draws.TombstonesLast)
		if draw.IntN(3) == 0 {
			topics[i].RetentionMs, topics[i].RetentionBytes = draws.OneOf[int64](draw, -1, 6_000, 20_000), draws.OneOf[int64](draw, 10_000, 50_000)
		}
	}
	return topics
}

// recreator draws an admin client that repeatedly deletes a compacted topic and recreates it with
// the same name. No state of the old log may apply to the new log.
func recreator(draw *rand.Rand) workload.Admin {
	spec := draws.Compacted(draw, draws.SyncedTopics(draw, 1))[0]
	spec.Name, spec.Partitions, spec.LagMs, spec.TombstonesMs = "anew", 1, 0, draws.OneOf[int64](draw, 0, 500)
	spec.Keys, spec.Tombstones = draws.OneOf(draw, 0, 500), 3
	return workload.Admin{Every: draws.PaceLeast / 2, Timeout: draws.ClientTimeout, Churn: spec, SameName: true, Steps: draws.OneOf(draw, 30, 120)}
}

// Compaction interrupts the log cleaner at any call.
func Compaction() harness.Scenario {
	return harness.Scenario{
		Name: "compaction",
		About: "logs are compacted, some with retention, while clients use them and the node is killed or loses power at any call; " +
			"tombstones expire, and a topic is deleted and recreated with the same name",
		Plan: func(d *harness.Draw) harness.Plan {
			nodes := draws.OneNode(d.Rand)
			draws.Cleaning(d.Rand, nodes)
			nodes[0].Own = append(nodes[0].Own, config.Property{Name: "log.retention.check.interval.ms", Value: draws.OneOf(d.Rand, "300", "2000")})
			return harness.Plan{
				Nodes: nodes, Topics: forgetting(d.Rand, draws.Compacted(d.Rand, draws.SyncedTopics(d.Rand, 2))), Net: draws.AnyNet(d.Rand),
				Faults: d.Swarm(slices.Concat([]string{"kill", "power", "kill-at", "crash-loop", "kill-recovery", "disk-slow", "disk-full"}, draws.NetworkFaults[:])...),
				Clients: func(topics []*actor.Topic) []actor.Actor {
					return append(draws.WritersAndReader(d.Rand, topics), draws.SessionConsumer(d.Rand, topics), recreator(d.Rand))
				},
			}
		},
	}
}

// CompactedReplicas makes replicas compact independently, at different times, while leadership
// changes.
func CompactedReplicas() harness.Scenario {
	return harness.Scenario{
		Name:   "compacted-replicas",
		Weight: 3,
		About:  "each replica compacts its own log while leaders fail: a returning replica resumes within a range that the leader has compacted",
		Plan: func(d *harness.Draw) harness.Plan {
			nodes := draws.ThreeNodes.NodeConfigs(d.Rand)
			draws.Cleaning(d.Rand, nodes)
			return harness.Plan{
				Nodes: nodes, Topics: draws.Compacted(d.Rand, draws.ReplicatedTopics(d.Rand, 2, 3, 2)), Net: draws.LAN(d.Rand), Faults: d.Swarm(draws.ClusterFaults...),
				Clients: draws.Clients(d.Rand, draws.ClusterClients),
			}
		},
	}
}

// CompactedDiskLost makes a broker copy a log from two leaders, of which only the second has compacted it.
// The leaders remove tombstones independently, as older releases do.
func CompactedDiskLost() harness.Scenario {
	return harness.Scenario{
		Name:  "compacted-disk-lost",
		About: "a broker refills a replaced disk, and its next leader has removed tombstones whose records it has already copied: no deleted record returns",
		Plan: func(d *harness.Draw) harness.Plan {
			nodes := draws.Shape{Nodes: 4, Voters: 1, Dedicated: true}.NodeConfigs(d.Rand)
			draws.Cleaning(d.Rand, nodes)
			for i := range nodes {
				nodes[i].Settings.Tuning.CleansAlone = true
				nodes[i].Own = append(nodes[i].Own,
					config.Property{Name: "log.cleaner.enable", Value: fmt.Sprint(i != 1)},
					config.Property{Name: "replica.fetch.max.bytes", Value: "1000"},
					config.Property{Name: "leader.imbalance.check.interval.seconds", Value: "1"},
				)
			}
			topics := draws.Compacted(d.Rand, draws.ReplicatedTopics(d.Rand, 1, 3, 2))
			topics[0].Partitions, topics[0].Durability = 3, history.DurabilitySync
			topics[0].Keys, topics[0].Tombstones, topics[0].TombstonesMs, topics[0].LagMs = 500, 2, 0, 0
			return harness.Plan{
				Nodes: nodes, Topics: topics, Net: draws.LAN(d.Rand), Faults: d.Swarm("net-fragments"), CopiesLostMax: 1, FullSize: true,
				Clients: func(topics []*actor.Topic) []actor.Actor {
					steady := workload.Producer{
						Topics: topics, Acks: -1, RecordsMax: 3, ValueBytes: 32, PartsMax: 3, InFlight: 1, Every: 40 * time.Millisecond, Timeout: draws.ClientTimeout,
					}
					return []actor.Actor{steady, draws.Consumer(d.Rand, topics)}
				},
				Script: func(s *harness.Stage) {
					for s.Next(s.Between(5*time.Second, 8*time.Second)) {
						refillFromTwo(s, s.World.Nodes()[2+s.Rand.IntN(2)], s.World.Nodes()[1])
					}
				},
			}
		},
	}
}

// refillFromTwo replaces the disks of n, and stops the broker first while n slowly copies its logs.
func refillFromTwo(s *harness.Stage, n, first *world.Node) {
	s.World.Trace("inject", "disk-lost: "+n.Host)
	n.PowerLoss()
	s.Wipe(n)
	undo := s.Link(first, n, func(l *simnet.Link) { l.Delay = 100 * time.Millisecond })
	s.Start(n)
	s.SleepAbout(harness.UntilFenced)
	first.Kill()
	undo()
	s.SleepAbout(harness.AWhile)
	s.HealAll()
}

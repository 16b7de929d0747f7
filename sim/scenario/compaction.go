package scenario

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/net/simnet"
	"github.com/moldau/moldau/sim/workload"
	"github.com/moldau/moldau/sim/world"
)

// cleaning makes the nodes compact small segments continuously. Larger segments roll early when
// most of their records are obsolete.
func cleaning(draw *rand.Rand, nodes []world.NodeConfig) {
	size, backoff := OneOf[int64](draw, 2<<10, 8<<10), OneOf(draw, "50", "400")
	for i := range nodes {
		nodes[i].Settings.Tuning.SegmentBytesMax = size
		if size > 2<<10 {
			nodes[i].Settings.Tuning.DeadBytesMin = 200
		}
		nodes[i].Own = append(nodes[i].Own, config.Property{Name: "log.cleaner.backoff.ms", Value: backoff})
	}
}

// tombstonesLast is a delete.retention.ms value that is longer than any run.
const tombstonesLast = 3600_000

// compacted makes the topics compacted, some with a compaction lag. Most tombstones expire during the run.
func compacted(draw *rand.Rand, topics []workload.TopicSpec) []workload.TopicSpec {
	for i := range topics {
		topics[i].Compacted, topics[i].LagMs = true, OneOf[int64](draw, 0, 0, 2000)
		topics[i].Tombstones, topics[i].TombstonesMs = OneOf(draw, 2, 6), OneOf[int64](draw, 0, 1000, tombstonesLast)
		topics[i].RetentionMs, topics[i].RetentionBytes = -1, -1
		topics[i].Configs = map[string]string{"min.cleanable.dirty.ratio": OneOf(draw, "0", "0.3"), "file.delete.delay.ms": OneOf(draw, "0", "1000")}
	}
	return topics
}

// forgetting makes compacted topics with one replica delete tombstones, and sometimes old records.
func forgetting(draw *rand.Rand, topics []workload.TopicSpec) []workload.TopicSpec {
	for i := range topics {
		topics[i].TombstonesMs = OneOf[int64](draw, 0, 1000, 8000, tombstonesLast)
		if draw.IntN(3) == 0 {
			topics[i].RetentionMs, topics[i].RetentionBytes = OneOf[int64](draw, -1, 6_000, 20_000), OneOf[int64](draw, 10_000, 50_000)
		}
	}
	return topics
}

// recreator draws an admin client that repeatedly deletes a compacted topic and recreates it with
// the same name. No state of the old log may apply to the new log.
func recreator(draw *rand.Rand) workload.Admin {
	spec := compacted(draw, synced(draw, 1))[0]
	spec.Name, spec.Partitions, spec.LagMs, spec.TombstonesMs = "anew", 1, 0, OneOf[int64](draw, 0, 500)
	spec.Keys, spec.Tombstones = OneOf(draw, 0, 500), 3
	return workload.Admin{Every: paceLeast / 2, Timeout: clientTimeout, Churn: spec, SameName: true, Steps: OneOf(draw, 30, 120)}
}

// compaction interrupts the log cleaner at any call.
func compaction() Scenario {
	return Scenario{
		Name: "compaction",
		About: "logs are compacted, some with retention, while clients use them and the node is killed or loses power at any call; " +
			"tombstones expire, and a topic is deleted and recreated with the same name",
		Plan: func(d *Draw) Plan {
			nodes := oneNode(d.Rand)
			cleaning(d.Rand, nodes)
			nodes[0].Own = append(nodes[0].Own, config.Property{Name: "log.retention.check.interval.ms", Value: OneOf(d.Rand, "300", "2000")})
			return Plan{
				Nodes: nodes, Topics: forgetting(d.Rand, compacted(d.Rand, synced(d.Rand, 2))), Net: anyNet(d.Rand),
				Faults: d.swarm(slices.Concat([]string{"kill", "power", "kill-at", "crash-loop", "kill-recovery", "disk-slow", "disk-full"}, networkFaults[:])...),
				Clients: func(topics []*workload.Topic) []workload.Actor {
					return []workload.Actor{idempotent(d.Rand, topics), plain(d.Rand, topics), reader(d.Rand, topics), sessions(d.Rand, topics), recreator(d.Rand)}
				},
			}
		},
	}
}

// compactedReplicas makes replicas compact independently, at different times, while leadership
// changes.
func compactedReplicas() Scenario {
	return Scenario{
		Name:   "compacted-replicas",
		Weight: 3,
		About:  "each replica compacts its own log while leaders fail: a returning replica resumes within a range that the leader has compacted",
		Plan: func(d *Draw) Plan {
			nodes := three.nodeConfigs(d.Rand)
			cleaning(d.Rand, nodes)
			return Plan{
				Nodes: nodes, Topics: compacted(d.Rand, replicated(d.Rand, 2, 3, 2)), Net: lan(d.Rand), Faults: d.swarm(clusterFaults...),
				Clients: func(topics []*workload.Topic) []workload.Actor { return clusterClients(d.Rand, topics) },
			}
		},
	}
}

// compactedDiskLost makes a broker copy a log from two leaders, of which only the second has compacted it.
// The leaders remove tombstones independently, as older releases do.
func compactedDiskLost() Scenario {
	return Scenario{
		Name:  "compacted-disk-lost",
		About: "a broker refills a replaced disk, and its next leader has removed tombstones whose records it has already copied: no deleted record returns",
		Plan: func(d *Draw) Plan {
			nodes := shape{nodes: 4, voters: 1, dedicated: true}.nodeConfigs(d.Rand)
			cleaning(d.Rand, nodes)
			for i := range nodes {
				nodes[i].Settings.Tuning.CleansAlone = true
				nodes[i].Own = append(nodes[i].Own,
					config.Property{Name: "log.cleaner.enable", Value: fmt.Sprint(i != 1)},
					config.Property{Name: "replica.fetch.max.bytes", Value: "1000"},
					config.Property{Name: "leader.imbalance.check.interval.seconds", Value: "1"},
				)
			}
			topics := compacted(d.Rand, replicated(d.Rand, 1, 3, 2))
			topics[0].Partitions, topics[0].Durability = 3, history.DurabilitySync
			topics[0].Keys, topics[0].Tombstones, topics[0].TombstonesMs, topics[0].LagMs = 500, 2, 0, 0
			return Plan{
				Nodes: nodes, Topics: topics, Net: lan(d.Rand), Faults: d.swarm("net-fragments"), CopiesLostMax: 1, FullSize: true,
				Clients: func(topics []*workload.Topic) []workload.Actor {
					steady := workload.Producer{
						Topics: topics, Acks: -1, RecordsMax: 3, ValueBytes: 32, PartsMax: 3, InFlight: 1, Every: 40 * time.Millisecond, Timeout: clientTimeout,
					}
					return []workload.Actor{steady, reader(d.Rand, topics)}
				},
				Script: func(s *Stage) {
					for s.next(s.between(5*time.Second, 8*time.Second)) {
						s.refillFromTwo(s.World.Nodes()[2+s.Rand.IntN(2)], s.World.Nodes()[1])
					}
				},
			}
		},
	}
}

// refillFromTwo replaces the disks of n, and stops the broker first while n slowly copies its logs.
func (s *Stage) refillFromTwo(n, first *world.Node) {
	s.World.Trace("inject", "disk-lost: "+n.Host)
	n.PowerLoss()
	s.wipe(n)
	undo := s.link(first, n, func(l *simnet.Link) { l.Delay = 100 * time.Millisecond })
	s.begin(n)
	s.sleepAbout(fenced)
	first.Kill()
	undo()
	s.sleepAbout(while)
	s.healAll()
}

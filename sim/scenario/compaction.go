package scenario

import (
	"math/rand/v2"
	"slices"

	"github.com/moldau/moldau/broker/config"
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

// compacted makes the topics compacted, some with a compaction lag. Their tombstones never expire.
func compacted(draw *rand.Rand, topics []workload.TopicSpec) []workload.TopicSpec {
	for i := range topics {
		topics[i].Compacted, topics[i].LagMs = true, OneOf[int64](draw, 0, 0, 2000)
		topics[i].Tombstones, topics[i].TombstonesMs = OneOf(draw, 2, 6), tombstonesLast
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

package draws

import (
	"math/rand/v2"
	"strconv"

	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/actor"
)

// SyncedTopics draws n topics with unlimited retention and durability sync.
func SyncedTopics(draw *rand.Rand, n int) []actor.TopicSpec { return Synced(Topics(draw, n)) }

// Synced gives topics the durability sync.
func Synced(specs []actor.TopicSpec) []actor.TopicSpec {
	for i := range specs {
		specs[i].Durability = history.DurabilitySync
	}
	return specs
}

// ReplicatedTopics draws n topics with unlimited retention and the given replication factor.
func ReplicatedTopics(draw *rand.Rand, n int, replicas int16, minInsync int) []actor.TopicSpec {
	specs := Topics(draw, n)
	for i := range specs {
		specs[i].Replicas, specs[i].MinInsync = replicas, minInsync
	}
	return specs
}

// TombstonesLast is a delete.retention.ms value that is longer than any run.
const TombstonesLast = 3600_000

// Compacted makes the topics compacted, some with a compaction lag. Most tombstones expire during the run.
func Compacted(draw *rand.Rand, topics []actor.TopicSpec) []actor.TopicSpec {
	for i := range topics {
		topics[i].Compacted, topics[i].LagMs = true, OneOf[int64](draw, 0, 0, 2000)
		topics[i].Tombstones, topics[i].TombstonesMs = OneOf(draw, 2, 6), OneOf[int64](draw, 0, 1000, TombstonesLast)
		topics[i].RetentionMs, topics[i].RetentionBytes = -1, -1
		topics[i].Configs = map[string]string{"min.cleanable.dirty.ratio": OneOf(draw, "0", "0.3"), "file.delete.delay.ms": OneOf(draw, "0", "1000")}
	}
	return topics
}

// Topics draws n topics with unlimited retention.
func Topics(draw *rand.Rand, n int) (specs []actor.TopicSpec) {
	for i := range n {
		specs = append(specs, actor.TopicSpec{
			Name: "t" + strconv.Itoa(i), Partitions: int32(1 + draw.IntN(4)),
			Durability:  OneOf(draw, history.DurabilitySync, history.DurabilitySync, history.DurabilityOS),
			RetentionMs: -1, RetentionBytes: -1, AppendTime: draw.IntN(6) == 0,
		})
	}
	return specs
}

package coord

import (
	"math"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/internal/java/lang"
)

// PartitionOf returns the partition of an internal topic that stores the state for key, which is a
// group ID or a transactional ID. Code that looks up a group's offsets must also use PartitionOf,
// because not every cluster uses Kafka's mapping. See metaimage.Topic.KafkaHash.
func PartitionOf(topic *metaimage.Topic, key string) int32 {
	n := int32(topic.NumPartitions())
	if topic.Name == kafka.OffsetsTopicName && !topic.KafkaHash {
		return firstPartitionFor(key, n)
	}
	return partitionFor(key, n)
}

// partitionFor implements Kafka's mapping: the absolute value of the key's Java hash code, modulo
// n. math.MinInt32 has no absolute value and maps to 0. n must be positive.
func partitionFor(key string, n int32) int32 {
	h := lang.Hash(key)
	if h == math.MinInt32 {
		return 0
	}
	return max(h, -h) % n
}

// firstPartitionFor implements the mapping of version 0.1.0: the hash code without its sign bit,
// modulo n. It differs from Kafka's mapping for half of all keys.
func firstPartitionFor(key string, n int32) int32 { return (lang.Hash(key) & math.MaxInt32) % n }

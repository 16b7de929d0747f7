package modern

import (
	"hash/fnv"

	"github.com/moldau/moldau/broker/coordinator/group/internal/codec"
	"github.com/moldau/moldau/broker/partition/coord"
	"github.com/moldau/moldau/internal/simhook/bound"
)

// TopicHashes caches a hash of each subscribed topic's ID, name, partition count and racks. A group
// stores the hash of its topics and advances its epoch when the hash changes. Kafka uses another
// hash function, so a group that Kafka wrote gets one additional epoch. The zero value is ready to
// use.
type TopicHashes struct{ byName map[string]uint64 }

// topicHashesMax is the maximum number of cached hashes.
const topicHashesMax = 100_000

// Forget drops the hashes of topics that have changed.
func (h *TopicHashes) Forget(names []string) {
	for _, name := range names {
		delete(h.byName, name)
	}
}

// Of returns the hash of a set of topics, regardless of their order. Unknown topics are skipped,
// and the hash of no topics is 0.
func (h *TopicHashes) Of(c coord.Cluster, names []string) int64 {
	var sum uint64
	for _, name := range names {
		sum += h.topic(c, name)
	}
	return int64(sum)
}

func (h *TopicHashes) topic(c coord.Cluster, name string) uint64 {
	id, ok := c.ID(name)
	if !ok {
		return 0
	}
	if sum, ok := h.byName[name]; ok {
		return sum
	}
	var w codec.Writer
	w.UUID(id)
	w.String(name)
	for p := range int32(c.Partitions(name)) {
		w.Strings(c.Racks(name, p))
	}
	f := fnv.New64a()
	f.Write(w.B)
	if h.byName == nil || len(h.byName) >= bound.Of("group.topic-hashes", topicHashesMax, 1, 2) {
		h.byName = make(map[string]uint64)
	}
	h.byName[name] = f.Sum64()
	return f.Sum64()
}

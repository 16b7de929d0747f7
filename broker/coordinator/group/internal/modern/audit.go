package modern

import (
	"maps"
	"time"

	"github.com/moldau/moldau/broker/coordinator/group/internal/core"
	"github.com/moldau/moldau/broker/partition/coord"
)

// Snapshot returns a copy of the target that later changes do not affect.
func (t Target[A]) Snapshot() Target[A] {
	t.Members = maps.Clone(t.Members)
	return t
}

// Rested reports whether the assignment interval has passed since the target was computed (KIP-1263).
func (t Target[A]) Rested(s *core.Step, interval time.Duration) bool {
	return t.ComputedAt == 0 || s.Now.Wall < t.ComputedAt || s.Now.Wall >= t.ComputedAt+interval.Milliseconds()
}

// FreshHash returns the hash of topics without using a cache.
func FreshHash(c coord.Cluster, names []string) int64 { return new(TopicHashes).Of(c, names) }

// PartitionsOf returns the partitions of those topics that exist.
func PartitionsOf(c coord.Cluster, names []string) Assignment {
	var list []Partition
	for _, name := range names {
		id, _ := c.ID(name)
		for index := range int32(c.Partitions(name)) {
			list = append(list, Partition{id, index})
		}
	}
	return NewAssignment(list)
}

// Append adds partitions of a topic in the given order, so that a comparison notices duplicates.
func (a Assignment) Append(topic [16]byte, indexes []int32) Assignment {
	for _, index := range indexes {
		a = append(a, Partition{topic, index})
	}
	return a
}

// Existing returns the partitions whose topics exist.
func (a Assignment) Existing(c coord.Cluster) Assignment {
	return a.Filter(func(p Partition) bool {
		_, ok := c.Name(p.Topic)
		return ok
	})
}

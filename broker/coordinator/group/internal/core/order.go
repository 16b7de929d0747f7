package core

import (
	"cmp"
	"slices"

	"github.com/moldau/moldau/internal/java/lang"
)

// InKafkaOrder sorts group or member IDs in the order in which Kafka lists them, and returns ids. The
// protocol does not define an order, but clients that were written against Kafka can depend on it.
//
// Kafka iterates over a table whose slot is the top bits of the Java hash code times the golden
// ratio. The order of IDs that collide in that table can differ.
func InKafkaOrder(ids []string) []string {
	slots := make(map[string]uint64, len(ids))
	for _, id := range ids {
		slots[id] = uint64(lang.Hash(id)) * 0x9e3779b97f4a7c15
	}
	slices.SortFunc(ids, func(a, b string) int { return cmp.Or(cmp.Compare(slots[a], slots[b]), cmp.Compare(a, b)) })
	return ids
}

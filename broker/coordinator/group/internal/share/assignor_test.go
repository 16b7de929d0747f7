package share

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/moldau/moldau/broker/coordinator/group/internal/modern"
)

// While members and partitions come and go, the assignment is complete, balanced and stable.
func TestSpread(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var previous []modern.Assignment
		for range 5 {
			parts := make(modern.Assignment, rapid.IntRange(1, 12).Draw(t, "partitions"))
			for i := range parts {
				parts[i].Index = int32(i)
			}
			members := rapid.IntRange(1, 12).Draw(t, "members")
			previous = append(previous, make([]modern.Assignment, members)...)[:members]
			holders, sizes := make([]int, len(parts)), make([]int, members)
			for m, list := range spread(parts, previous) {
				previous[m] = modern.NewAssignment(list)
				sizes[m] = len(previous[m])
				for _, p := range previous[m] {
					holders[p.Index]++
				}
			}
			if sharing := (members + len(parts) - 1) / len(parts); slices.Min(holders) != sharing || slices.Max(holders) != sharing ||
				slices.Min(sizes) == 0 || slices.Max(sizes)-slices.Min(sizes) > 1 {
				t.Fatalf("members per partition %v, partitions per member %v", holders, sizes)
			}
			for m, list := range spread(parts, previous) {
				if !modern.NewAssignment(list).Equal(previous[m]) {
					t.Fatalf("member %d moved from %v to %v without a cause", m, previous[m], list)
				}
			}
		}
	})
}

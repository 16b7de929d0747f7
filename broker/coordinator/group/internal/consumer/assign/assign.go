// Package assign implements the server-side assignors of consumer groups. An assignor is a pure
// function. It gives each partition of a subscribed topic to exactly one subscriber.
package assign

import (
	"cmp"
	"slices"

	"github.com/moldau/moldau/broker/coordinator/group/internal/modern"
	"github.com/moldau/moldau/broker/kafka"
)

// Names of the assignors.
const (
	NameUniform = "uniform"
	NameRange   = "range"
)

// Group is the input of an assignor.
type Group struct {
	Topics []Topic
	// Members are sorted by ID.
	Members []Member
}

// Topic is a topic that at least one member subscribes to.
type Topic struct {
	ID         kafka.UUID
	Partitions int
	// Racks holds the sorted racks of each partition's replicas. It is nil if racks do not matter.
	Racks [][]string
}

// Member is a member of the group.
type Member struct {
	// InstanceID and Rack are empty if the member has none.
	InstanceID, Rack string
	// Topics holds ascending indexes into Group.Topics.
	Topics []int
	// Previous is the member's previous target. It may contain partitions that do not exist, that
	// the member does not subscribe to, or that another member also has.
	Previous modern.Assignment
}

// Run runs the named assignor and returns an assignment for each member, in the order of Members.
func Run(name string, g *Group) []modern.Assignment {
	if name == NameRange {
		return ranges(g)
	}
	return uniform(g)
}

// ranges gives each subscriber a contiguous range of each topic. Topics with the same subscribers
// and partition count are co-partitioned. Static members come first, in the order of their instance
// IDs, so that a restart does not change their ranges.
func ranges(g *Group) []modern.Assignment {
	order := make([]int, len(g.Members))
	subscribers := make([]int, len(g.Topics))
	for i := range g.Members {
		order[i] = i
		for _, t := range g.Members[i].Topics {
			subscribers[t]++
		}
	}
	slices.SortStableFunc(order, func(i, j int) int {
		a, b := g.Members[i].InstanceID, g.Members[j].InstanceID
		if a == "" || b == "" {
			return cmp.Compare(b, a)
		}
		return cmp.Compare(a, b)
	})
	out := make([]modern.Assignment, len(g.Members))
	next := make([]int, len(g.Topics))
	for _, i := range order {
		var list []modern.Partition
		for _, t := range g.Members[i].Topics {
			left := g.Topics[t].Partitions - next[t]
			for range (left + subscribers[t] - 1) / subscribers[t] {
				list = append(list, modern.Partition{Topic: g.Topics[t].ID, Index: int32(next[t])})
				next[t]++
			}
			subscribers[t]--
		}
		out[i] = modern.NewAssignment(list)
	}
	return out
}

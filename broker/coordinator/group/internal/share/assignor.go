package share

import (
	"slices"

	"github.com/moldau/moldau/broker/coordinator/group/internal/modern"
)

// assignorName is the name of Kafka's assignor whose rules assign follows.
const assignorName = "simple"

// assign computes a target assignment of the initialized partitions. If all members have the same
// subscription, it spreads all partitions together. Otherwise it spreads each topic over its
// subscribers.
func (g *group) assign() map[string]modern.Assignment {
	ids := modern.SortedKeys(g.members)
	lists := make(map[string][]modern.Partition, len(ids))
	pool := func(ids, topics []string) {
		var parts []modern.Partition
		for _, name := range topics {
			if id, ok := g.t.Cluster.ID(name); ok {
				parts = append(parts, ofTopic(g.parts.initialized, id)...)
			}
		}
		previous := make([]modern.Assignment, len(ids))
		for i, id := range ids {
			previous[i] = g.target.Members[id]
		}
		for i, list := range spread(modern.NewAssignment(parts), previous) {
			lists[ids[i]] = append(lists[ids[i]], list...)
		}
	}
	topics := g.topics()
	if !slices.ContainsFunc(ids, func(id string) bool { return len(g.members[id].topics) != len(topics) }) {
		pool(ids, topics)
	} else {
		for _, name := range topics {
			pool(slices.DeleteFunc(slices.Clone(ids), func(id string) bool {
				_, subscribed := slices.BinarySearch(g.members[id].topics, name)
				return !subscribed
			}), []string{name})
		}
	}
	target := make(map[string]modern.Assignment, len(ids))
	for _, id := range ids {
		target[id] = modern.NewAssignment(lists[id])
	}
	return target
}

// spread gives every partition the same number of members: the smallest number with which every
// member gets a partition. The members' counts differ by at most one. A member keeps its previous
// partitions as far as these rules allow.
func spread(parts modern.Assignment, previous []modern.Assignment) [][]modern.Partition {
	out := make([][]modern.Partition, len(previous))
	if len(parts) == 0 || len(previous) == 0 {
		return out
	}
	sharing := (len(previous) + len(parts) - 1) / len(parts)
	quota, extras := len(parts)*sharing/len(previous), len(parts)*sharing%len(previous)
	holders := make([][]int, len(parts))
	for m := range previous {
		for _, p := range previous[m] {
			i, exists := parts.Index(p)
			if !exists || len(holders[i]) == sharing {
				continue
			}
			if len(out[m]) > quota || len(out[m]) == quota && extras == 0 {
				break
			}
			if len(out[m]) == quota {
				extras--
			}
			out[m], holders[i] = append(out[m], p), append(holders[i], m)
		}
	}
	for i, p := range parts {
		if len(holders[i]) == sharing {
			continue
		}
		holds := make([]bool, len(out))
		for _, m := range holders[i] {
			holds[m] = true
		}
		for range sharing - len(holders[i]) {
			best := -1
			for m := range out {
				if !holds[m] && (best < 0 || len(out[m]) < len(out[best])) {
					best = m
				}
			}
			out[best], holds[best] = append(out[best], p), true
		}
	}
	return out
}

package streams

import (
	"slices"

	"github.com/moldau/moldau/streams/internal/engine"
)

// meeting is a place where all records of a key must come to the same task.
type meeting struct {
	at    *node             // the operator that an error names
	nodes []*node           // the topics that feed these operators need the same number of partitions
	store *engine.StoreSpec // the store in which they meet, if any
}

// copartition notes that the topics that feed n and the other operators need the same
// number of partitions.
func (b *Builder) copartition(n *node, others ...*node) {
	b.meetings = append(b.meetings, meeting{at: n, nodes: append([]*node{n}, others...)})
}

// keeps notes that n writes to a store. A key must have one task there, also if it comes
// from topics that were merged, or from several operators.
func (b *Builder) keeps(n *node, store string) {
	n.stores = append(n.stores, store)
	spec := b.stores[store]
	if i := slices.IndexFunc(b.meetings, func(m meeting) bool { return m.store == spec }); i >= 0 {
		b.meetings[i].at, b.meetings[i].nodes = n, append(b.meetings[i].nodes, n)
		return
	}
	b.meetings = append(b.meetings, meeting{at: n, nodes: []*node{n}, store: spec})
}

// together returns the groups of topics that need the same number of partitions, and tells
// each store its inputs.
func (b *Builder) together() []engine.Together {
	var groups []engine.Together
	for _, m := range b.meetings {
		group := engine.Together{Op: m.at.op, Where: m.at.where, Topics: topicsOf(m.nodes...)}
		if m.store != nil {
			m.store.Inputs, group.Unless = group.Topics, m.store.Topic
		}
		if len(group.Topics) > 1 {
			groups = append(groups, group)
		}
	}
	return groups
}

// topicsOf returns the topics from which records come to operators within their task.
func topicsOf(nodes ...*node) []string {
	seen := map[*node]bool{}
	var topics []string
	var walk func([]*node)
	walk = func(nodes []*node) {
		for _, n := range nodes {
			if seen[n] {
				continue
			}
			seen[n] = true
			if n.source != nil {
				topics = append(topics, n.source.Topic)
			} else {
				walk(n.parents)
			}
		}
	}
	walk(nodes)
	return topics
}

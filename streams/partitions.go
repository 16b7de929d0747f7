package streams

import (
	"slices"

	"github.com/moldau/moldau/streams/internal/engine"
)

// copartitioning is a point in the topology at which all records of a key must reach the same task.
type copartitioning struct {
	at    *node             // the operator to name in an error
	nodes []*node           // the topics that feed these operators must have the same partition count
	store *engine.StoreSpec // the store that these operators write, if any
}

// copartition records that the topics that feed n and the other operators must have the same
// partition count.
func (b *Builder) copartition(n *node, others ...*node) {
	b.copartitionings = append(b.copartitionings, copartitioning{at: n, nodes: append([]*node{n}, others...)})
}

// attachStore records that n writes to a store. Each key of the store must belong to one task, even
// if its records come from merged topics or from several operators.
func (b *Builder) attachStore(n *node, store string) {
	n.stores = append(n.stores, store)
	spec := b.stores[store]
	if i := slices.IndexFunc(b.copartitionings, func(m copartitioning) bool { return m.store == spec }); i >= 0 {
		b.copartitionings[i].at, b.copartitionings[i].nodes = n, append(b.copartitionings[i].nodes, n)
		return
	}
	b.copartitionings = append(b.copartitionings, copartitioning{at: n, nodes: []*node{n}, store: spec})
}

// together returns the groups of topics that must be co-partitioned, and sets the inputs of each
// store.
func (b *Builder) together() []engine.Together {
	var groups []engine.Together
	for _, m := range b.copartitionings {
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

// topicsOf returns the source topics that feed the operators within their task.
func topicsOf(nodes ...*node) (topics []string) {
	for _, n := range sourcesOf(nodes...) {
		topics = append(topics, n.source.Topic)
	}
	return topics
}

// sourcesOf returns the operators that read those topics.
func sourcesOf(nodes ...*node) (sources []*node) {
	seen := map[*node]bool{}
	var walk func([]*node)
	walk = func(nodes []*node) {
		for _, n := range nodes {
			if seen[n] {
				continue
			}
			seen[n] = true
			if n.source != nil {
				sources = append(sources, n)
			} else {
				walk(n.parents)
			}
		}
	}
	walk(nodes)
	return sources
}

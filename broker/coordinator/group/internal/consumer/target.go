package consumer

import (
	"maps"
	"slices"

	"github.com/moldau/moldau/broker/coordinator/group/internal/codec"
	"github.com/moldau/moldau/broker/coordinator/group/internal/consumer/assign"
	"github.com/moldau/moldau/broker/coordinator/group/internal/core"
	"github.com/moldau/moldau/broker/coordinator/group/internal/modern"
	"github.com/moldau/moldau/broker/partition/coord"
	"github.com/moldau/moldau/internal/simhook/bound"
)

// topicsHash returns the hash of the subscribed topics.
func (g *Group) topicsHash() int64 {
	return g.m.hashes.Of(g.m.Cluster, slices.Collect(maps.Keys(g.subscribed))) //det:ok the hash does not depend on the order
}

// advance starts a new group epoch.
func (g *Group) advance(reason string) {
	if g.target.Epoch >= g.epoch && len(g.members) > 0 {
		g.m.Emit(core.RebalanceStarted{Group: g.id, Generation: g.epoch, Members: len(g.members), Reason: reason})
	}
	g.epoch = bound.Raise("group.epoch", g.epoch, 1<<15, 1<<16, 1<<30)
	g.epoch++
	g.hash, g.topicsVersion = g.topicsHash(), g.m.topicsVersion
	g.m.Record(epochRecord(g))
	if g.hasTopicsRecord {
		g.hasTopicsRecord = false
		g.m.Record(coord.Record{Key: codec.Key(recordTopics, g.id)})
	}
}

// topicsOutdated reports whether the subscribed topics have changed since the epoch started.
func (g *Group) topicsOutdated() bool {
	if g.topicsVersion != g.m.topicsVersion && g.topicsHash() == g.hash {
		g.topicsVersion = g.m.topicsVersion
	}
	return g.topicsVersion != g.m.topicsVersion
}

// refreshTopics starts a new epoch if the subscribed topics have changed.
func (g *Group) refreshTopics() {
	if g.topicsOutdated() {
		g.advance("the subscribed topics changed")
	}
}

// assignor returns the supported assignor that most members prefer, or the broker's default.
func (g *Group) assignor() string {
	supported := g.settings().Assignors
	best := supported[0]
	for _, name := range supported[1:] {
		if g.assignors[name] > g.assignors[best] {
			best = name
		}
	}
	return best
}

func (g *Group) targetDue() bool {
	return g.target.Epoch < g.epoch && g.target.Due(g.m.Step, g.epoch, g.settings().AssignmentInterval)
}

// updateTarget computes a new target if one is due.
func (g *Group) updateTarget() *failure {
	if !g.targetDue() {
		return nil
	}
	ids := modern.SortedKeys(g.members)
	result := assign.Run(g.assignor(), g.assignorInput(ids))
	next := make(map[string]modern.Assignment, len(ids))
	for i, id := range ids {
		if recordOverhead+len(g.id)+len(id)+progressBytesMax(result[i]) > g.m.BatchBytes() {
			return g.tooLarge("assignment", id)
		}
		next[id] = result[i]
	}
	g.target.Install(g.m.Step, targetFormat(), g.id, g.epoch, next)
	g.behind = len(g.members)
	return nil
}

// assignorInput describes the members with the given IDs and their topics.
func (g *Group) assignorInput(ids []string) *assign.Group {
	in := &assign.Group{Members: make([]assign.Member, len(ids))}
	racked := slices.ContainsFunc(ids, func(id string) bool { return g.members[id].rack != nil })
	index := make(map[string]int, len(g.subscribed))
	for _, name := range modern.SortedKeys(g.subscribed) {
		id, ok := g.m.Cluster.ID(name)
		if !ok {
			continue
		}
		t := assign.Topic{ID: id, Partitions: g.m.Cluster.Partitions(name)}
		for p := 0; racked && p < t.Partitions; p++ {
			t.Racks = append(t.Racks, g.m.Cluster.Racks(name, int32(p)))
		}
		index[name] = len(in.Topics)
		in.Topics = append(in.Topics, t)
	}
	var previous *member
	var topics []int
	for i, id := range ids {
		mb := g.members[id]
		if previous == nil || previous.regex != mb.regex || !sameTopics(previous.topics, mb.topics) {
			previous, topics = mb, nil
			for _, name := range sortedSet(slices.Concat(mb.topics, g.matched(mb))) {
				if t, ok := index[name]; ok {
					topics = append(topics, t)
				}
			}
		}
		in.Members[i] = assign.Member{InstanceID: text(mb.instanceID), Rack: text(mb.rack), Topics: topics, Previous: g.target.Members[id]}
	}
	return in
}

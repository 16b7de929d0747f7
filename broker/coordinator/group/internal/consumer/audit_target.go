package consumer

import (
	"cmp"
	"slices"

	"github.com/moldau/moldau/broker/coordinator/group/internal/core"
	"github.com/moldau/moldau/broker/coordinator/group/internal/modern"
)

// preferred returns the assignor with the most votes. The order of the broker's list breaks ties.
func (g *Group) preferred() string {
	votes := map[string]int{}
	for _, mb := range g.members { //det:ok only counts
		votes[text(mb.assignor)]++
	}
	return slices.MaxFunc(g.settings().Assignors, func(a, b string) int { return cmp.Compare(votes[a], votes[b]) })
}

// placed is a partition in a new target.
type placed struct {
	modern.Partition
	owner       *member
	subscribers []*member // sorted by ID
	racks       []string
}

func (p placed) localTo(mb *member) int {
	if slices.Contains(p.racks, text(mb.rack)) {
		return 1
	}
	return 0
}

// auditTarget checks a new target against the guarantees of its assignor.
func (g *Group) auditTarget(previous map[string]modern.Assignment) {
	ids, owners := modern.SortedKeys(g.members), map[modern.Partition]*member{}
	core.Want(g.id, "the list of members in a target", modern.SortedKeys(g.target.Members), ids)
	for _, id := range ids {
		for _, p := range g.target.Members[id] {
			core.Require(g.id, owners[p] == nil, "a target has each partition once")
			owners[p] = g.members[id]
		}
	}
	var all []placed
	for _, name := range g.allTopics() {
		var subscribers []*member
		for _, id := range ids {
			if slices.Contains(g.topicsOf(g.members[id]), name) {
				subscribers = append(subscribers, g.members[id])
			}
		}
		first := len(all)
		for _, p := range modern.PartitionsOf(g.m.Cluster, []string{name}) {
			if len(subscribers) > 0 {
				core.Require(g.id, slices.Contains(subscribers, owners[p]), "a target gives each partition to a subscriber")
				all = append(all, placed{p, owners[p], subscribers, g.m.Cluster.Racks(name, p.Index)})
			}
		}
		if g.preferred() == "range" {
			g.auditRanges(all[first:], subscribers)
		}
	}
	core.Want(g.id, "the number of partitions in a target", len(owners), len(all))
	if g.preferred() != "range" && len(all) <= 256 {
		g.auditUniform(all, previous)
	}
}

// auditRanges requires consecutive ranges of one topic. Static members come first, and get the larger ranges.
func (g *Group) auditRanges(topic []placed, subscribers []*member) {
	key := func(mb *member) string {
		if mb.instanceID != nil {
			return "0" + *mb.instanceID
		}
		return "1" + mb.id
	}
	next := 0
	for i, mb := range slices.SortedFunc(slices.Values(subscribers), func(a, b *member) int { return cmp.Compare(key(a), key(b)) }) {
		n := len(topic) / len(subscribers)
		if i < len(topic)%len(subscribers) {
			n++
		}
		core.Require(g.id, !slices.ContainsFunc(topic[next:next+n], func(p placed) bool { return p.owner != mb }), "the range assignor gives consecutive ranges")
		next += n
	}
}

// auditUniform requires balance, then locality, then stickiness.
func (g *Group) auditUniform(all []placed, previous map[string]modern.Assignment) {
	load := func(mb *member) int { return len(g.target.Members[mb.id]) }
	same, racked := true, false
	for _, p := range all {
		same = same && len(p.subscribers) == len(g.members)
		for _, mb := range p.subscribers {
			core.Require(g.id, load(mb)+1 >= load(p.owner), "no move improves the balance")
			core.Require(g.id, load(mb) >= load(p.owner) || p.localTo(mb) <= p.localTo(p.owner), "no move improves the locality")
			racked = racked || p.localTo(mb) > 0
		}
	}
	if !same {
		return
	}
	kept, had := 0, map[string]int{}
	for i, p := range all {
		for _, q := range all[:i] {
			core.Require(g.id, p.localTo(q.owner)+q.localTo(p.owner) <= p.localTo(p.owner)+q.localTo(q.owner), "no exchange improves the locality")
		}
		if j := slices.IndexFunc(p.subscribers, func(mb *member) bool { return previous[mb.id].Contains(p.Partition) }); j >= 0 {
			if had[p.subscribers[j].id]++; p.subscribers[j] == p.owner {
				kept++
			}
		}
	}
	most, larger, quota := 0, 0, len(all)/len(g.members)
	for _, n := range had { //det:ok only counts
		if most += min(n, quota); n > quota {
			larger++
		}
	}
	core.Require(g.id, racked || kept == most+min(larger, len(all)%len(g.members)), "a partition moves only for the balance")
}

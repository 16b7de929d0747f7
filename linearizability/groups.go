package linearizability

import (
	"cmp"
	"slices"

	"github.com/moldau/moldau/linearizability/history"
)

// checkGroups checks partition ownership in each generation, and checks committed offsets by direct
// rules. The registers checker searches for a linearization of the offsets.
func checkGroups(r *run) {
	byGroup := map[string][]*history.Op{}
	var names []string
	for _, op := range r.ops {
		name := ""
		switch {
		case op.Group != nil:
			name = op.Group.Group
		case op.Offset != nil:
			name = op.Offset.Group
		}
		if name == "" {
			continue
		}
		if byGroup[name] == nil {
			names = append(names, name)
		}
		byGroup[name] = append(byGroup[name], op)
	}
	slices.Sort(names)
	for _, name := range names {
		ops := byGroup[name]
		g := &groupCheck{run: r, name: name, ops: ops}
		for _, op := range ops {
			if op.Kind == history.KindDeleteGroup && op.Outcome != history.OutcomeFailed {
				g.deletions = append(g.deletions, op)
			}
		}
		g.eras = g.newEras()
		g.owners()
		g.generations()
		g.committed()
	}
	r.converged()
}

// groupCheck is the checker state for one group. ops is sorted by invocation time.
type groupCheck struct {
	*run
	name      string
	ops       []*history.Op
	eras      []int64       // times at which the group was legitimately reset
	deletions []*history.Op // deletions that may have taken effect
}

// newEras returns the times at which the group was legitimately reset.
func (g *groupCheck) newEras() (eras []int64) {
	for _, event := range g.events {
		if (event.Kind == history.EventGroupReset || event.Kind == history.EventGroupGone) && event.Name == g.name {
			eras = append(eras, event.At)
		}
	}
	for _, op := range g.ops {
		if op.Kind == history.KindDeleteGroup && op.OK() {
			eras = append(eras, op.Return)
		}
	}
	slices.Sort(eras)
	return eras
}

// era returns the number of times that the group was reset up to the given time. Generations
// restart after each reset.
func (g *groupCheck) era(at int64) int {
	return searchInts(g.eras, at+1)
}

// owners checks that a partition has one owner per classic generation or member epoch.
func (g *groupCheck) owners() {
	type ownership struct {
		era        int
		generation int32
		part       history.TopicPartition
	}
	owner := map[ownership]*history.Op{}
	for _, op := range g.ops {
		if op.Kind != history.KindAssign || !op.OK() {
			continue
		}
		era := g.era(op.Invoke)
		for _, part := range op.Group.Partitions {
			key := ownership{era, op.Group.Generation, part}
			if before := owner[key]; before != nil && before.Group.Member != op.Group.Member && !g.released(before, op, part) && !g.mayBeNew(before, op) {
				g.violation("two-owners", []*history.Op{before, op}, "group %s generation %d: %s belongs to %q and to %q",
					g.name, op.Group.Generation, g.index.name(part), before.Group.Member, op.Group.Member)
			}
			owner[key] = op
		}
	}
}

// released reports whether a KIP-848 member released a partition between two responses with the
// same epoch. That is the case if the member later received an assignment without the partition, in
// a request that it sent before the new owner's response.
func (g *groupCheck) released(before, after *history.Op, part history.TopicPartition) bool {
	if !before.Group.Consumer {
		return false
	}
	for _, op := range g.ops {
		if op.Group != nil && op.Group.Member == before.Group.Member && op.Invoke >= before.Return && op.Invoke <= after.Return &&
			(op.Kind == history.KindLeaveGroup || op.Kind == history.KindAssign && !slices.Contains(op.Group.Partitions, part)) {
			return true
		}
	}
	return false
}

// generations checks that a later join never gets an older generation, and that a commit from an
// old generation is rejected. These rules apply to the classic protocol. Under KIP-848 each member
// has its own epochs.
func (g *groupCheck) generations() {
	var newest *history.Op
	members := map[string]*history.Op{}
	isNonMember := g.nonMemberCheck()
	newer := func(op, than *history.Op) bool {
		if than == nil || g.era(op.Invoke) != g.era(than.Invoke) {
			return than == nil || g.era(op.Invoke) > g.era(than.Invoke)
		}
		return op.Group.Generation > than.Group.Generation
	}
	sweep(g.ops, func(op *history.Op) {
		if op.Kind != history.KindAssign || !op.OK() {
			return
		}
		if !op.Group.Consumer && newer(op, newest) {
			newest = op
		}
		if newer(op, members[op.Group.Member]) {
			members[op.Group.Member] = op
		}
	}, func(op *history.Op) {
		switch {
		case !op.OK():
		case op.Kind == history.KindAssign:
			before := members[op.Group.Member]
			if !op.Group.Consumer {
				before = newest
			}
			if g.behind(op, op.Group.Generation, before) && op.Group.Generation > 0 {
				g.violation("generation-back", []*history.Op{before, op}, "group %s: %q got generation %d after %q got generation %d", g.name, op.Group.Member, op.Group.Generation, before.Group.Member, before.Group.Generation)
			}
		case op.Kind == history.KindCommitOffset && op.Offset.Generation >= 0 && g.behind(op, op.Offset.Generation, newest):
			g.violation("stale-commit", []*history.Op{newest, op}, "group %s: a commit in generation %d was accepted after generation %d had started", g.name, op.Offset.Generation, newest.Group.Generation)
		case op.Kind == history.KindCommitOffset && isNonMember(op):
			g.violation("stranger-commit", []*history.Op{op}, "group %s: a commit from %q in generation %d was accepted, but the member never belonged to that generation", g.name, op.Offset.Member, op.Offset.Generation)
		}
	})
}

// nonMemberCheck returns a function that reports whether a commit's member cannot have belonged to
// the commit's generation or member epoch.
func (g *groupCheck) nonMemberCheck() func(commit *history.Op) bool {
	type membership struct {
		member     string
		generation int32
	}
	taken := map[membership]*history.Op{} // the first request for an assignment by each member in each generation
	for _, op := range g.ops {
		if op.Kind != history.KindAssign {
			continue
		}
		if at := (membership{op.Group.Member, op.Group.Generation}); taken[at] == nil {
			taken[at] = op
		}
	}
	return func(commit *history.Op) bool {
		first := taken[membership{commit.Offset.Member, commit.Offset.Generation}]
		return commit.Offset.Generation >= 0 && (first == nil || first.Invoke > commit.Return)
	}
}

// behind reports whether generation is older than that of an earlier response, with no group reset
// in between.
func (g *groupCheck) behind(op *history.Op, generation int32, before *history.Op) bool {
	return before != nil && generation < before.Group.Generation && g.era(before.Invoke) == g.era(op.Return) && !g.mayBeNew(before, op)
}

// mayBeNew reports whether the group may have been deleted between two operations.
func (g *groupCheck) mayBeNew(before, after *history.Op) bool {
	for _, op := range g.deletions {
		if op.Invoke <= after.Return && (!op.OK() || op.Return >= before.Invoke) {
			return true
		}
	}
	return false
}

// committed checks that every fetched offset was committed and is not stale. An offset is stale if
// another commit started after its commit finished, and finished before the fetch started.
func (g *groupCheck) committed() {
	byPart := map[history.TopicPartition][]*history.Op{}
	var parts []history.TopicPartition
	for _, op := range g.ops {
		if op.Offset != nil && op.Outcome != history.OutcomeFailed && g.topicLives(op) {
			key := history.TopicPartition{Topic: op.Topic, Partition: op.Partition}
			if byPart[key] == nil {
				parts = append(parts, key)
			}
			byPart[key] = append(byPart[key], op)
		}
	}
	slices.SortFunc(parts, func(a, b history.TopicPartition) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	for _, part := range parts {
		g.committedOf(part, byPart[part])
	}
}

// committedValue returns the committed offset that an operation writes. Deleting the group writes
// "no offset".
func committedValue(op *history.Op) (value string, offset int64) {
	if op.Kind == history.KindDeleteGroup {
		return none, history.Unknown
	}
	return offsetValue(op.Offset), op.Offset.Value
}

func (g *groupCheck) committedOf(part history.TopicPartition, ops []*history.Op) {
	all := slices.Concat(ops, g.deletions)
	sortOps(all)
	writes := map[string][]*history.Op{}
	for _, op := range all {
		if op.Kind != history.KindFetchOffset {
			value, _ := committedValue(op)
			writes[value] = append(writes[value], op)
		}
	}
	forgets := g.forgetting(g.name)
	var acked []*history.Op // completed writes, with the most recently invoked last
	sweep(all, func(op *history.Op) {
		if op.Kind != history.KindFetchOffset && op.OK() {
			i, _ := slices.BinarySearchFunc(acked, op.Invoke, func(a *history.Op, at int64) int { return cmp.Compare(a.Invoke, at) })
			acked = slices.Insert(acked, i, op)
		}
	}, func(op *history.Op) {
		if op.Kind != history.KindFetchOffset || !op.OK() {
			return
		}
		value := offsetValue(op.Offset)
		if value != "-1" && (len(writes[value]) == 0 || writes[value][0].Invoke > op.Return) {
			g.violation("uncommitted-offset", []*history.Op{op}, "group %s: offset %d of %s was fetched but never committed", g.name, op.Offset.Value, g.index.name(part))
			return
		}
		newest := newestFor(op, acked)
		if newest == nil || slices.ContainsFunc(forgets, func(at int64) bool { return at >= newest.Invoke && at <= op.Return }) {
			return
		}
		if _, offset := committedValue(newest); !openAt(writes[value], newest.Invoke, op.Return) {
			g.violation("stale-offset", []*history.Op{newest, op}, "group %s: offset %d of %s was fetched after %d had been committed", g.name, op.Offset.Value, g.index.name(part), offset)
		}
	})
	g.coordinators(part, ops)
}

// newestFor returns the latest acknowledged write that a fetch must reflect. As in Kafka, a
// coordinator that is unaware of its replacement knows only its own writes and those of earlier
// coordinators. It must not return them as stable offsets.
func newestFor(fetch *history.Op, acked []*history.Op) *history.Op {
	current := !fetch.Offset.Replaced || fetch.Offset.Stable
	for _, w := range slices.Backward(acked) {
		if current || w.Offset != nil && w.Offset.CoordinatorEpoch >= 0 && w.Offset.CoordinatorEpoch <= fetch.Offset.CoordinatorEpoch {
			return w
		}
	}
	return nil
}

// openAt reports whether any of the writes was unfinished at from and had started no later than by.
// writes is sorted by invocation time and is searched backward.
func openAt(writes []*history.Op, from, by int64) bool {
	for _, w := range slices.Backward(writes) {
		if w.Invoke <= by && (!w.OK() || w.Return >= from) {
			return true
		}
	}
	return false
}

// coordinators checks that the coordinator epoch in responses never decreases in real time. Fetches
// from a coordinator that is unaware of its replacement are exempt.
func (g *groupCheck) coordinators(part history.TopicPartition, ops []*history.Op) {
	var newest *history.Op
	sweep(ops, func(op *history.Op) {
		if op.OK() && op.Offset.CoordinatorEpoch >= 0 && (newest == nil || op.Offset.CoordinatorEpoch > newest.Offset.CoordinatorEpoch) {
			newest = op
		}
	}, func(op *history.Op) {
		known := op.Kind != history.KindFetchOffset || !op.Offset.Replaced
		if op.OK() && known && newest != nil && op.Offset.CoordinatorEpoch >= 0 && op.Offset.CoordinatorEpoch < newest.Offset.CoordinatorEpoch {
			g.violation("stale-coordinator", []*history.Op{newest, op}, "group %s, %s: a coordinator with epoch %d responded after a coordinator with epoch %d", g.name, g.index.name(part), op.Offset.CoordinatorEpoch, newest.Offset.CoordinatorEpoch)
		}
	})
}

// converged checks that the groups of the healed mark's clients have converged when the clients end.
func (r *run) converged() {
	healed := r.healed()
	if healed == nil {
		return
	}
	end := r.h.End
	for _, event := range r.events {
		if event.Kind == history.EventClientsEnd {
			end = event.At
		}
	}
	var members history.Members
	for _, op := range r.ops {
		if op.Return != history.Never && op.Return <= end {
			members.Take(op)
		}
	}
	topics := slices.DeleteFunc(slices.Clone(r.h.Topics), func(t history.Topic) bool { return r.topicGone(t.ID) })
	ops, why := members.Unconverged(healed.Clients, topics)
	if why != "" {
		r.violation("not-converged", ops, "%s", why)
	}
}

// topicGone reports whether a topic may have been deleted.
func (x *index) topicGone(id string) bool {
	return slices.ContainsFunc(x.ops, func(op *history.Op) bool {
		return op.Kind == history.KindDeleteTopic && op.Topic == id && op.Outcome != history.OutcomeFailed
	})
}

// healed returns the last healed mark, or nil.
func (x *index) healed() *history.Event {
	for _, event := range slices.Backward(x.events) {
		if event.Kind == history.EventHealed {
			return event
		}
	}
	return nil
}

package share

import (
	"maps"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/coordinator/group/internal/modern"
	"github.com/moldau/moldau/broker/coordinator/share/state"
	"github.com/moldau/moldau/broker/kafka"
)

const (
	// initializeRetry is the pause after a failed initialization.
	initializeRetry = time.Second
	// queuedMax is the maximum number of requests that wait for one group's share coordinators.
	queuedMax = 100
)

// partitions records which share partitions of a group may have state. Its fields are not modified
// in place.
type partitions struct {
	initializing, initialized modern.Assignment
	// names holds every topic that may have state. A topic without partitions in the other fields is
	// being deleted.
	names map[kafka.UUID]string
}

// ofTopic returns the part of an assignment that belongs to one topic.
func ofTopic(a modern.Assignment, id kafka.UUID) modern.Assignment {
	from, _ := a.Index(modern.Partition{Topic: id, Index: math.MinInt32})
	to, _ := a.Index(modern.Partition{Topic: id, Index: math.MaxInt32})
	return a[from:to]
}

// ids returns the IDs of the topics in ascending order.
func (p *partitions) ids() []kafka.UUID {
	return slices.SortedFunc(maps.Keys(p.names), func(a, b kafka.UUID) int { return slices.Compare(a[:], b[:]) }) //det:ok sorted
}

// without returns p without the partitions of the topics for which drop returns true. The topics
// remain as being deleted if deleting is true.
func (p partitions) without(drop func(kafka.UUID) bool, deleting bool) partitions {
	keep := func(x modern.Partition) bool { return !drop(x.Topic) }
	p.initializing, p.initialized = p.initializing.Filter(keep), p.initialized.Filter(keep)
	if !deleting {
		p.names = maps.Clone(p.names)
		maps.DeleteFunc(p.names, func(id kafka.UUID, _ string) bool { return drop(id) })
	}
	return p
}

// set stores and records the group's partitions.
func (g *group) set(p partitions) {
	g.parts, g.checked = p, 0
	g.t.Checkpoint()
	g.t.Record(p.record(g.id))
	g.t.Checkpoint()
}

// examine forgets deleted topics, whose state the share coordinators remove, and finds the
// subscribed partitions that are not initialized or not assigned.
func (g *group) examine() {
	c := g.t.Cluster
	deleted := func(id kafka.UUID) bool {
		_, exists := c.Name(id)
		return !exists
	}
	if slices.ContainsFunc(g.parts.ids(), deleted) {
		g.set(g.parts.without(deleted, false))
	}
	assigned := map[modern.Partition]bool{}
	for _, a := range g.target.Members { //det:ok builds a set
		for _, p := range a {
			assigned[p] = true
		}
	}
	var missing []modern.Partition
	g.unassigned = false
	for _, name := range g.topics() {
		id, _ := c.ID(name)
		for index := range int32(c.Partitions(name)) {
			if p := (modern.Partition{Topic: id, Index: index}); !g.parts.initialized.Contains(p) {
				missing = append(missing, p)
			} else if !assigned[p] {
				g.unassigned = true
			}
		}
	}
	g.missing = modern.NewAssignment(missing)
}

// initialize creates the state of the missing partitions. A partition that was added to a topic
// which the group already reads starts at offset 0, so that its first records are not skipped.
func (g *group) initialize() {
	if g.busy || len(g.missing) == 0 || g.t.Now.Mono < g.retryAt {
		return
	}
	ops := make([]state.Op, len(g.missing))
	for i, p := range g.missing {
		ops[i] = g.op(kmsg.InitializeShareGroupState, p)
		if len(ofTopic(g.parts.initialized, p.Topic)) == 0 {
			ops[i].Start = state.None
		}
	}
	started := g.begin(g.missing, ops, func(results []state.Result) {
		// A later state epoch is left from an earlier group with this ID. Its state is usable.
		if g.finish(ops, results, kafka.ErrFencedStateEpoch) {
			g.retryAt = 0
		} else {
			g.retryAt = g.t.Now.Mono.Add(initializeRetry)
		}
	})
	if !started {
		g.retryAt = g.t.Now.Mono.Add(time.Minute)
		g.t.Emit(TooManyPartitions{Group: g.id, Partitions: len(g.parts.initialized) + len(g.missing)})
	}
}

func (g *group) op(verb kmsg.Key, p modern.Partition) state.Op {
	key := state.Key{Group: g.id, TopicPartition: kafka.TopicPartition{Topic: p.Topic, Partition: p.Index}}
	return state.Op{Verb: verb, Key: key, Snapshot: state.Snapshot{StateEpoch: g.epoch}}
}

// begin records that partitions may have state, and then sends their initializations. It returns
// false if the record would be too large.
func (g *group) begin(list modern.Assignment, ops []state.Op, done func([]state.Result)) bool {
	next := g.parts
	fresh := list.Filter(func(p modern.Partition) bool { return !next.initialized.Contains(p) })
	if next.initializing = modern.NewAssignment(append(fresh, next.initializing...)); !next.initializing.Equal(g.parts.initializing) {
		next.names = map[kafka.UUID]string{}
		maps.Copy(next.names, g.parts.names)
		for _, topic := range list.Topics() {
			next.names[topic.ID], _ = g.t.Cluster.Name(topic.ID)
		}
		if g.t.Checkpoint(); !g.t.WithinLimit(next.record(g.id)) {
			return false
		}
		g.set(next)
	}
	g.send(ops, done)
	return true
}

// finish records the partitions of the topics whose initializations have all succeeded, and reports
// whether that is true of all topics.
func (g *group) finish(ops []state.Op, results []state.Result, tolerated kafka.ErrorCode) bool {
	failed := map[kafka.UUID]bool{}
	for i, r := range results {
		if r.Code != kafka.ErrNone && r.Code != tolerated {
			failed[ops[i].Key.Topic] = true
		}
	}
	next := g.parts
	list := slices.Clone(next.initialized)
	for _, op := range ops {
		if p := (modern.Partition{Topic: op.Key.Topic, Index: op.Key.Partition}); !failed[p.Topic] && next.initializing.Contains(p) {
			list = append(list, p)
		}
	}
	if len(list) > len(next.initialized) {
		next.initialized = modern.NewAssignment(list)
		next.initializing = next.initializing.Filter(func(p modern.Partition) bool { return !next.initialized.Contains(p) })
		g.set(next)
	}
	return len(failed) == 0
}

// send passes operations to the share coordinators once the records so far are committed.
func (g *group) send(ops []state.Op, done func([]state.Result)) {
	if len(ops) == 0 {
		done(nil)
		return
	}
	g.busy = true
	g.t.Send(g.t.nodeID, &state.Calls{Ops: ops}, func(resp kmsg.Response) {
		replies, ok := resp.(*state.Replies)
		if !ok {
			replies = &state.Replies{Results: slices.Repeat([]state.Result{{Code: kafka.ErrCoordinatorNotAvailable}}, len(ops))}
		}
		g.busy = false
		done(replies.Results)
		queued := g.queued
		g.queued = nil
		for _, retry := range queued {
			retry()
		}
	})
}

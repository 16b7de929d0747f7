package linearizability

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/moldau/moldau/linearizability/history"
)

// checkReplication checks the partition states in the metadata against the rules for the ISR, the
// ELR and elections. It also checks the actions of nodes against those states.
func checkReplication(r *run) {
	c := &replication{run: r, byPart: map[history.TopicPartition][]*history.Op{}, shown: map[shownBy][]*history.Op{}}
	for _, op := range r.ops {
		switch {
		case !op.OK():
		case op.State != nil:
			c.add(op)
		case op.Durable != nil:
			c.durable(op)
		}
	}
	for _, key := range c.parts {
		states := c.byPart[key]
		slices.SortStableFunc(states, func(a, b *history.Op) int { return cmp.Compare(a.State.PartitionEpoch, b.State.PartitionEpoch) })
		for i, op := range states {
			c.members(op)
			if i > 0 {
				c.change(states[i-1], op)
			}
		}
	}
	leads := map[epochOf]*history.Event{}
	for _, event := range r.events {
		switch event.Kind {
		case history.EventLeads:
			c.leads(leads, event)
		case history.EventCut:
			c.truncation(event)
		}
	}
}

// replication is the state of the replication checker.
type replication struct {
	*run
	parts  []history.TopicPartition                 // in order of first appearance
	byPart map[history.TopicPartition][]*history.Op // partition states
	shown  map[shownBy][]*history.Op                // increasing committed end offsets, by return time
}

// epochOf identifies a leader epoch of a partition. The metadata log has no topic ID.
type epochOf struct {
	history.TopicPartition
	name  string
	epoch int32
}

// epochIn returns the leader epoch of an event that has a Lead.
func epochIn(event *history.Event) epochOf {
	return epochOf{history.TopicPartition{Topic: event.Topic, Partition: event.Partition}, event.Lead.Topic, event.Lead.Epoch}
}

func (c *replication) add(op *history.Op) {
	key := history.TopicPartition{Topic: op.Topic, Partition: op.Partition}
	if c.byPart[key] == nil {
		c.parts = append(c.parts, key)
	}
	c.byPart[key] = append(c.byPart[key], op)
}

// members checks that ISR and ELR members are replicas, that no replica is in both sets, and that
// the leader is in the ISR. The ELR must be empty if the ISR is large enough, because the high
// watermark then advances without the ELR members.
func (c *replication) members(op *history.Op) {
	s := op.State
	for i, node := range slices.Concat(s.ISR, s.ELR) {
		if !slices.Contains(s.Replicas, node) || i >= len(s.ISR) && slices.Contains(s.ISR, node) {
			c.violation("strange-member", []*history.Op{op}, "%s/%d: node %d is in the ISR or ELR but is not a replica, or is in both", s.Name, op.Partition, node)
			return
		}
	}
	if s.Leader >= 0 && !slices.Contains(s.ISR, s.Leader) {
		c.violation("strange-member", []*history.Op{op}, "%s/%d: leader %d is not in the ISR", s.Name, op.Partition, s.Leader)
	}
	if s.MinInsync > 0 && len(s.ISR) >= s.MinInsync && len(s.ELR) > 0 {
		c.violation("eligible-kept", []*history.Op{op}, "%s/%d: %v are still eligible to lead, although the ISR is large enough without them", s.Name, op.Partition, s.ELR)
	}
}

// change checks that a leader epoch has one leader and that epochs never decrease. Stricter rules
// apply to consecutive states. Between other states the intermediate changes are unknown.
func (c *replication) change(before, after *history.Op) {
	a, b := before.State, after.State
	both := []*history.Op{before, after}
	switch {
	case b.LeaderEpoch < a.LeaderEpoch:
		c.violation("leader-epoch-back", both, "%s/%d: the leader epoch went from %d back to %d", b.Name, after.Partition, a.LeaderEpoch, b.LeaderEpoch)
	case b.LeaderEpoch == a.LeaderEpoch && b.Leader != a.Leader:
		c.violation("two-leaders", both, "%s/%d: leader epoch %d has two leaders, %d and %d", b.Name, after.Partition, b.LeaderEpoch, a.Leader, b.Leader)
	}
	if b.PartitionEpoch != a.PartitionEpoch+1 {
		return
	}
	if b.LeaderEpoch > a.LeaderEpoch && b.Leader >= 0 && !b.Recovering {
		c.elected(both)
	}
	c.dropped(both)
}

// elected checks a clean election. The new leader must have been in the ISR or ELR. If its log is
// in doubt, no other member may be clearly better.
func (c *replication) elected(both []*history.Op) {
	a, b, partition := both[0].State, both[1].State, both[1].Partition
	if !member(both[0], b.Leader) {
		c.violation("elected-outside", both, "%s/%d: %d was elected but was in neither the ISR nor the ELR", b.Name, partition, b.Leader)
		return
	}
	own, doubted := doubtOf(a, b.Leader)
	if !doubted {
		return
	}
	for _, other := range slices.Concat(b.ISR, b.ELR) {
		theirs, doubted := doubtOf(b, other)
		if other != b.Leader && (!doubted || cmp.Or(cmp.Compare(theirs.Epoch, own.Epoch), cmp.Compare(theirs.End, own.End)) > 0) {
			c.violation("elected-doubtful", both, "%s/%d: %d was elected although its log is in doubt and %d has more records", b.Name, partition, b.Leader, other)
			return
		}
	}
}

func doubtOf(s *history.State, node int32) (history.Doubt, bool) {
	i := slices.IndexFunc(s.Doubtful, func(d history.Doubt) bool { return d.Node == node })
	if i < 0 {
		return history.Doubt{}, false
	}
	return s.Doubtful[i], true
}

// dropped checks that former ISR members stay eligible while the ISR is smaller than
// min.insync.replicas. They have all committed records, unless a fault affected their logs.
func (c *replication) dropped(both []*history.Op) {
	a, b := both[0].State, both[1].State
	topic := c.topics[both[1].Topic]
	if topic == nil || topic.Durability != history.DurabilitySync || b.Recovering && b.LeaderEpoch > a.LeaderEpoch {
		return
	}
	least, greatest := c.minInsync(both)
	if len(b.ISR) >= least {
		return
	}
	members := a.ISR
	if least == greatest { // lowering the setting empties the ELR
		members = slices.Concat(a.ISR, a.ELR)
	}
	for _, node := range members {
		if member(both[1], node) || !slices.Contains(b.Replicas, node) || c.faulted(both[1], node) {
			continue
		}
		c.violation("eligible-dropped", both, "%s/%d: %d is no longer eligible to lead, although the ISR is below min.insync.replicas", b.Name, both[1].Partition, node)
		return
	}
}

// minInsync returns the range of the values that min.insync.replicas may have had between two states.
// The value is 0 if the topic does not set it.
func (c *replication) minInsync(both []*history.Op) (least, greatest int) {
	a, b := both[0], both[1]
	since := a.Invoke
	if a.Invoke > b.Invoke {
		since = 0 // a lagging node has shown the first state, which ended at an unknown time
	}
	values := []int{a.State.MinInsync, b.State.MinInsync}
	for _, op := range c.alters {
		if op.Config.Resource == "topic/"+b.Topic && op.Config.Name == "min.insync.replicas" && op.Invoke <= b.Return && effectiveBy(op) >= since {
			value, _ := strconv.Atoi(op.Config.Value) // 0 if the request removes the setting
			values = append(values, value)
		}
	}
	return slices.Min(values), slices.Max(values)
}

// faulted reports whether a fault had affected a node's replica of a partition, or all of the
// node's data, when a state was observed.
func (c *replication) faulted(op *history.Op, node int32) bool {
	return slices.ContainsFunc(c.events, func(event *history.Event) bool {
		return (event.Kind == history.EventDamage || event.Kind == history.EventReplaced || event.Kind == history.EventOffline) && event.Node == node && event.At <= op.Return &&
			(event.Topic == "" || event.Topic == op.Topic && event.Partition == op.Partition)
	})
}

// leads checks that a node leads only in the epochs that the metadata assigned to it. Its log may
// be incomplete only if the metadata marks the leader as recovering.
func (c *replication) leads(by map[epochOf]*history.Event, event *history.Event) {
	key := epochIn(event)
	given := c.under(key)
	other, there := by[key]
	by[key] = event
	switch {
	case there && other.Node != event.Node:
		c.violation("two-leaders", given, "%s/%d: %d and %d both led in leader epoch %d", event.Lead.Topic, event.Partition, other.Node, event.Node, key.epoch)
	case there && c.restartedBetween(other, event) && event.Topic != "":
		c.violation("two-leaders", given, "%s/%d: %d led in leader epoch %d before and after a restart", event.Lead.Topic, event.Partition, event.Node, key.epoch)
	case len(given) > 0 && given[0].State.Leader != event.Node:
		c.violation("two-leaders", given, "%s/%d: %d led in leader epoch %d, which belongs to another node", event.Lead.Topic, event.Partition, event.Node, key.epoch)
	case len(given) > 0 && !slices.ContainsFunc(given, recovering) && c.leaderIncomplete(given[0], event):
	case len(given) > 0 && event.Lead.Damaged && !slices.ContainsFunc(given, recovering) && c.stayed(given[0], event):
		c.violation("elected-damaged", given, "%s/%d: %d leads in leader epoch %d, but its log is damaged", event.Lead.Topic, event.Partition, event.Node, key.epoch)
	}
}

// restartedBetween reports whether two events of a node are from different processes.
func (c *replication) restartedBetween(first, second *history.Event) bool {
	return slices.ContainsFunc(c.events, func(e *history.Event) bool {
		return e.Kind == history.EventRestart && e.Node == first.Node && first.At < e.At && e.At < second.At
	})
}

// leaderIncomplete reports a leader whose log ends below an offset that was exposed as committed
// before its election. The election time applies, because a node may learn of its election late,
// after other nodes have led, and its event then describes a past state.
func (c *replication) leaderIncomplete(elected *history.Op, event *history.Event) bool {
	p := c.byKey[history.TopicPartition{Topic: elected.Topic, Partition: elected.Partition}]
	if p == nil {
		return false
	}
	at := event.At
	for _, op := range c.byPart[p.key] {
		if op.State.PartitionEpoch >= elected.State.PartitionEpoch {
			at = min(at, op.Invoke)
		}
	}
	best := c.best(p, history.Unknown, at)
	if best == nil || shown(best) <= event.Lead.End || c.excused(p, p.committed(), 0, event.At) {
		return false
	}
	c.violation("leader-lacks", []*history.Op{best, elected}, "%s: %d became the leader in leader epoch %d with a log that ends at %d, but offsets up to %d had been committed",
		p, event.Node, event.Lead.Epoch, event.Lead.End, shown(best))
	return true
}

func recovering(op *history.Op) bool { return op.State.Recovering }

// member reports whether a node is in the ISR or ELR.
func member(op *history.Op, node int32) bool {
	return slices.Contains(op.State.ISR, node) || slices.Contains(op.State.ELR, node)
}

// stayed reports whether a leader has been a member continuously since before its last restart. A
// replica that was removed and then rejoined has a complete log. The removal may have happened in
// an unobserved state, so a gap in the states yields false.
func (c *replication) stayed(elected *history.Op, event *history.Event) bool {
	began := int64(never)
	for _, e := range c.events {
		if e.Kind == history.EventRestart && e.Node == event.Node && e.At <= event.At {
			began = e.At
		}
	}
	states := c.byPart[history.TopicPartition{Topic: elected.Topic, Partition: elected.Partition}]
	for i := slices.Index(states, elected); i >= 0 && member(states[i], event.Node); i-- {
		if states[i].Return < began {
			return began != never
		}
		if i > 0 && states[i-1].State.PartitionEpoch != states[i].State.PartitionEpoch-1 {
			return false
		}
	}
	return false
}

// under returns the partition states of a leader epoch.
func (c *replication) under(key epochOf) (states []*history.Op) {
	for _, op := range c.byPart[key.TopicPartition] {
		if op.State.LeaderEpoch == key.epoch {
			states = append(states, op)
		}
	}
	return states
}

// all reports whether given contains every state of its leader epoch, which is the case if those
// states and their neighbors have consecutive partition epochs.
func (c *replication) all(given []*history.Op) bool {
	states := c.byPart[history.TopicPartition{Topic: given[0].Topic, Partition: given[0].Partition}]
	epoch, last := given[0].State.LeaderEpoch, int32(-1)
	for _, op := range states {
		if op.State.LeaderEpoch >= epoch && op.State.PartitionEpoch != last+1 {
			return false
		}
		if last = op.State.PartitionEpoch; op.State.LeaderEpoch > epoch {
			break
		}
	}
	return true
}

// truncation checks that a follower truncates committed records only if its leader may be missing
// them or the follower is outside the ISR and ELR.
func (c *replication) truncation(event *history.Event) {
	if event.Lead.End >= event.Lead.HighWatermark {
		return
	}
	given := c.under(epochIn(event))
	may := func(op *history.Op) bool { return recovering(op) || !member(op, event.Node) }
	if len(given) > 0 && !slices.ContainsFunc(given, may) && c.all(given) {
		c.violation("cut-committed", given, "%s/%d: node %d truncated its log to %d, below its high watermark %d, although it was always a member and the leader of epoch %d had a complete log",
			event.Lead.Topic, event.Partition, event.Node, event.Lead.End, event.Lead.HighWatermark, event.Lead.Epoch)
	}
}

// durable checks that every replica that a leader considers in sync has made durable all records
// that this leader ever exposed as committed.
func (c *replication) durable(op *history.Op) {
	p := c.byKey[history.TopicPartition{Topic: op.Topic, Partition: op.Partition}]
	if best := c.best(p, op.Durable.Leader, op.Invoke); best != nil && shown(best) > op.Durable.End && !c.excused(p, p.committed(), 0, op.Return) {
		c.violation("not-durable", []*history.Op{best, op}, "%s: node %d is in sync and would end at offset %d after a power loss, but offsets up to %d had been committed", p, op.Node, op.Durable.End, shown(best))
	}
}

// shownBy identifies a partition and the node that exposed its committed offsets. Unknown stands
// for any node.
type shownBy struct {
	p    *partition
	node int32
}

// best returns the operation that exposed the highest committed end offset among those that
// returned before the given time, or nil.
func (c *replication) best(p *partition, node int32, before int64) *history.Op {
	key := shownBy{p, node}
	rising, known := c.shown[key]
	if !known {
		ops := slices.DeleteFunc(p.showing(), func(op *history.Op) bool {
			return shown(op) == 0 || node != history.Unknown && op.Node != node
		})
		slices.SortStableFunc(ops, func(a, b *history.Op) int { return cmp.Compare(a.Return, b.Return) })
		for _, op := range ops {
			if n := len(rising); n == 0 || shown(op) > shown(rising[n-1]) {
				rising = append(rising, op)
			}
		}
		c.shown[key] = rising
	}
	i, _ := slices.BinarySearchFunc(rising, before, func(op *history.Op, at int64) int { return cmp.Compare(op.Return, at) })
	if i == 0 {
		return nil
	}
	return rising[i-1]
}

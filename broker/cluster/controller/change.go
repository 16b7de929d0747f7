package controller

import (
	"slices"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/leaderracks"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/internal/simhook/guard"
)

// policy holds the topic settings that govern a partition's elections and ISR.
type policy struct {
	minInsync   int
	unclean     bool
	durability  kafka.Durability
	leaderRacks leaderracks.Racks
}

// change computes the next state of one partition. Callers first remove and mark members, and call
// settle last.
type change struct {
	topic  kafka.UUID
	p      *metaimage.Partition
	policy policy
	// live reports whether a broker may lead or join an ISR after the change.
	live func(broker int32) bool
	// shunned reports whether a broker should lead only if no other can.
	shunned func(broker int32) bool
	out     guard.Set
	// dirsOf returns a broker's online directories after the change.
	dirsOf func(broker int32) (online []kafka.UUID, known bool)
	// endOf returns the log end that a broker registered for its replica outside the ISR.
	endOf func(broker int32) (metarecord.PartitionEnd, bool)

	replicas, adding, removing []int32
	// favored lists the replicas that the topic's leader racks prefer, in replica order.
	favored []int32

	isr, elr, lastKnown []int32
	doubtful            []metarecord.DoubtfulReplica
	leader              int32
	planned             []int32 // see metaimage.Partition.PlannedLeader
	recovery            int8
	dirs                []kafka.UUID
	elected             bool // the change bumps the leader epoch

	left    []int32 // members that left the ISR because of fencing, shutdown or lag
	evicted bool    // the previous leader is damaged and does not become the last known leader

	byOperator bool // an operator requested the election and accepts an empty log
}

func (x *decisionBuilder) newChange(topic *metaimage.Topic, p *metaimage.Partition) *change {
	pol := x.policyOf(topic, p)
	return &change{
		topic: topic.ID, p: p, policy: pol, favored: x.favoredReplicas(pol.leaderRacks, topic.ID, p),
		live: x.live, shunned: x.shunned, out: x.m.cfg.Out, dirsOf: x.dirsOf,
		endOf:    func(b int32) (metarecord.PartitionEnd, bool) { return x.endOf(b, topic.ID, p.ID) },
		replicas: p.Replicas, adding: p.Adding, removing: p.Removing,
		isr: p.ISR, elr: p.ELR, lastKnown: p.LastKnownELR, doubtful: p.Doubtful,
		leader: p.Leader, planned: p.PlannedLeader, recovery: p.Recovery, dirs: p.Directories,
	}
}

func without(list []int32, broker int32) []int32 {
	if !slices.Contains(list, broker) {
		return list
	}
	return slices.DeleteFunc(slices.Clone(list), func(b int32) bool { return b == broker })
}

func with(list []int32, broker int32) []int32 {
	if slices.Contains(list, broker) {
		return list
	}
	return append(slices.Clone(list), broker)
}

// leave removes a fenced, stopped or lagging member from the ISR. settle decides whether it joins
// the ELR (C3).
func (c *change) leave(broker int32) {
	if slices.Contains(c.isr, broker) {
		c.isr = without(c.isr, broker)
		c.left = append(c.left, broker)
	}
}

// evict removes a damaged replica from the ISR and the ELR. The last member is recorded as the last
// known leader (C1).
func (c *change) evict(broker int32) {
	if c.out.Out(guard.S5Damaged) {
		c.leave(broker)
		return
	}
	was := slices.Contains(c.isr, broker) || slices.Contains(c.elr, broker)
	c.isr, c.elr = without(c.isr, broker), without(c.elr, broker)
	c.left = without(c.left, broker)
	c.evicted = c.evicted || broker == c.leader
	if was && len(c.isr)+len(c.elr)+len(c.left) == 0 {
		c.lastKnown = []int32{broker}
	}
}

// mark records that a replica is doubtful, with the end of its log.
func (c *change) mark(broker int32, lastEpoch int32, end int64) {
	m := metarecord.DoubtfulReplica{BrokerID: broker, LastEpoch: lastEpoch, End: end}
	if slices.ContainsFunc(c.doubtful, func(d metarecord.DoubtfulReplica) bool {
		return d.BrokerID == broker && d.LastEpoch == lastEpoch && d.End == end
	}) {
		return
	}
	c.unmark(broker)
	c.doubtful = append(slices.Clone(c.doubtful), m)
}

func (c *change) unmark(broker int32) {
	if _, ok := c.doubtOf(broker); ok {
		c.doubtful = slices.DeleteFunc(slices.Clone(c.doubtful), func(d metarecord.DoubtfulReplica) bool { return d.BrokerID == broker })
	}
}

func (c *change) doubtOf(broker int32) (metarecord.DoubtfulReplica, bool) {
	for _, d := range c.doubtful {
		if d.BrokerID == broker {
			return d, true
		}
	}
	return metarecord.DoubtfulReplica{}, false
}

// updateELR implements C3. A member that left while the ISR fell below min.insync.replicas still
// has all committed records, so it joins the ELR. The ELR is cleared when the ISR has
// min.insync.replicas members.
func (c *change) updateELR() {
	if len(c.isr) >= c.policy.minInsync {
		c.left = nil
		if !c.out.Out(guard.C3Empty) {
			c.elr = nil
		}
	}
	for _, b := range c.left {
		if !c.out.Out(guard.C3Enter) {
			c.elr = with(c.elr, b)
		}
	}
	c.left = nil
	for _, b := range c.isr {
		c.elr = without(c.elr, b)
	}
}

// settle computes the ELR, elects a leader if the partition has no valid one, and drops the marks
// of replicas outside the ISR and the ELR.
func (c *change) settle() {
	c.updateELR()
	if c.leader == metaimage.NoLeader || !c.live(c.leader) || !slices.Contains(c.isr, c.leader) {
		c.electAny(c.policy.unclean)
	}
	c.dropMarks()
	c.reassignOfflineDirs()
}

// dirOf returns the directory assigned to a broker's replica.
func (c *change) dirOf(broker int32) kafka.UUID {
	if i := slices.Index(c.replicas, broker); i >= 0 && i < len(c.dirs) {
		return c.dirs[i]
	}
	return kafka.DirUnassigned
}

// dirOffline reports whether a replica's directory is currently unavailable. The log may return
// with the directory.
func (c *change) dirOffline(broker int32) bool {
	dir := c.dirOf(broker)
	online, known := c.dirsOf(broker)
	return known && !slices.Contains(online, dir) && (dir == kafka.DirLost || !reservedDir(dir))
}

// reassignOfflineDirs assigns another directory to replicas whose directory is offline, provided
// that a leader has their data. Without a leader the assignment is kept, because the log returns
// with the directory.
func (c *change) reassignOfflineDirs() {
	if c.leader == metaimage.NoLeader {
		return
	}
	for _, b := range c.replicas {
		if c.dirOffline(b) && c.dirOf(b) != kafka.DirLost {
			c.move(b)
		}
	}
}

// move assigns another directory to a broker's replica.
func (c *change) move(broker int32) {
	if i := slices.Index(c.replicas, broker); i >= 0 && i < len(c.dirs) {
		online, _ := c.dirsOf(broker)
		c.dirs = slices.Clone(c.dirs)
		c.dirs[i] = defaultDir(online)
	}
}

func (c *change) dropMarks() {
	stale := func(d metarecord.DoubtfulReplica) bool {
		return !slices.Contains(c.isr, d.BrokerID) && !slices.Contains(c.elr, d.BrokerID)
	}
	if slices.ContainsFunc(c.doubtful, stale) {
		c.doubtful = slices.DeleteFunc(slices.Clone(c.doubtful), stale)
	}
}

// record returns the change as a record, or nil if nothing changed. With force it returns a record
// even for an unchanged partition.
func (c *change) record(force bool) *metarecord.PartitionChange {
	r := metarecord.NewPartitionChange()
	r.PartitionID, r.TopicID = c.p.ID, c.topic
	changed := force
	lists := []struct {
		from, to []int32
		dst      *[]int32
	}{
		{c.p.Replicas, c.replicas, &r.Replicas},
		{c.p.Adding, c.adding, &r.AddingReplicas},
		{c.p.Removing, c.removing, &r.RemovingReplicas},
		{c.p.ISR, c.isr, &r.ISR},
		{c.p.ELR, c.elr, &r.EligibleLeaderReplicas},
		{c.p.LastKnownELR, c.lastKnown, &r.LastKnownELR},
		{c.p.PlannedLeader, c.planned, &r.PlannedLeader},
	}
	for _, l := range lists {
		if !slices.Equal(l.from, l.to) {
			*l.dst, changed = notNil(l.to), true
		}
	}
	if !slices.Equal(c.p.Directories, c.dirs) {
		r.Directories, changed = notNil(c.dirs), true
	}
	if !slices.EqualFunc(c.p.Doubtful, c.doubtful, sameDoubt) {
		r.Doubtful, changed = notNil(c.doubtful), true
	}
	if c.leader != c.p.Leader || c.elected || c.drops() {
		r.Leader, changed = c.leader, true
	}
	if c.recovery != c.p.Recovery {
		r.LeaderRecoveryState, changed = c.recovery, true
	}
	if !changed {
		return nil
	}
	if force && r.ISR == nil {
		r.ISR = notNil(c.isr)
	}
	return r
}

// records returns the record of a change, if any. If the partition would have no leader in an epoch that marks
// a restore or a recovery, a second record skips that epoch. The partition would otherwise wait for that event's end.
func (c *change) records() []metarecord.Record {
	r := c.record(false)
	if r == nil {
		return nil
	}
	if r.Leader != metaimage.NoLeader || (c.p.LeaderEpoch+1)%recoveredEpochRest != 0 {
		return []metarecord.Record{r}
	}
	skip := metarecord.NewPartitionChange()
	skip.PartitionID = c.p.ID
	skip.TopicID = c.topic
	skip.Leader = metaimage.NoLeader
	return []metarecord.Record{r, skip}
}

// drops reports whether the change removes a replica. As in Kafka, that bumps the leader epoch.
// Otherwise the leader could apply its state for the deleted log to the empty log that the broker
// creates if it gets the replica back.
func (c *change) drops() bool { return len(minus(c.p.Replicas, c.replicas)) > 0 }

func sameDoubt(a, b metarecord.DoubtfulReplica) bool {
	return a.BrokerID == b.BrokerID && a.LastEpoch == b.LastEpoch && a.End == b.End
}

func notNil[T any](s []T) []T {
	if s == nil {
		return []T{}
	}
	return s
}

package controller

import (
	"math"
	"slices"
	"time"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/internal/base/invariant"
	"github.com/moldau/moldau/internal/simhook/guard"
)

// reassignCheckInterval is the interval between checks of pending reassignments. It matters for
// those that wait for something other than a change to their own partition, such as a lower
// min.insync.replicas.
const reassignCheckInterval = 30 * time.Second

// reassignChangesMax is the maximum number of reassignments that one check completes.
const reassignChangesMax = 1000

// withCompletions appends to a batch the records that complete any reassignments that the batch
// allows to complete.
func (m *Machine) withCompletions(records []metarecord.Record) []metarecord.Record {
	touched := m.reassignedBy(records)
	if len(touched) == 0 {
		return records
	}
	img, counted := m.applied(m.img, records), factors{}
	for _, id := range touched {
		x := m.newBuilderOn(img)
		x.factors = counted
		more := x.complete(id)
		if len(more) == 0 {
			continue
		}
		before := img.Partition(id)
		img = m.applied(img, more)
		counted.change(id.Topic, before.Factor(), img.Partition(id).Factor())
		records = append(records, more...)
	}
	return records
}

// factors counts the partitions of each topic by replication factor. A batch may complete thousands
// of reassignments, so each topic is counted only once.
type factors map[kafka.UUID]map[int]int

// of returns the counts for a topic.
func (f factors) of(topic *metaimage.Topic) map[int]int {
	counts := f[topic.ID]
	if counts == nil {
		counts = make(map[int]int)
		for _, p := range topic.Partitions() {
			counts[p.Factor()]++
		}
		if f != nil {
			f[topic.ID] = counts
		}
	}
	return counts
}

// change records that one partition's replication factor changed.
func (f factors) change(topic kafka.UUID, from, to int) {
	if counts := f[topic]; counts != nil {
		counts[from]--
		counts[to]++
	}
}

// leastFactor returns the smallest replication factor in counts, ignoring one partition whose
// factor is without.
func leastFactor(counts map[int]int, without int) int {
	least := math.MaxInt
	for factor, n := range counts { //det:ok the minimum does not depend on the order
		if factor == without {
			n--
		}
		if n > 0 {
			least = min(least, factor)
		}
	}
	return least
}

func (m *Machine) applied(img *metaimage.Image, records []metarecord.Record) *metaimage.Image {
	next, _, err := img.Apply(records, img.Offset()+1, m.epoch)
	invariant.Check(err == nil, "cannot apply the controller's own records: %v", err)
	return next
}

// reassignedBy returns the partitions that records change and that have a reassignment before or
// after the change.
func (m *Machine) reassignedBy(records []metarecord.Record) []kafka.TopicPartition {
	var touched []kafka.TopicPartition
	for _, r := range records {
		c, ok := r.(*metarecord.PartitionChange)
		if !ok {
			continue
		}
		id := kafka.TopicPartition{Topic: kafka.UUID(c.TopicID), Partition: c.PartitionID}
		p := m.img.Partition(id)
		begins := len(c.AddingReplicas)+len(c.RemovingReplicas) > 0
		if begins || p != nil && p.Reassigned() {
			touched = append(touched, id)
		}
	}
	return touched
}

// complete completes a partition's reassignment if that cannot lose data (C3). All new replicas
// must be in the ISR. At least min.insync.replicas of the remaining replicas must be in the ISR,
// none of them marked, and one of them must be the leader or electable. Until then complete changes
// nothing, and the old replicas stay. A leader that is removed hands over first.
//
// A derived min.insync.replicas follows the new replication factor in the same batch. It is not
// lowered while another partition has fewer in-sync replicas than the new value.
func (x *decisionBuilder) complete(id kafka.TopicPartition) []metarecord.Record {
	topic, p := x.img.Topic(id.Topic), x.img.Partition(id)
	if p == nil || !p.Reassigned() || p.Leader == metaimage.NoLeader {
		return nil
	}
	stay := minus(p.Replicas, p.Removing)
	whole := func(b int32) bool { _, marked := p.DoubtOf(b); return !marked }
	held := 0
	for _, b := range stay {
		if p.InISR(b) && whole(b) {
			held++
		} else if slices.Contains(p.Adding, b) && !x.m.cfg.Out.Out(guard.C3Reassign) {
			return nil
		}
	}
	if len(common(p.ISR, stay)) == 0 {
		return nil
	}
	minInsync, consequences, ok := x.minInsyncAfter(topic, p, len(stay))
	if !ok || held < min(minInsync, len(stay)) && !x.m.cfg.Out.Out(guard.C3Reassign) {
		return nil
	}
	c := x.newChange(topic, p)
	c.policy.minInsync = min(minInsync, len(stay))
	c.keepOnly(stay)
	if !slices.Contains(stay, c.leader) {
		successor, ok := c.candidate(c.isr)
		if !ok {
			return nil
		}
		if x.plansLeaders() {
			x.planSuccessor(topic, p, successor)
			return x.records
		}
	}
	c.settle()
	x.records = append(x.records, consequences...)
	x.addRecord(c)
	return x.records
}

// keepOnly drops all replicas except stay and ends the reassignment.
func (c *change) keepOnly(stay []int32) {
	dirs := make([]kafka.UUID, len(stay))
	for i, b := range stay {
		dirs[i] = c.dirOf(b)
	}
	c.replicas, c.dirs, c.adding, c.removing = stay, dirs, nil, nil
	c.isr, c.elr, c.lastKnown = common(c.isr, stay), common(c.elr, stay), common(c.lastKnown, stay)
}

// minInsyncAfter returns the topic's min.insync.replicas after a partition's replication factor
// changes, and the records that set it. ok is false if the value would have to decrease but may
// not.
func (x *decisionBuilder) minInsyncAfter(topic *metaimage.Topic, changed *metaimage.Partition, factor int) (minInsync int, records []metarecord.Record, ok bool) {
	r := metaimage.Resource{Type: metaimage.ResourceTopic, Name: topic.Name}
	settings := topicSettings(x.img, topic.Name)
	set := x.m.cfg.Configs.TopicPolicy(settings).MinInsync
	now, written := x.img.Config(r, configMinInsync)
	counts := x.factors.of(topic)
	if written && (!now.Derived || now.Value != x.derivedMinInsync(leastFactor(counts, 0))[0].Value) { // nor does a value derived from earlier properties
		return set, nil, true
	}
	derived := x.derivedMinInsync(min(factor, leastFactor(counts, changed.Factor())))
	if written && now.Value == derived[0].Value {
		return set, nil, true
	}
	records = append(records, topicConfig(topic.Name, derived[0], true))
	settings.Derived = overlay{derived, settings.Derived}
	minInsync = x.m.cfg.Configs.TopicPolicy(settings).MinInsync
	sinks := func(p *metaimage.Partition) bool { return minInsync < effectiveMinInsync(set, p) }
	lower := false
	for _, p := range topic.Partitions() {
		if !sinks(p) {
			continue
		}
		lower = true
		if p != changed && len(p.ISR) < minInsync {
			return 0, nil, false
		}
	}
	if lower {
		records = append(records, x.clearELR(topic, sinks)...)
	}
	return minInsync, records, true
}

// completeWaiting periodically checks all reassignments. It returns one batch for each reassignment
// that can complete.
func (m *Machine) completeWaiting(t Times) (decisions [][]metarecord.Record) {
	if t.Mono < m.nextReassign {
		return nil
	}
	m.nextReassign = t.Mono.Add(reassignCheckInterval)
	var waiting []kafka.TopicPartition
	for _, topic := range m.img.Topics() {
		for id, p := range topic.Partitions() {
			if p.Reassigned() && len(waiting) < reassignChangesMax {
				waiting = append(waiting, kafka.TopicPartition{Topic: topic.ID, Partition: id})
			}
		}
	}
	for _, id := range waiting {
		if records := m.newBuilder().complete(id); len(records) > 0 {
			decisions = append(decisions, m.commit(records))
		}
	}
	return decisions
}

package ctlmodel

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
)

type reassignment = kmsg.AlterPartitionAssignmentsRequestTopicPartition

// reassign starts, changes and cancels reassignments (KIP-455, KIP-860).
func (w *world) reassign() {
	defer w.verify()
	name := w.anyTopicName()
	t := w.topic(name)
	list := padded(w, several(w, func() reassignment {
		r := reassignment{Partition: w.anyPartition(t)}
		if p := t.partition(r.Partition); p != nil && w.oneIn(4) {
			r.Replicas = slices.Clone(p.replicas[w.draw.IntN(len(p.replicas)):])
		} else if !w.oneIn(5) {
			r.Replicas = w.anyReplicas(1 + w.draw.IntN(4))
		}
		return r
	}), partitionsPerRequestMax)
	req := &kmsg.AlterPartitionAssignmentsRequest{
		Version: pick[int16](w, 0, 1), AllowReplicationFactorChange: !w.oneIn(3), Topics: []kmsg.AlterPartitionAssignmentsRequestTopic{{Topic: name, Partitions: list}},
	}
	reply, _ := w.request(req, when(len(list) > partitionsPerRequestMax, kafka.ErrPolicyViolation)).(*kmsg.AlterPartitionAssignmentsResponse)
	if reply == nil {
		return
	}
	resize := req.Version == 0 || req.AllowReplicationFactorChange
	if reply.AllowReplicationFactorChange != resize {
		failf("the response does not repeat AllowReplicationFactorChange")
	}
	for i, code := range codes(reply, names(list, func(r reassignment) string { return fmt.Sprint(name, r.Partition) })) {
		r, p := list[i], t.partition(list[i].Partition)
		if slices.ContainsFunc(list[i+1:], func(o reassignment) bool { return o.Partition == r.Partition }) {
			continue // the last entry counts
		}
		if !w.reassignmentCauses(p, r.Replicas, resize).accepts(r.Partition, code) {
			continue
		}
		if r.Replicas == nil {
			r.Replicas = only(p.replicas, ^p.adding)
		}
		w.retarget(p, r.Replicas)
	}
}

func (w *world) reassignmentCauses(p *partition, target []int32, resize bool) causes {
	switch {
	case p == nil:
		return causes{kafka.ErrUnknownTopicOrPartition}
	case target == nil:
		return when(!p.moving(), kafka.ErrNoReassignmentInProgress)
	}
	resized := len(target) != p.factor()
	return w.assignmentCauses(target, len(target)).or(resized && !resize, kafka.ErrInvalidReplicationFactor).
		or(resized && w.topicPolicy(p.topic.name).CheckReplication(len(target)) != nil, kafka.ErrPolicyViolation)
}

// only returns the replicas that are in a set, in order.
func only(replicas []int32, kept set) []int32 {
	return slices.DeleteFunc(slices.Clone(replicas), func(b int32) bool { return !kept.has(b) })
}

// retarget adds the new replicas. The old replicas stay until the reassignment completes.
func (w *world) retarget(p *partition, target []int32) {
	added := setOf(target...) &^ setOf(p.replicas...)
	for _, b := range added.list() {
		p.dirs[b] = onlyDir(w.brokers[b].dirs &^ w.brokers[b].cordoned)
	}
	replicas, removing := p.replicas, p.removing
	p.adding, p.removing = p.adding|added, setOf(p.replicas...)&^setOf(target...)
	p.replicas = slices.Concat(target, only(p.replicas, p.removing))
	if !slices.Equal(replicas, p.replicas) || removing != p.removing {
		p.planned = 0
	}
}

// endsReassignment reports whether a decision empties a list of added or removed replicas.
func endsReassignment(records []metarecord.Record) bool {
	return slices.ContainsFunc(records, func(r metarecord.Record) bool { return completion(r) != nil })
}

func completion(r metarecord.Record) *metarecord.PartitionChange {
	c, ok := r.(*metarecord.PartitionChange)
	if ok && len(c.AddingReplicas)+len(c.RemovingReplicas) == 0 && (c.AddingReplicas != nil || c.RemovingReplicas != nil) {
		return c
	}
	return nil
}

// completeReassignments checks that a decision completes only reassignments that are safe, and all
// safe ones of the partitions that it changes.
func (w *world) completeReassignments(got *state) {
	w.dropPlans()
	var due, unplanned []*partition
	records := w.last().records
	for _, r := range records {
		if c, ok := r.(*metarecord.PartitionChange); ok {
			if p := w.topicByID(c.TopicID).partition(c.PartitionID); p.changed() && w.mayComplete(p) {
				due = append(due, p)
			} else if p.changed() && w.mayPlan(p) {
				unplanned = append(unplanned, p)
			}
		}
	}
	for i, r := range records {
		c := completion(r)
		if c == nil || slices.ContainsFunc(records[i+1:], func(r metarecord.Record) bool {
			o := completion(r)
			return o != nil && o.TopicID == c.TopicID && o.PartitionID == c.PartitionID
		}) {
			continue
		}
		if p := w.topicByID(c.TopicID).partition(c.PartitionID); p.moving() && !got.topicByID(c.TopicID).partition(p.id).moving() {
			if !w.mayComplete(p) {
				failf("the reassignment of %s completed too early: %v %+v", p, p.replicas, p.roles)
			}
			w.complete(p)
			due = slices.DeleteFunc(due, func(o *partition) bool { return o.topic == p.topic && !w.mayComplete(o) })
		}
	}
	for _, p := range due {
		failf("the reassignment of %s did not complete: %v %+v", p, p.replicas, p.roles)
	}
	w.planSuccessors(got, unplanned)
}

// completeWaiting checks the periodic completion of reassignments.
func (w *world) completeWaiting(take nextDecision, more func() bool) {
	var due []kafka.TopicPartition
	for _, p := range w.partitions {
		if w.mayComplete(p) || w.mayPlan(p) {
			due = append(due, p.key())
		}
	}
	for len(due) > 0 || more() {
		records := take("complete a reassignment")
		if !endsReassignment(records) && !slices.ContainsFunc(records, plansLeader) {
			failf("a reassignment did not complete: %v", due)
		}
		w.verify()
		due = slices.DeleteFunc(due, func(key kafka.TopicPartition) bool {
			p := w.topicByID(key.Topic).partition(key.Partition)
			return !w.mayComplete(p) && !w.mayPlan(p)
		})
	}
}

// derivedAfter returns a topic's configs after a reassignment. A derived min.insync.replicas follows
// the smallest replication factor.
func (w *world) derivedAfter(p *partition) settings {
	configs, least := w.configsOf(topicResource(p.topic.name)), len(p.replicas)-p.removing.len()
	for _, other := range p.topic.partitions {
		if other != p {
			least = min(least, other.factor())
		}
	}
	if configs[minInsync] == w.derivedMinInsync(p.topic.leastFactor()) {
		configs[minInsync] = w.derivedMinInsync(least)
	}
	return configs
}

func (t *topic) leastFactor() int {
	return slices.MinFunc(t.partitions, func(a, b *partition) int { return a.factor() - b.factor() }).factor()
}

// derivedMinInsync returns the default min.insync.replicas: a majority, except for two replicas.
func (w *world) derivedMinInsync(factor int) metaimage.ConfigValue {
	n := w.table.minInsync
	if n == 0 {
		n = [...]int{1: 1, 2: 1, 3: 2, 4: 3, 5: 3, 6: 4, 7: 4}[factor]
	}
	return metaimage.ConfigValue{Value: strconv.Itoa(n), Derived: true}
}

// mayComplete reports whether a reassignment is safe to complete, and needs no handover first.
func (w *world) mayComplete(p *partition) bool {
	return w.isSafeToComplete(p) && !(w.plansLeaders() && p.removing.has(p.leader))
}

// isSafeToComplete applies C3-reassign and C3-short.
func (w *world) isSafeToComplete(p *partition) bool {
	if !p.moving() || p.leader == none {
		return false
	}
	stay := setOf(p.replicas...) &^ p.removing
	safe, needed := stay&p.isr&^p.marked, w.policyWith(w.derivedAfter(p)).MinInsync
	short := slices.ContainsFunc(p.topic.partitions, func(o *partition) bool { return o != p && needed < w.minInsync(o) && o.isr.len() < needed })
	return stay&p.adding&^safe == 0 && safe.len() >= min(needed, stay.len()) && !short && (stay.has(p.leader) || w.successor(p, safe) != none)
}

func (w *world) complete(p *partition) {
	configs := w.derivedAfter(p)
	needed := w.policyWith(configs).MinInsync
	for _, other := range p.topic.partitions {
		if needed < w.minInsync(other) && other != p {
			other.clearELR()
		}
	}
	if needed < w.minInsync(p) || p.removing.has(p.lastLeader) {
		p.lastLeader = none
	}
	w.configs[topicResource(p.topic.name)] = configs
	for _, b := range p.removing.list() {
		p.dirs[b] = 0
	}
	p.newEpoch, p.written = p.newEpoch || p.removing != 0, true
	p.replicas, p.isr, p.elr = only(p.replicas, ^p.removing), p.isr&^p.removing, p.elr&^p.removing
	p.adding, p.removing = 0, 0
	w.repair(p, 0)
}

// clearELR applies C3-lower.
func (p *partition) clearELR() {
	p.elr, p.lastLeader = 0, none
	p.unmark(0)
}

// listReassignments compares the listed reassignments with those in progress.
func (w *world) listReassignments() {
	defer w.verify()
	req := &kmsg.ListPartitionReassignmentsRequest{}
	name := w.anyTopicName()
	asked := several(w, func() int32 { return w.anyPartition(w.topic(name)) })
	if w.oneIn(2) {
		req.Topics = []kmsg.ListPartitionReassignmentsRequestTopic{{Topic: name, Partitions: asked}}
	}
	var got, want []string
	for _, t := range w.request(req, nil).(*kmsg.ListPartitionReassignmentsResponse).Topics {
		if len(t.Partitions) == 0 {
			failf("topic %s is listed without a reassignment", t.Topic)
		}
		for _, p := range t.Partitions {
			got = append(got, fmt.Sprint(t.Topic, p.Partition, p.Replicas, setOf(p.AddingReplicas...), setOf(p.RemovingReplicas...)))
		}
	}
	for _, p := range w.partitions {
		if p.moving() && (req.Topics == nil || p.topic.name == name && slices.Contains(asked, p.id)) {
			want = append(want, fmt.Sprint(p.topic.name, p.id, p.replicas, p.adding, p.removing))
		}
	}
	if !slices.Equal(got, want) {
		failf("the reassignments are listed as %q instead of %q", got, want)
	}
}

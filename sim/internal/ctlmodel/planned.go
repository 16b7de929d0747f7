package ctlmodel

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/internal/protocol/clusterlevel"
	"github.com/moldau/moldau/internal/protocol/extension"
)

// This file models planned changes of the leader (L8).

func (w *world) plansLeaders() bool { return w.level >= clusterlevel.Version06 }

// electPreferred elects the first replica, or plans that.
func (w *world) electPreferred(p *partition) {
	if w.plansLeaders() && p.leader != none {
		p.planned = setOf(p.replicas[0])
		return
	}
	w.lead(p, p.replicas[0])
}

// dropPlans ends the plans whose leader has changed, or whose successor has left the ISR.
func (w *world) dropPlans() {
	for _, p := range w.partitions {
		if p.leader != p.loaded.leader || p.planned&^p.isr != 0 {
			p.planned = 0
		}
	}
}

// lacksPlan reports whether a reassignment removes the leader, and no successor is planned.
func (w *world) lacksPlan(p *partition) bool {
	return w.plansLeaders() && p.removing.has(p.leader) && p.planned&^p.removing == 0
}

// mayPlan reports whether a reassignment waits only for the controller to name a successor.
func (w *world) mayPlan(p *partition) bool { return w.isSafeToComplete(p) && w.lacksPlan(p) }

// planSuccessors checks the successors that a decision has named. It must name those of due, unless
// another completion has made them wait.
func (w *world) planSuccessors(got *state, due []*partition) {
	for _, p := range w.partitions {
		topic := got.topicByID(p.topic.id)
		if topic == nil || !w.lacksPlan(p) || topic.partition(p.id).planned == p.planned {
			continue
		}
		if next := w.successor(p, p.isr&^p.removing); next != none && p.adding&^p.removing&^p.isr == 0 {
			p.planned, p.written = setOf(next), true
		}
	}
	if i := slices.IndexFunc(due, w.mayPlan); i >= 0 {
		failf("the reassignment of %s has no planned leader: %v %+v", due[i], due[i].replicas, due[i].roles)
	}
}

func plansLeader(r metarecord.Record) bool {
	c, ok := r.(*metarecord.PartitionChange)
	return ok && len(c.PlannedLeader) > 0
}

// confirmPlan reports that a planned leader has caught up.
func (w *world) confirmPlan() {
	p, id, epoch := w.sender()
	if i := slices.IndexFunc(w.partitions, func(p *partition) bool { return p.planned != 0 }); i >= 0 && !w.oneIn(4) {
		p = w.partitions[i]
		id, epoch = p.leader, w.log.Broker(p.leader).BrokerEpoch
	}
	if p == nil {
		return
	}
	defer w.verify()
	asked := kmsg.AlterPartitionRequestTopicPartition{
		Partition:      p.id,
		LeaderEpoch:    p.was.LeaderEpoch + mostly[int32](w, 0, -1, 1),
		PartitionEpoch: p.was.PartitionEpoch + mostly[int32](w, 0, -1, 1),
	}
	asked.UnknownTags.Set(extension.TagHandOver, []byte{})
	topic := kmsg.AlterPartitionRequestTopic{TopicID: p.topic.id}
	topic.Partitions = append(topic.Partitions, asked)
	req := &kmsg.AlterPartitionRequest{Version: 3, BrokerID: id, BrokerEpoch: epoch}
	req.Topics = append(req.Topics, topic)
	reply := w.request(req, w.stale(id, epoch))
	if reply == nil {
		return
	}
	found := when(id != p.leader || asked.LeaderEpoch != p.was.LeaderEpoch, kafka.ErrFencedLeaderEpoch).
		or(asked.PartitionEpoch != p.was.PartitionEpoch || p.planned == 0, kafka.ErrInvalidUpdateVersion)
	if !found.accepts(p, codes(reply, []string{fmt.Sprint(p.id)})[0]) {
		return
	}
	if next := w.successor(p, p.planned); next != none {
		w.lead(p, next)
	}
	p.planned, p.written = 0, true
}

package controller

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/internal/protocol/clusterlevel"
)

// A preferred election or a reassignment only names the next leader. The current leader asks for the
// election when that replica has all its records (rule L8).

// plansLeaders reports whether all leaders know planned changes.
func (x *decisionBuilder) plansLeaders() bool { return x.img.Level() >= clusterlevel.Version06 }

// electPreferred starts to move the leadership to the preferred replica, if that can take over.
func (x *decisionBuilder) electPreferred(c *change) bool {
	b := c.preferred()
	if c.leader == b || !c.mayTakeOver(b) {
		return false
	}
	if x.plansLeaders() && c.leader != metaimage.NoLeader {
		c.planned = []int32{b}
	} else {
		c.lead(b)
	}
	x.addRecord(c)
	return true
}

// planSuccessor names the successor of a leader that a reassignment removes, unless it has one that stays.
func (x *decisionBuilder) planSuccessor(topic *metaimage.Topic, p *metaimage.Partition, successor int32) {
	if len(minus(p.PlannedLeader, p.Removing)) == 0 {
		c := x.newChange(topic, p)
		c.planned = []int32{successor}
		x.addRecord(c)
	}
}

// electPlanned handles a leader's report that the planned leader has caught up. If that replica can no longer
// take over, it cancels the change.
func (x *decisionBuilder) electPlanned(from int32, topic *metaimage.Topic, ap *alteredPartition) kafka.ErrorCode {
	p, code := ledPartition(from, topic, ap)
	if code != kafka.ErrNone {
		return code
	}
	// The leader protects its acknowledgements only in the partition epoch of its report.
	if p.PartitionEpoch != ap.PartitionEpoch || len(p.PlannedLeader) == 0 {
		return kafka.ErrInvalidUpdateVersion
	}
	c := x.newChange(topic, p)
	c.planned = nil
	next := p.PlannedLeader[0]
	mustLeave := slices.Contains(p.Removing, from)
	if c.mayTakeOver(next) || (mustLeave && c.electable(next)) {
		c.lead(next)
	}
	x.addRecord(c)
	return kafka.ErrNone
}

// PendingElections lists the results in an ElectLeaders response that depend on a planned change.
type PendingElections []pendingElection

type pendingElection struct {
	id     kafka.TopicPartition
	leader int32
	result *kmsg.ElectLeadersResponseTopicPartition
}

// PendingElectionsOf returns the elections that a response must wait for. img follows the response's records.
func PendingElectionsOf(img *metaimage.Image, resp kmsg.Response) (pending PendingElections) {
	elections, ok := resp.(*kmsg.ElectLeadersResponse)
	if !ok {
		return nil
	}
	for _, t := range elections.Topics {
		topic := img.TopicByName(t.Topic)
		for i := range t.Partitions {
			result := &t.Partitions[i]
			if result.ErrorCode != 0 {
				continue
			}
			for _, leader := range topic.Partition(result.Partition).PlannedLeader {
				id := kafka.TopicPartition{Topic: topic.ID, Partition: result.Partition}
				pending = append(pending, pendingElection{id, leader, result})
			}
		}
	}
	return pending
}

// Settle sets the results of the elections that have ended in img, and returns the others.
func (p PendingElections) Settle(img *metaimage.Image) PendingElections {
	return slices.DeleteFunc(p, func(e pendingElection) bool {
		switch partition := img.Partition(e.id); {
		case partition == nil:
			e.fail(kafka.ErrUnknownTopicOrPartition, "The topic was deleted.")
		case slices.Contains(partition.PlannedLeader, e.leader):
			return false
		case partition.Leader != e.leader:
			e.fail(kafka.ErrPreferredLeaderNotAvailable, "The preferred leader was not available.")
		}
		return true
	})
}

// TimeOut sets the results of elections that have not ended.
func (p PendingElections) TimeOut() {
	for _, e := range p {
		e.fail(kafka.ErrRequestTimedOut, "The preferred leader has not caught up yet. It takes over when it has.")
	}
}

func (e pendingElection) fail(code kafka.ErrorCode, message string) {
	e.result.ErrorCode = int16(code)
	e.result.ErrorMessage = &message
}

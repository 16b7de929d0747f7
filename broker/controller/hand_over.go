package controller

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metaimage"
)

// handOverPause is how long automatic preferred leader elections skip a broker after a handover, counted
// from its last heartbeat. Frequent elections would otherwise alternate with handovers during a repair.
const handOverPause = time.Minute

// handOver elects one of the successors that a leader with a corrupt log has named. The election is
// clean, and the former leader stays in the ISR.
func (x *decisionBuilder) handOver(from int32, topic *metaimage.Topic, ap *kmsg.AlterPartitionRequestTopicPartition, successors []int32) kmsg.AlterPartitionResponseTopicPartition {
	p := topic.Partition(ap.Partition)
	switch {
	case p == nil:
		return partitionError(ap.Partition, kafka.ErrUnknownTopicOrPartition)
	case p.Leader != from || p.LeaderEpoch != ap.LeaderEpoch:
		return partitionError(ap.Partition, kafka.ErrFencedLeaderEpoch)
	}
	c := x.newChange(topic, p)
	next, ok := c.candidate(slices.DeleteFunc(successors, func(b int32) bool { return b == from || !p.InISR(b) || x.m.stalledReplica(p, b) }))
	if !ok {
		return partitionError(ap.Partition, kafka.ErrEligibleLeadersNotAvailable)
	}
	if i, ok := x.m.sessions.find(from); ok {
		s := &x.m.sessions.list[i]
		s.rebalanceAt = s.renewedAt.Add(handOverPause)
	}
	c.lead(next)
	x.records = append(x.records, c.record(false))
	rp := kmsg.NewAlterPartitionResponseTopicPartition()
	rp.Partition, rp.LeaderID, rp.LeaderEpoch, rp.PartitionEpoch, rp.ISR = p.ID, next, p.LeaderEpoch+1, p.PartitionEpoch+1, c.isr
	return rp
}

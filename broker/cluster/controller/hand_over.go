package controller

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/protocol/extension"
)

// handOverPause is how long automatic preferred leader elections skip a replica after its request for a handover,
// counted from its broker's last heartbeat. A corrupt replica repeats the request until it is repaired.
const handOverPause = time.Minute

// corruptReplica is a replica that automatic preferred leader elections skip until a time.
type corruptReplica struct {
	id    kafka.TopicPartition
	until clock.Mono
}

// noteCorrupt starts or extends the pause of a replica. It copies the list, which clones of the Machine share.
func (s *session) noteCorrupt(id kafka.TopicPartition) {
	others := slices.DeleteFunc(slices.Clone(s.corrupt), func(r corruptReplica) bool { return r.id == id || r.until <= s.renewedAt })
	s.corrupt = append(others, corruptReplica{id, s.renewedAt.Add(handOverPause)})
}

func (s *session) isCorrupt(id kafka.TopicPartition, now clock.Mono) bool {
	return slices.ContainsFunc(s.corrupt, func(r corruptReplica) bool { return r.id == id && now < r.until })
}

// handOver elects one of the successors that a corrupt or stopping leader has named. The election is
// clean, and the former leader stays in the ISR.
func (x *decisionBuilder) handOver(from int32, topic *metaimage.Topic, ap *kmsg.AlterPartitionRequestTopicPartition, successors []int32) kmsg.AlterPartitionResponseTopicPartition {
	p := topic.Partition(ap.Partition)
	if p == nil {
		return partitionError(ap.Partition, kafka.ErrUnknownTopicOrPartition)
	}
	planned := extension.Has(&ap.UnknownTags, extension.TagHandOver)
	if i, ok := x.m.sessions.find(from); ok && !planned {
		x.m.sessions.list[i].noteCorrupt(kafka.TopicPartition{Topic: topic.ID, Partition: p.ID})
	}
	if p.Leader != from || p.LeaderEpoch != ap.LeaderEpoch {
		return partitionError(ap.Partition, kafka.ErrFencedLeaderEpoch)
	}
	c := x.newChange(topic, p)
	next, ok := c.candidate(slices.DeleteFunc(successors, func(b int32) bool { return b == from || !p.InISR(b) || x.m.stalledReplica(p, b) }))
	if !ok {
		return partitionError(ap.Partition, kafka.ErrEligibleLeadersNotAvailable)
	}
	c.lead(next)
	x.records = append(x.records, c.record(false))
	rp := kmsg.NewAlterPartitionResponseTopicPartition()
	rp.Partition, rp.LeaderID, rp.LeaderEpoch, rp.PartitionEpoch, rp.ISR = p.ID, next, p.LeaderEpoch+1, p.PartitionEpoch+1, c.isr
	return rp
}

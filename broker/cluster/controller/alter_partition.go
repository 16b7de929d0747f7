package controller

import (
	"encoding/binary"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/internal/protocol/extension"
	"github.com/moldau/moldau/internal/simhook/guard"
	"github.com/moldau/moldau/internal/simhook/mark"
)

// alterPartition handles a leader's request to change the ISR (KIP-497, 704, 841, 903). Version 3
// carries each member's broker epoch. Version 2 does not, so it may only shrink the ISR. An
// accepted request always bumps the partition epoch, even if the ISR is unchanged (C2).
func (m *Machine) alterPartition(req *kmsg.AlterPartitionRequest) ([]metarecord.Record, kmsg.Response) {
	b := m.img.Broker(req.BrokerID)
	if b == nil || b.BrokerEpoch != req.BrokerEpoch {
		return nil, ErrorReply(req, kafka.ErrStaleBrokerEpoch, "")
	}
	x := m.newBuilder()
	reply := kmsg.NewPtrAlterPartitionResponse()
	seen := make(map[kafka.TopicPartition]bool)
	for i := range req.Topics {
		requested := &req.Topics[i]
		rt := kmsg.NewAlterPartitionResponseTopic()
		rt.Topic, rt.TopidID = requested.Topic, requested.TopicID
		topic := m.img.Topic(requested.TopicID)
		for j := range requested.Partitions {
			ap := &requested.Partitions[j]
			tp := kafka.TopicPartition{Topic: requested.TopicID, Partition: ap.Partition}
			var rp kmsg.AlterPartitionResponseTopicPartition
			if seen[tp] {
				rp = partitionError(ap.Partition, kafka.ErrInvalidRequest)
			} else {
				seen[tp] = true
				rp = x.alterOne(req, topic, ap)
			}
			rt.Partitions = append(rt.Partitions, rp)
		}
		reply.Topics = append(reply.Topics, rt)
	}
	return x.records, reply
}

func partitionError(id int32, code kafka.ErrorCode) kmsg.AlterPartitionResponseTopicPartition {
	rp := kmsg.NewAlterPartitionResponseTopicPartition()
	rp.Partition, rp.ErrorCode = id, int16(code)
	return rp
}

func (x *decisionBuilder) alterOne(req *kmsg.AlterPartitionRequest, topic *metaimage.Topic, ap *kmsg.AlterPartitionRequestTopicPartition) kmsg.AlterPartitionResponseTopicPartition {
	if topic == nil {
		return partitionError(ap.Partition, kafka.ErrUnknownTopicID)
	}
	if successors := kafka.Successors(ap); successors != nil {
		return x.handOver(req.BrokerID, topic, ap, successors)
	}
	if extension.Has(&ap.UnknownTags, extension.TagHandOver) {
		return partitionError(ap.Partition, x.electPlanned(req.BrokerID, topic, ap))
	}
	if offset := extension.Value(&ap.UnknownTags, extension.TagDeletion); len(offset) == 8 {
		below := int64(binary.BigEndian.Uint64(offset))
		return partitionError(ap.Partition, x.recordDeletion(req.BrokerID, topic, ap, below))
	}
	p := topic.Partition(ap.Partition)
	members, code := x.checkAlter(req, p, ap)
	if code != kafka.ErrNone {
		return partitionError(ap.Partition, code)
	}
	c := x.newChange(topic, p)
	for _, b := range p.ISR {
		if !slices.Contains(members, b) {
			c.leave(b)
		}
	}
	for _, b := range members {
		c.isr = with(c.isr, b)
	}
	for i := range ap.NewEpochISR {
		if metarecord.Undoubt(&ap.NewEpochISR[i]) && !x.m.cfg.Out.Out(guard.S5Ends) || x.m.cfg.Out.Out(guard.S5Whole) {
			c.unmark(ap.NewEpochISR[i].BrokerID)
		}
	}
	c.recovery = ap.LeaderRecoveryState
	c.updateELR()
	c.dropMarks()
	rp := kmsg.NewAlterPartitionResponseTopicPartition()
	rp.Partition, rp.LeaderID, rp.LeaderEpoch = p.ID, p.Leader, p.LeaderEpoch
	rp.ISR, rp.LeaderRecoveryState, rp.PartitionEpoch = c.isr, c.recovery, p.PartitionEpoch
	if r := c.record(!x.m.cfg.Out.Out(guard.C2Writes)); r != nil {
		x.records = append(x.records, r)
		rp.PartitionEpoch++
	}
	return rp
}

type alteredPartition = kmsg.AlterPartitionRequestTopicPartition

// ledPartition returns the partition of a request, or an error unless it is from the current leader epoch.
func ledPartition(from int32, topic *metaimage.Topic, ap *alteredPartition) (*metaimage.Partition, kafka.ErrorCode) {
	p := topic.Partition(ap.Partition)
	switch {
	case p == nil:
		return nil, kafka.ErrUnknownTopicOrPartition
	case p.Leader != from || p.LeaderEpoch != ap.LeaderEpoch:
		return nil, kafka.ErrFencedLeaderEpoch
	}
	return p, kafka.ErrNone
}

// recordDeletion records that a leader has deleted the records below an offset (rule L7).
func (x *decisionBuilder) recordDeletion(
	from int32, topic *metaimage.Topic, ap *alteredPartition, below int64,
) kafka.ErrorCode {
	p, code := ledPartition(from, topic, ap)
	if code == kafka.ErrNone && below > p.DeletedBelow {
		r := metarecord.NewPartitionChange()
		r.TopicID, r.PartitionID = topic.ID, p.ID
		r.DeletedBelow, r.DeletedEpoch = below, p.LeaderEpoch
		x.records = append(x.records, r)
	}
	return code
}

// checkAlter validates the request for one partition and returns the new ISR.
func (x *decisionBuilder) checkAlter(req *kmsg.AlterPartitionRequest, p *metaimage.Partition, ap *kmsg.AlterPartitionRequestTopicPartition) ([]int32, kafka.ErrorCode) {
	switch {
	case p == nil:
		return nil, kafka.ErrUnknownTopicOrPartition
	case ap.LeaderEpoch > p.LeaderEpoch || ap.PartitionEpoch > p.PartitionEpoch:
		mark.Hit("controller.behind-broker")
		return nil, kafka.ErrNotController // the broker has newer metadata than this controller
	case ap.LeaderEpoch < p.LeaderEpoch && !x.m.cfg.Out.Out(guard.C2LeaderEpoch):
		mark.Hit("controller.proposal-of-old-leader")
		return nil, kafka.ErrFencedLeaderEpoch
	case req.BrokerID != p.Leader:
		return nil, kafka.ErrInvalidRequest
	case ap.PartitionEpoch < p.PartitionEpoch && !x.m.cfg.Out.Out(guard.C2PartitionEpoch):
		mark.Hit("controller.proposal-of-old-partition-epoch")
		return nil, kafka.ErrInvalidUpdateVersion
	}
	members := ap.NewISR
	if req.Version >= 3 {
		members = nil
		for i := range ap.NewEpochISR {
			members = append(members, ap.NewEpochISR[i].BrokerID)
		}
	}
	for i, b := range members {
		if !p.HasReplica(b) || slices.Contains(members[:i], b) {
			return nil, kafka.ErrInvalidRequest
		}
	}
	switch {
	case !slices.Contains(members, p.Leader):
		return nil, kafka.ErrInvalidRequest
	case ap.LeaderRecoveryState != metaimage.Recovered && ap.LeaderRecoveryState != metaimage.Recovering:
		return nil, kafka.ErrInvalidRequest
	case ap.LeaderRecoveryState == metaimage.Recovering && (p.Recovery == metaimage.Recovered || len(members) > 1):
		return nil, kafka.ErrInvalidRequest
	}
	for i, b := range members {
		broker := x.img.Broker(b)
		switch {
		case broker == nil || !broker.Available() && !x.m.cfg.Out.Out(guard.C2Fenced):
			return nil, kafka.ErrIneligibleReplica
		case !p.InISR(b) && !broker.Online(p.DirectoryOf(b)):
			return nil, kafka.ErrIneligibleReplica // its log is offline, whatever the leader last saw of it
		case req.Version >= 3 && ap.NewEpochISR[i].BrokerEpoch != broker.BrokerEpoch && !x.m.cfg.Out.Out(guard.C2BrokerEpoch):
			mark.Hit("controller.proposal-with-old-broker-epoch")
			return nil, kafka.ErrIneligibleReplica
		case req.Version < 3 && !p.InISR(b):
			return nil, kafka.ErrIneligibleReplica
		}
	}
	return members, kafka.ErrNone
}

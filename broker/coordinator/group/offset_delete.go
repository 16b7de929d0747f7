package group

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/coord"
)

// handleOffsetDelete handles OffsetDelete (key 47), version 0 (KIP-496), which removes individual
// offsets. A topic that the members subscribe to fails with GROUP_SUBSCRIBED_TO_TOPIC. If the group
// has members that are not consumers, the whole request fails with NON_EMPTY_GROUP.
func (m *Machine) handleOffsetDelete(req *coord.Request, r *kmsg.OffsetDeleteRequest) {
	resp := kmsg.NewPtrOffsetDeleteResponse()
	g := m.groups[r.Group]
	switch {
	case r.Group == "":
		resp.ErrorCode = int16(kafka.ErrInvalidGroupID)
	case g == nil:
		resp.ErrorCode = int16(kafka.ErrGroupIDNotFound)
	case g.CheckOffsetDelete() != kafka.ErrNone:
		resp.ErrorCode = int16(g.CheckOffsetDelete())
	case !m.offsetDeleteFits(r):
		resp.ErrorCode = int16(kafka.ErrUnknownServerError)
	}
	if resp.ErrorCode != 0 {
		m.step.Reply(req, resp)
		return
	}
	for i := range r.Topics {
		t := &r.Topics[i]
		partitions := m.step.Cluster.Partitions(t.Topic)
		result := kmsg.OffsetDeleteResponseTopic{Topic: t.Topic}
		for j := range t.Partitions {
			p := t.Partitions[j].Partition
			code := kafka.ErrNone
			switch {
			case p < 0 || int(p) >= partitions:
				code = kafka.ErrUnknownTopicOrPartition
			case g.SubscribedTo(t.Topic):
				code = kafka.ErrGroupSubscribedToTopic
			case m.removeOffset(g, t.Topic, p) || !g.stable(t.Topic, p): // a pending transactional offset is also deleted
				g.supersede(t.Topic, p, newest)
				m.step.Record(offsetTombstone(g.id, t.Topic, p))
			}
			result.Partitions = append(result.Partitions, kmsg.OffsetDeleteResponseTopicPartition{Partition: p, ErrorCode: int16(code)})
		}
		resp.Topics = append(resp.Topics, result)
	}
	m.step.ReplyCommitted(req, resp) // a missing offset may have been removed by an uncommitted deletion
}

// offsetDeleteFits reports whether the tombstones of all requested partitions fit into one
// uncompressed batch. Any subset then fits too, regardless of the codec.
func (m *Machine) offsetDeleteFits(r *kmsg.OffsetDeleteRequest) bool {
	n, size := 0, coord.BatchSize(nil)
	for i := range r.Topics {
		for _, p := range r.Topics[i].Partitions {
			if size += coord.RecordSize(n, offsetTombstone(r.Group, r.Topics[i].Topic, p.Partition)); size > m.step.MaxMessageBytes {
				return false // stop before allocating the remaining tombstones
			}
			n++
		}
	}
	return true
}

package consumer

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/coordinator/group/internal/core"
	"github.com/moldau/moldau/broker/coordinator/group/internal/modern"
	"github.com/moldau/moldau/broker/partition/coord"
)

// Member types in ConsumerGroupDescribe (KIP-1099).
const (
	memberTypeClassic  = 0
	memberTypeConsumer = 1
)

// handleDescribe handles ConsumerGroupDescribe (key 69), versions 0 and 1. Like DescribeGroups, it
// does not wait for records to be committed.
func (m *Type) handleDescribe(req *coord.Request, r *kmsg.ConsumerGroupDescribeRequest) {
	resp := kmsg.NewPtrConsumerGroupDescribeResponse()
	for _, id := range r.Groups {
		if g := m.find(id); g != nil {
			resp.Groups = append(resp.Groups, g.describe())
		} else {
			resp.Groups = append(resp.Groups, describeError(id, m.notFound(id, "Group %s not found.")))
		}
	}
	m.Reply(req, resp)
}

func describeError(id string, f *failure) kmsg.ConsumerGroupDescribeResponseGroup {
	return kmsg.ConsumerGroupDescribeResponseGroup{
		Group: id, ErrorCode: int16(f.code), ErrorMessage: f.message, AuthorizedOperations: core.OperationsUnknown,
	}
}

func (g *Group) describe() kmsg.ConsumerGroupDescribeResponseGroup {
	out := kmsg.ConsumerGroupDescribeResponseGroup{
		Group: g.id, State: g.state.String(), Epoch: g.epoch, AssignmentEpoch: g.target.Epoch,
		AssignorName: g.assignor(), AuthorizedOperations: core.OperationsUnknown,
	}
	for _, id := range core.InKafkaOrder(modern.SortedKeys(g.members)) {
		mb := g.members[id]
		one := kmsg.ConsumerGroupDescribeResponseGroupMember{
			MemberID: id, InstanceID: mb.instanceID, RackID: mb.rack, MemberEpoch: mb.epoch,
			ClientID: mb.clientID, ClientHost: mb.clientHost, SubscribedTopics: mb.topics, SubscribedTopicRegex: new(mb.regex),
			Assignment:       g.named(union(mb.assigned, mb.revoking).partitions()),
			TargetAssignment: g.named(g.target.Members[id]),
			MemberType:       memberTypeConsumer,
		}
		if mb.classic != nil {
			one.MemberType = memberTypeClassic
		}
		out.Members = append(out.Members, one)
	}
	return out
}

// named adds the topic names to an assignment. It omits deleted topics.
func (g *Group) named(a modern.Assignment) (out kmsg.Assignment) {
	for _, t := range a.Topics() {
		if name, ok := g.m.Cluster.Name(t.ID); ok {
			out.TopicPartitions = append(out.TopicPartitions, kmsg.AssignmentTopicPartition{TopicID: t.ID, Topic: name, Partitions: t.Partitions})
		}
	}
	return out
}

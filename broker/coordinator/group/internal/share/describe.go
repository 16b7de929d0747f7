package share

import (
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/coordinator/group/internal/core"
	"github.com/moldau/moldau/broker/coordinator/group/internal/modern"
	"github.com/moldau/moldau/broker/kafka"
)

// describe handles ShareGroupDescribe (key 77).
func (t *Type) describe(r *kmsg.ShareGroupDescribeRequest) kmsg.Response {
	resp := kmsg.NewPtrShareGroupDescribeResponse()
	for _, id := range r.GroupIDs {
		out := kmsg.ShareGroupDescribeResponseGroup{GroupID: id, AuthorizedOperations: core.OperationsUnknown}
		switch g := t.find(id); {
		case id == "":
			out.ErrorCode = int16(kafka.ErrInvalidGroupID)
		case g == nil:
			out.ErrorCode, out.ErrorMessage = t.notFound("Group", id).fields()
		default:
			out.GroupState, out.GroupEpoch, out.AssignmentEpoch, out.Assignor = g.Listing().State, g.epoch, g.target.Epoch, assignorName
			for _, memberID := range modern.SortedKeys(g.members) {
				out.Members = append(out.Members, t.describeMember(g.members[memberID]))
			}
		}
		resp.Groups = append(resp.Groups, out)
	}
	return resp
}

func (t *Type) describeMember(m *member) kmsg.ShareGroupDescribeResponseGroupMember {
	out := kmsg.ShareGroupDescribeResponseGroupMember{
		MemberID: m.id, RackID: m.rack, MemberEpoch: m.epoch, ClientID: m.clientID, ClientHost: m.clientHost, SubscribedTopicNames: m.topics,
	}
	for _, topic := range m.assigned.Topics() {
		if name, exists := t.Cluster.Name(topic.ID); exists {
			out.Assignment.TopicPartitions = append(out.Assignment.TopicPartitions,
				kmsg.ShareGroupDescribeResponseGroupMemberAssignmentTopicPartition{TopicID: topic.ID, Topic: name, Partitions: topic.Partitions})
		}
	}
	return out
}

// listPartitions returns the initialized partitions of groups for DescribeShareGroupOffsets (key
// 90). The request handler adds the offsets.
func (t *Type) listPartitions(r *kmsg.DescribeShareGroupOffsetsRequest) kmsg.Response {
	type topicOut = kmsg.DescribeShareGroupOffsetsResponseGroupTopic
	resp := kmsg.NewPtrDescribeShareGroupOffsetsResponse()
	for _, asked := range r.Groups {
		out := kmsg.DescribeShareGroupOffsetsResponseGroup{GroupID: asked.GroupID}
		var initialized modern.Assignment
		if g := t.find(asked.GroupID); g != nil {
			initialized = g.parts.initialized
		}
		for _, topic := range initialized.Topics() {
			name, exists := t.Cluster.Name(topic.ID)
			one := topicOut{Topic: name, TopicID: topic.ID}
			for _, index := range topic.Partitions {
				one.Partitions = append(one.Partitions, kmsg.DescribeShareGroupOffsetsResponseGroupTopicPartition{Partition: index, StartOffset: -1, Lag: -1})
			}
			if exists {
				out.Topics = append(out.Topics, one)
			}
		}
		slices.SortFunc(out.Topics, func(a, b topicOut) int { return strings.Compare(a.Topic, b.Topic) })
		resp.Groups = append(resp.Groups, out)
	}
	return resp
}

package access

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/broker/coordinator/group"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/internal/protocol/permission"
)

// OnGroup returns the operation that a request requires on its group.
func OnGroup(key kmsg.Key) acl.Operation {
	op, ok := permission.On(key, acl.Group)
	if !ok {
		panic("access: " + key.Name() + " requires no permission on a group")
	}
	return op
}

// AuthorizeConsumerGroupHeartbeat requires Read on the group and Describe on each subscribed topic.
// The coordinator authorizes the topics of a regular expression.
func AuthorizeConsumerGroupHeartbeat() AuthorizeFunc {
	ofGroup := GroupOf(acl.Read, func(r *kmsg.ConsumerGroupHeartbeatRequest) string { return r.Group })
	return func(r *Permissions, req kmsg.Request) Decision {
		if v := ofGroup(r, req); v.Denial != nil {
			return v
		}
		for _, name := range req.(*kmsg.ConsumerGroupHeartbeatRequest).SubscribedTopicNames {
			if !r.May(acl.Describe, acl.Topic, name) {
				r.AuditDenied(req.Key())
				return Decision{Denial: group.Refuse(req, kafka.ErrTopicAuthorizationFailed)}
			}
		}
		return Decision{}
	}
}

// AuthorizeConsumerGroupDescribe requires Describe on each group.
func AuthorizeConsumerGroupDescribe() AuthorizeFunc {
	return each(acl.Group, func(r *kmsg.ConsumerGroupDescribeRequest) *[]string { return &r.Groups },
		func(r *Permissions, name *string) bool { return r.May(acl.Describe, acl.Group, *name) })
}

// AuthorizeShareHeartbeat also requires Describe on all subscribed topics.
func AuthorizeShareHeartbeat() AuthorizeFunc {
	return authorizeAll(
		GroupOf(OnGroup(kmsg.ShareGroupHeartbeat), func(r *kmsg.ShareGroupHeartbeatRequest) string { return r.GroupID }),
		func(may *Permissions, req kmsg.Request) Decision {
			for _, name := range req.(*kmsg.ShareGroupHeartbeatRequest).SubscribedTopicNames {
				if !may.May(acl.Describe, acl.Topic, name) {
					may.AuditDenied(req.Key())
					return Decision{Denial: group.Refuse(req, kafka.ErrTopicAuthorizationFailed)}
				}
			}
			return Decision{}
		})
}

// AuthorizeAlterShareOffsets requires Read on the group and on each topic.
func AuthorizeAlterShareOffsets() AuthorizeFunc {
	type R = *kmsg.AlterShareGroupOffsetsRequest
	type T = kmsg.AlterShareGroupOffsetsRequestTopic
	return groupBeforeTopics(
		GroupOf(OnGroup(kmsg.AlterShareGroupOffsets), func(r R) string { return r.GroupID }),
		each(acl.Topic, func(r R) *[]T { return &r.Topics }, byName(acl.Read, func(t *T) string { return t.Topic })),
		func(resp *kmsg.AlterShareGroupOffsetsResponse) int16 { return resp.ErrorCode })
}

// AuthorizeDeleteShareOffsets requires Delete on the group and Read on each topic.
func AuthorizeDeleteShareOffsets() AuthorizeFunc {
	type R = *kmsg.DeleteShareGroupOffsetsRequest
	type T = kmsg.DeleteShareGroupOffsetsRequestTopic
	return groupBeforeTopics(
		GroupOf(OnGroup(kmsg.DeleteShareGroupOffsets), func(r R) string { return r.GroupID }),
		each(acl.Topic, func(r R) *[]T { return &r.Topics }, byName(acl.Read, func(t *T) string { return t.Topic })),
		func(resp *kmsg.DeleteShareGroupOffsetsResponse) int16 { return resp.ErrorCode })
}

// AuthorizeStreamsHeartbeat requires Read on the group and Describe on each topic of the topology.
func AuthorizeStreamsHeartbeat() AuthorizeFunc {
	ofTopics := func(r *Permissions, req kmsg.Request) Decision {
		for _, name := range group.StreamsTopics(req.(*kmsg.StreamsGroupHeartbeatRequest)) {
			if !r.May(acl.Describe, acl.Topic, name) {
				r.AuditDenied(req.Key())
				return Decision{Denial: group.Refuse(req, kafka.ErrTopicAuthorizationFailed)}
			}
		}
		return Decision{}
	}
	return authorizeAll(GroupOf(acl.Read, func(r *kmsg.StreamsGroupHeartbeatRequest) string { return r.Group }), ofTopics)
}

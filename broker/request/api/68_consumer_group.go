package api

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/coordinator/group"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/request/access"
	"github.com/moldau/moldau/broker/request/server"
)

// consumerGroupsEnabled reports whether the cluster has enabled consumer groups (KIP-848) and this
// broker serves them.
func (h *Handler) consumerGroupsEnabled() bool {
	return h.servesConsumerGroups && h.cfg.Manager.Image().Feature(metaimage.FeatureGroupVersion) >= 1
}

// consumerGroupHeartbeat handles ConsumerGroupHeartbeat (key 68).
func (h *Handler) consumerGroupHeartbeat(req *server.Request, r *kmsg.ConsumerGroupHeartbeatRequest) kmsg.Response {
	if !h.consumerGroupsEnabled() {
		return group.Refuse(r, kafka.ErrUnsupportedVersion)
	}
	return h.callGroup(req, r, r.Group)
}

// consumerGroupDescribe handles ConsumerGroupDescribe (key 69).
func (h *Handler) consumerGroupDescribe(req *server.Request, r *kmsg.ConsumerGroupDescribeRequest) kmsg.Response {
	if !h.consumerGroupsEnabled() {
		return group.Refuse(r, kafka.ErrUnsupportedVersion)
	}
	resp := kmsg.NewPtrConsumerGroupDescribeResponse()
	r.Groups = dedupe(r.Groups, func(id *string) string { return *id })
	bodies := make([]*kmsg.ConsumerGroupDescribeRequest, len(r.Groups))
	replies := make([]<-chan kmsg.Response, len(r.Groups))
	for i, id := range r.Groups {
		bodies[i] = &kmsg.ConsumerGroupDescribeRequest{Version: r.Version, Groups: []string{id}}
		replies[i] = h.start(req, bodies[i], h.coordinatorOf(id))
	}
	may := h.accessFor(req)
	for i, reply := range replies {
		part, _ := h.await(req, reply, bodies[i]).(*kmsg.ConsumerGroupDescribeResponse)
		if part == nil {
			return nil
		}
		g := part.Groups[0]
		switch {
		case g.Group == "":
			g = group.Refuse(bodies[i], kafka.ErrInvalidGroupID).(*kmsg.ConsumerGroupDescribeResponse).Groups[0]
		case !mayDescribeMembers(&may, g.Members):
			may.AuditDenied(r.Key())
			g = group.Refuse(bodies[i], kafka.ErrTopicAuthorizationFailed).(*kmsg.ConsumerGroupDescribeResponse).Groups[0]
			g.ErrorMessage = new("The group has described topic(s) that the client is not authorized to describe.")
		case g.ErrorCode == 0 && r.IncludeAuthorizedOperations:
			g.AuthorizedOperations = may.Operations(acl.Group, g.Group)
		}
		resp.Groups = append(resp.Groups, g)
	}
	return resp
}

// mayDescribeMembers reports whether the caller may describe every topic that is assigned to the
// members.
func mayDescribeMembers(r *access.Permissions, members []kmsg.ConsumerGroupDescribeResponseGroupMember) bool {
	hidden := func(t kmsg.AssignmentTopicPartition) bool { return !r.May(acl.Describe, acl.Topic, t.Topic) }
	return !slices.ContainsFunc(members, func(mb kmsg.ConsumerGroupDescribeResponseGroupMember) bool {
		return slices.ContainsFunc(mb.Assignment.TopicPartitions, hidden) || slices.ContainsFunc(mb.TargetAssignment.TopicPartitions, hidden)
	})
}

// servesConsumerGroups reports whether group.coordinator.rebalance.protocols lists consumer.
func servesConsumerGroups(set *config.Broker) bool {
	return set != nil && config.ResolveGroup(set.Layers()).Consumer.Enabled
}

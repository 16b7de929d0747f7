package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/broker/group"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/server"
)

// callShareGroup sends a request to the coordinator of a share group, if share groups are enabled.
func (h *Handler) callShareGroup(req *server.Request, r kmsg.Request, groupID string) kmsg.Response {
	if !h.sharesEnabled() {
		return group.Refuse(r, kafka.ErrUnsupportedVersion)
	}
	return h.callGroup(req, r, groupID)
}

// shareGroupHeartbeat handles ShareGroupHeartbeat (key 76).
func (h *Handler) shareGroupHeartbeat(req *server.Request, r *kmsg.ShareGroupHeartbeatRequest) kmsg.Response {
	if h.sharesEnabled() && (r.MemberID == "" || len(r.MemberID) > shareMemberIDMax) {
		return &kmsg.ShareGroupHeartbeatResponse{ErrorCode: int16(kafka.ErrInvalidRequest), ErrorMessage: ptr("Invalid member id in the request.")}
	}
	return h.callShareGroup(req, r, r.GroupID)
}

// authorizeShareHeartbeat also requires Describe on all subscribed topics.
func authorizeShareHeartbeat() authorizeFunc {
	return authorizeAll(
		groupOf(onGroup(kmsg.ShareGroupHeartbeat), func(r *kmsg.ShareGroupHeartbeatRequest) string { return r.GroupID }),
		func(may *callerAccess, req kmsg.Request) decision {
			for _, name := range req.(*kmsg.ShareGroupHeartbeatRequest).SubscribedTopicNames {
				if !may.may(acl.Describe, acl.Topic, name) {
					may.auditDenied(req.Key())
					return decision{denial: group.Refuse(req, kafka.ErrTopicAuthorizationFailed)}
				}
			}
			return decision{}
		})
}

// shareGroupDescribe handles ShareGroupDescribe (key 77). It does not describe a group that is
// assigned a topic that the client may not describe.
func (h *Handler) shareGroupDescribe(req *server.Request, r *kmsg.ShareGroupDescribeRequest) kmsg.Response {
	resp := kmsg.NewPtrShareGroupDescribeResponse()
	may := h.accessFor(req)
	for _, id := range dedupe(r.GroupIDs, func(id *string) string { return *id }) {
		one := &kmsg.ShareGroupDescribeRequest{Version: r.Version, GroupIDs: []string{id}}
		var part kmsg.Response
		if may.may(acl.Describe, acl.Group, id) {
			part = h.callShareGroup(req, one, id)
		} else {
			may.auditDenied(req.Key)
			part = group.Refuse(one, kafka.ErrGroupAuthorizationFailed)
		}
		if part == nil {
			return nil
		}
		g := part.(*kmsg.ShareGroupDescribeResponse).Groups[0]
		switch {
		case !mayDescribeAssignments(&may, g.Members):
			may.auditDenied(req.Key)
			g = group.Refuse(one, kafka.ErrTopicAuthorizationFailed).(*kmsg.ShareGroupDescribeResponse).Groups[0]
			g.ErrorMessage = ptr("The group has described topic(s) that the client is not authorized to describe.")
		case g.ErrorCode == 0 && r.IncludeAuthorizedOperations:
			g.AuthorizedOperations = may.operations(acl.Group, id)
		}
		resp.Groups = append(resp.Groups, g)
	}
	return resp
}

func mayDescribeAssignments(may *callerAccess, members []kmsg.ShareGroupDescribeResponseGroupMember) bool {
	for i := range members {
		for _, t := range members[i].Assignment.TopicPartitions {
			if !may.may(acl.Describe, acl.Topic, t.Topic) {
				return false
			}
		}
	}
	return true
}

// alterShareGroupOffsets handles AlterShareGroupOffsets (key 91).
func (h *Handler) alterShareGroupOffsets(req *server.Request, r *kmsg.AlterShareGroupOffsetsRequest) kmsg.Response {
	return h.callShareGroup(req, r, r.GroupID)
}

func authorizeAlterShareOffsets() authorizeFunc {
	type R = *kmsg.AlterShareGroupOffsetsRequest
	type T = kmsg.AlterShareGroupOffsetsRequestTopic
	return groupBeforeTopics(
		groupOf(onGroup(kmsg.AlterShareGroupOffsets), func(r R) string { return r.GroupID }),
		each(acl.Topic, func(r R) *[]T { return &r.Topics }, byName(acl.Read, func(t *T) string { return t.Topic })),
		func(resp *kmsg.AlterShareGroupOffsetsResponse) int16 { return resp.ErrorCode })
}

// deleteShareGroupOffsets handles DeleteShareGroupOffsets (key 92).
func (h *Handler) deleteShareGroupOffsets(req *server.Request, r *kmsg.DeleteShareGroupOffsetsRequest) kmsg.Response {
	return h.callShareGroup(req, r, r.GroupID)
}

func authorizeDeleteShareOffsets() authorizeFunc {
	type R = *kmsg.DeleteShareGroupOffsetsRequest
	type T = kmsg.DeleteShareGroupOffsetsRequestTopic
	return groupBeforeTopics(
		groupOf(onGroup(kmsg.DeleteShareGroupOffsets), func(r R) string { return r.GroupID }),
		each(acl.Topic, func(r R) *[]T { return &r.Topics }, byName(acl.Read, func(t *T) string { return t.Topic })),
		func(resp *kmsg.DeleteShareGroupOffsetsResponse) int16 { return resp.ErrorCode })
}

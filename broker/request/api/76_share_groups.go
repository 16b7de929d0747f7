package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/broker/coordinator/group"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/request/access"
	"github.com/moldau/moldau/broker/request/server"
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

// shareGroupDescribe handles ShareGroupDescribe (key 77). It does not describe a group that is
// assigned a topic that the client may not describe.
func (h *Handler) shareGroupDescribe(req *server.Request, r *kmsg.ShareGroupDescribeRequest) kmsg.Response {
	resp := kmsg.NewPtrShareGroupDescribeResponse()
	may := h.accessFor(req)
	for _, id := range dedupe(r.GroupIDs, func(id *string) string { return *id }) {
		one := &kmsg.ShareGroupDescribeRequest{Version: r.Version, GroupIDs: []string{id}}
		var part kmsg.Response
		if may.May(acl.Describe, acl.Group, id) {
			part = h.callShareGroup(req, one, id)
		} else {
			may.AuditDenied(req.Key)
			part = group.Refuse(one, kafka.ErrGroupAuthorizationFailed)
		}
		if part == nil {
			return nil
		}
		g := part.(*kmsg.ShareGroupDescribeResponse).Groups[0]
		switch {
		case !mayDescribeAssignments(&may, g.Members):
			may.AuditDenied(req.Key)
			g = group.Refuse(one, kafka.ErrTopicAuthorizationFailed).(*kmsg.ShareGroupDescribeResponse).Groups[0]
			g.ErrorMessage = ptr("The group has described topic(s) that the client is not authorized to describe.")
		case g.ErrorCode == 0 && r.IncludeAuthorizedOperations:
			g.AuthorizedOperations = may.Operations(acl.Group, id)
		}
		resp.Groups = append(resp.Groups, g)
	}
	return resp
}

func mayDescribeAssignments(may *access.Permissions, members []kmsg.ShareGroupDescribeResponseGroupMember) bool {
	for i := range members {
		for _, t := range members[i].Assignment.TopicPartitions {
			if !may.May(acl.Describe, acl.Topic, t.Topic) {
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

// deleteShareGroupOffsets handles DeleteShareGroupOffsets (key 92).
func (h *Handler) deleteShareGroupOffsets(req *server.Request, r *kmsg.DeleteShareGroupOffsetsRequest) kmsg.Response {
	return h.callShareGroup(req, r, r.GroupID)
}

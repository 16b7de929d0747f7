package classic

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/coordinator/group/internal/core"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/coord"
)

// handleDescribe handles DescribeGroups (key 15), versions 0 to 6. An unknown group is reported as
// Dead, and from version 6 with an error and a message (KIP-1043). The protocol and member metadata
// are returned only for stable groups. Assignments are always returned, because operators want to
// see partition owners during a rebalance. Like ListGroups, it does not wait for records to be
// committed.
func (m *Type) handleDescribe(req *coord.Request, r *kmsg.DescribeGroupsRequest) {
	resp := kmsg.NewPtrDescribeGroupsResponse()
	for _, id := range r.Groups {
		if g := m.find(id); g != nil {
			resp.Groups = append(resp.Groups, g.describe())
			continue
		}
		dead := kmsg.DescribeGroupsResponseGroup{Group: id, State: Dead.String(), AuthorizedOperations: core.OperationsUnknown}
		if r.Version >= 6 {
			dead.ErrorCode = int16(kafka.ErrGroupIDNotFound)
			dead.ErrorMessage = new("Group " + id + " not found.")
			if m.Groups.Find(id) != nil {
				dead.ErrorMessage = new("Group " + id + " is not a classic group.")
			}
		}
		resp.Groups = append(resp.Groups, dead)
	}
	m.Reply(req, resp)
}

func (g *Group) describe() kmsg.DescribeGroupsResponseGroup {
	out := kmsg.DescribeGroupsResponseGroup{
		Group: g.id, State: g.state.String(), ProtocolType: g.protocolType,
		AuthorizedOperations: core.OperationsUnknown,
	}
	stable := g.state == Stable
	if stable {
		out.Protocol = *g.protocol
	}
	for _, mb := range g.members {
		one := kmsg.DescribeGroupsResponseGroupMember{
			MemberID: mb.id, InstanceID: mb.instanceID, ClientID: mb.clientID, ClientHost: mb.clientHost,
			MemberAssignment: mb.assignment,
		}
		if stable {
			one.ProtocolMetadata = mb.metadata(*g.protocol)
		}
		out.Members = append(out.Members, one)
	}
	return out
}

package classic

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/coord"
)

// handleLeave handles LeaveGroup (key 13), versions 0 to 5. Before version 3 a request names one
// member. From version 3 it names a batch of members, by member ID or, for administrators, by
// instance ID alone (KIP-345). Version 5 adds a reason (KIP-800).
func (m *Type) handleLeave(req *coord.Request, r *kmsg.LeaveGroupRequest) {
	resp := kmsg.NewPtrLeaveGroupResponse()
	if r.Group == "" {
		resp.ErrorCode = int16(kafka.ErrInvalidGroupID)
		m.Reply(req, resp)
		return
	}
	leaving := r.Members
	if r.Version < 3 {
		leaving = []kmsg.LeaveGroupRequestMember{{MemberID: r.MemberID}}
	}
	g := m.find(r.Group)
	members := 0
	if g != nil {
		members = len(g.members)
	}
	left := 0 // including pending members, which have an ID but have not joined
	for i := range leaving {
		code := m.leave(g, &leaving[i])
		if code == kafka.ErrNone {
			left++
		}
		resp.Members = append(resp.Members, kmsg.LeaveGroupResponseMember{
			MemberID: leaving[i].MemberID, InstanceID: leaving[i].InstanceID, ErrorCode: int16(code),
		})
	}
	if r.Version < 3 {
		resp.ErrorCode, resp.Members = resp.Members[0].ErrorCode, nil
	}
	if left > 0 {
		switch g.state {
		case Stable, CompletingRebalance:
			if len(g.members) < members {
				m.prepareRebalance(g, "members left")
			}
		case PreparingRebalance:
			m.maybeCompleteJoin(g)
		}
	}
	if len(m.Out.Records) > 0 {
		m.ReplyCommitted(req, resp)
		return
	}
	m.Reply(req, resp)
}

// leave removes one member from g, which may be nil.
func (m *Type) leave(g *Group, who *kmsg.LeaveGroupRequestMember) kafka.ErrorCode {
	if g == nil {
		return kafka.ErrUnknownMemberID
	}
	id := who.MemberID
	if id == "" {
		if who.InstanceID == nil {
			return kafka.ErrUnknownMemberID
		}
		id = g.static[*who.InstanceID]
	} else if _, ok := g.pending[id]; ok {
		m.dropPending(g, id)
		return kafka.ErrNone
	}
	mb, code := g.check(id, who.InstanceID)
	if code == kafka.ErrNone {
		m.removeMember(g, mb, "left")
	}
	return code
}

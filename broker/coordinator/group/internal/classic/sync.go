package classic

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/coordinator/group/internal/core"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/coord"
)

// handleSync handles SyncGroup (key 14), versions 0 to 5. Version 3 adds instance IDs (KIP-345).
// Version 5 adds the protocol type and name, which are both required (KIP-559).
//
// Members wait for the leader's assignment. All responses of a generation wait until the assignment
// is committed. Otherwise two coordinators could hand out different assignments for one generation.
func (m *Type) handleSync(req *coord.Request, r *kmsg.SyncGroupRequest) {
	if r.Version >= 5 && (r.ProtocolType == nil || r.Protocol == nil) {
		m.Reply(req, syncError(kafka.ErrInconsistentGroupProtocol))
		return
	}
	if r.Group == "" {
		m.Reply(req, syncError(kafka.ErrInvalidGroupID))
		return
	}
	g := m.find(r.Group)
	if g == nil {
		m.Reply(req, syncError(kafka.ErrUnknownMemberID))
		return
	}
	mb, code := g.check(r.MemberID, r.InstanceID)
	switch {
	case code != kafka.ErrNone:
	case r.Generation != g.generation:
		code = kafka.ErrIllegalGeneration
	case differs(r.ProtocolType, new(g.protocolType)) || differs(r.Protocol, g.protocol):
		code = kafka.ErrInconsistentGroupProtocol
	case g.state == PreparingRebalance:
		code = kafka.ErrRebalanceInProgress
	}
	if code != kafka.ErrNone {
		m.Reply(req, syncError(code))
		return
	}
	m.markSynced(g, mb)
	if g.state == Stable {
		m.touch(mb)
		m.ReplyCommitted(req, syncResponse(g, mb))
		return
	}
	if mb.sync != nil {
		m.Reply(mb.sync, syncError(kafka.ErrRebalanceInProgress))
	}
	waits, assignment := *req, r.GroupAssignment
	r.GroupAssignment = nil // do not retain it with the waiting request; only the leader may assign
	mb.sync = &waits
	if mb.id == g.leader {
		m.assign(g, assignment)
	}
}

// markSynced records that the member has sent SyncGroup.
func (m *Type) markSynced(g *Group, mb *member) {
	g.setNeedsSync(mb, false)
	if g.unsynced == 0 {
		g.phase.Stop()
	}
}

// assign stores the leader's assignment for the generation. Members that the leader omitted get an
// empty assignment.
func (m *Type) assign(g *Group, list []kmsg.SyncGroupRequestGroupAssignment) {
	for _, mb := range g.members {
		mb.assignment = nil
	}
	for i := range list {
		if mb := g.byID[list[i].MemberID]; mb != nil {
			mb.assignment = list[i].MemberAssignment
		}
	}
	rec := g.Record()
	if !m.WithinLimit(rec) {
		for _, mb := range g.members {
			mb.assignment = nil
		}
		m.failSyncs(g, kafka.ErrUnknownServerError)
		m.prepareRebalance(g, "the assignment exceeds max.message.bytes")
		return
	}
	m.Record(rec)
	m.setState(g, Stable)
	m.Emit(core.GroupStable{Group: g.id, Generation: g.generation, Members: len(g.members), Leader: g.leader})
	for _, mb := range g.members {
		if mb.sync != nil {
			m.ReplyCommitted(mb.sync, syncResponse(g, mb))
			mb.sync = nil
			m.touch(mb)
		}
	}
}

// differs reports whether the client's value and the group's value are both set and are different.
func differs(theirs, ours *string) bool {
	return theirs != nil && ours != nil && *theirs != *ours
}

func syncResponse(g *Group, mb *member) *kmsg.SyncGroupResponse {
	resp := kmsg.NewPtrSyncGroupResponse()
	resp.ProtocolType, resp.Protocol = new(g.protocolType), g.protocol
	resp.MemberAssignment = mb.assignment
	return resp
}

func syncError(code kafka.ErrorCode) *kmsg.SyncGroupResponse {
	resp := kmsg.NewPtrSyncGroupResponse()
	resp.ErrorCode = int16(code)
	return resp
}

package classic

import (
	"encoding/hex"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/coordinator/group/internal/core"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/coord"
)

// handleJoin handles JoinGroup (key 11), versions 0 to 9.
//
//   - From version 4, a dynamic member without an ID receives MEMBER_ID_REQUIRED and a new ID, and
//     joins again with that ID (KIP-394).
//   - Version 5 adds instance IDs. A join with a known instance ID replaces and fences the previous
//     member (KIP-345). A stable group does not rebalance if its protocol is unchanged.
//   - In version 9, a leader that is replaced in this way is instructed to skip the assignment
//     (KIP-814).
//
// The response to an accepted join waits for the end of the join phase.
func (m *Type) handleJoin(req *coord.Request, r *kmsg.JoinGroupRequest) {
	g := m.find(r.Group)
	switch code := m.CheckJoin(r); {
	case code != kafka.ErrNone:
		m.Reply(req, joinError(r.MemberID, code))
		return
	case g == nil && r.MemberID != "":
		m.Reply(req, joinError(r.MemberID, kafka.ErrUnknownMemberID))
		return
	case g == nil && (r.ProtocolType == "" || len(r.Protocols) == 0):
		m.Reply(req, joinError("", kafka.ErrInconsistentGroupProtocol))
		return
	}
	if g == nil {
		if !m.TakeOver(r.Group, core.TypeConsumer, core.TypeStreams) {
			m.Reply(req, joinError("", kafka.ErrInconsistentGroupProtocol))
			return
		}
		g = m.Create(r.Group, m.Now.Wall)
		m.Record(emptyGroupRecord(g))
	}
	switch {
	case !m.accepts(g, r.MemberID) || !m.metadataFits(g, r):
		m.Reply(req, joinError("", kafka.ErrGroupMaxSizeReached))
		m.dropPending(g, r.MemberID)
		if mb := g.byID[r.MemberID]; mb != nil {
			m.removeMember(g, mb, "the group is full")
			m.rebalance(g, "a member was rejected because the group is full")
		} else {
			m.maybeCompleteJoin(g)
		}
	case !g.supports(r.ProtocolType, r.Protocols):
		m.Reply(req, joinError(r.MemberID, kafka.ErrInconsistentGroupProtocol))
	case r.MemberID == "":
		m.joinNew(g, req, r)
	default:
		m.joinKnown(g, req, r)
	}
}

// CheckJoin checks the fields of a JoinGroup request that do not depend on the group. It sets the
// rebalance timeout of a request of version 0.
func (m *Type) CheckJoin(r *kmsg.JoinGroupRequest) kafka.ErrorCode {
	if r.Version < 1 {
		r.RebalanceTimeoutMillis = r.SessionTimeoutMillis
	}
	switch session := core.Millis(r.SessionTimeoutMillis); {
	case r.Group == "" || len(r.Group) > core.StringMax:
		return kafka.ErrInvalidGroupID
	case tooLong(r):
		return kafka.ErrInvalidRequest
	case session < m.Config.SessionTimeoutMin || session > m.Config.SessionTimeoutMax:
		return kafka.ErrInvalidSessionTimeout
	}
	return kafka.ErrNone
}

// accepts reports whether the group has room for the joining member. While the group prepares a
// rebalance, only members that have rejoined are counted, so the last members to rejoin are
// rejected.
func (m *Type) accepts(g *Group, memberID string) bool {
	mb := g.byID[memberID]
	switch g.state {
	case PreparingRebalance:
		return mb != nil && mb.join != nil || g.awaitingJoin < m.Config.MaxSize
	case CompletingRebalance, Stable:
		return mb != nil || len(g.members) < m.Config.MaxSize
	}
	return true
}

// MemberBytesMax is the maximum total size in bytes of the member metadata of all groups in a
// coordinator. The limit is higher if max.message.bytes allows unusually large group records. A
// group record must hold each member's metadata for one protocol, plus the assignments.
const MemberBytesMax = 4 << 20

// metadataFits reports whether the joining member's metadata fits within the limit. A member whose
// metadata has not grown is never rejected.
func (m *Type) metadataFits(g *Group, r *kmsg.JoinGroupRequest) bool {
	more := (&member{instanceID: r.InstanceID, protocols: protocolsOf(r.Protocols)}).bytes()
	if mb := g.byID[r.MemberID]; mb != nil {
		more -= mb.bytes()
	}
	return more <= 0 || m.MemberBytes+more <= m.memberBytesMax()
}

func (m *Type) memberBytesMax() int { return max(MemberBytesMax, 4*m.MaxMessageBytes) }

// joinNew handles a join without a member ID.
func (m *Type) joinNew(g *Group, req *coord.Request, r *kmsg.JoinGroupRequest) {
	if r.InstanceID != nil {
		id := newMemberID(*r.InstanceID, req.Random)
		if former, ok := g.static[*r.InstanceID]; ok {
			m.replaceStatic(g, g.byID[former], id, req, r)
			return
		}
		m.addMember(g, id, req, r)
		return
	}
	id := newMemberID(req.ClientID, req.Random)
	switch {
	case r.Version < 4:
		m.addMember(g, id, req, r)
		return
	case len(g.pending) >= PendingMembersMax:
		m.Reply(req, joinError("", kafka.ErrCoordinatorNotAvailable))
		return
	}
	if g.pending == nil {
		g.pending = make(map[string]*core.Timer)
	}
	t := new(m.sessionTimer(g, id))
	g.pending[id] = t
	m.After(t, core.Millis(r.SessionTimeoutMillis))
	m.Reply(req, joinError(id, kafka.ErrMemberIDRequired))
}

// protocolsMax is the maximum number of protocols per member. Real clients send only a few.
const protocolsMax = 100

// nameBytesMax is the maximum length of an instance ID, protocol type or protocol name. Strings in
// a group record are limited to 32767 bytes, and a member ID consists of such a name plus 37 bytes.
const nameBytesMax = core.StringMax - 37

// PendingMembersMax is the maximum number of issued but unused member IDs per group. Further joins
// are rejected until some IDs expire or are used.
const PendingMembersMax = 100_000

// tooLong reports whether the request has too many protocols or a name that is too long for a
// record.
func tooLong(r *kmsg.JoinGroupRequest) bool {
	if len(r.Protocols) > protocolsMax {
		return true
	}
	return len(r.ProtocolType) > nameBytesMax || r.InstanceID != nil && len(*r.InstanceID) > nameBytesMax ||
		slices.ContainsFunc(r.Protocols, func(p kmsg.JoinGroupRequestProtocol) bool { return len(p.Name) > nameBytesMax })
}

// newMemberID returns a member ID in Kafka's format: the client ID or instance ID, a dash, and a
// random UUID as Java formats it. A client ID that is too long is truncated.
func newMemberID(name string, random kafka.UUID) string {
	name = name[:min(len(name), nameBytesMax)]
	b := make([]byte, 0, len(name)+37)
	b = append(append(b, name...), '-')
	for i, part := range [][]byte{random[:4], random[4:6], random[6:8], random[8:10], random[10:]} {
		if i > 0 {
			b = append(b, '-')
		}
		b = hex.AppendEncode(b, part)
	}
	return string(b)
}

// joinKnown handles a join with a member ID.
func (m *Type) joinKnown(g *Group, req *coord.Request, r *kmsg.JoinGroupRequest) {
	if _, ok := g.pending[r.MemberID]; ok {
		if r.InstanceID != nil {
			// Pending IDs are issued only to dynamic members.
			m.Reply(req, joinError("", kafka.ErrUnknownServerError))
			return
		}
		m.addMember(g, r.MemberID, req, r)
		return
	}
	mb, code := g.check(r.MemberID, r.InstanceID)
	if code != kafka.ErrNone {
		m.Reply(req, joinError(r.MemberID, code))
		return
	}
	switch {
	case g.state == PreparingRebalance:
		m.rejoin(g, mb, req, r, "a member rejoined")
	case g.state == CompletingRebalance && mb.matches(r.Protocols):
		// The member may have missed the response to its first join.
		m.Reply(req, joinResponse(g, mb))
	case g.state == Stable && mb.id != g.leader && mb.matches(r.Protocols):
		m.Reply(req, joinResponse(g, mb))
	case g.state == Stable && mb.id == g.leader:
		// The leader may request a rebalance for its own reasons, for example because partitions
		// were added.
		m.rejoin(g, mb, req, r, "the leader rejoined")
	default:
		m.rejoin(g, mb, req, r, "a member changed its protocols")
	}
}

// addMember adds a new member. The member cannot send heartbeats until the join phase ends, so it
// gets a separate timeout.
func (m *Type) addMember(g *Group, id string, req *coord.Request, r *kmsg.JoinGroupRequest) {
	m.dropPending(g, id)
	mb := &member{
		id: id, clientHost: req.ClientHost,
		clientID:   req.ClientID[:min(len(req.ClientID), core.StringMax)],
		instanceID: r.InstanceID,
		isNew:      true,
	}
	mb.session = g.m.sessionTimer(g, id)
	mb.update(r)
	if g.state == PreparingRebalance && g.previous == Empty {
		g.newMemberAdded = true
	}
	g.add(mb, r.ProtocolType)
	m.awaitJoin(g, mb, req)
	m.touchFor(mb, newMemberJoinTimeout)
	m.rebalance(g, "a new member joined")
}

// rejoin handles a join from an existing member.
func (m *Type) rejoin(g *Group, mb *member, req *coord.Request, r *kmsg.JoinGroupRequest, reason string) {
	g.updateMember(mb, r)
	m.awaitJoin(g, mb, req)
	m.rebalance(g, reason)
}

// awaitJoin makes the request wait for the end of the join phase. If the member already has a
// waiting request, the client has abandoned that request.
func (m *Type) awaitJoin(g *Group, mb *member, req *coord.Request) {
	if mb.join != nil {
		m.Reply(mb.join, joinError(mb.id, kafka.ErrRebalanceInProgress))
	} else {
		g.awaitingJoin++
	}
	waits := *req
	mb.join = &waits
}

func (m *Type) dropPending(g *Group, id string) {
	if t := g.pending[id]; t != nil {
		t.Stop()
		delete(g.pending, id)
	}
}

func (g *Group) updateMember(mb *member, r *kmsg.JoinGroupRequest) {
	g.countSupport(mb, -1)
	mb.update(r)
	g.countSupport(mb, 1)
}

func (mb *member) update(r *kmsg.JoinGroupRequest) {
	mb.protocols = protocolsOf(r.Protocols)
	mb.sessionTimeout, mb.rebalanceTimeout = r.SessionTimeoutMillis, r.RebalanceTimeoutMillis
}

// joinResponse returns the response that describes the generation to a member. The leader also
// receives the member list.
func joinResponse(g *Group, mb *member) *kmsg.JoinGroupResponse {
	resp := kmsg.NewPtrJoinGroupResponse()
	resp.Generation = g.generation
	resp.ProtocolType, resp.Protocol = new(g.protocolType), g.protocol
	resp.LeaderID, resp.MemberID = g.leader, mb.id
	if mb.id == g.leader {
		resp.Members = g.membersForLeader()
	}
	return resp
}

func (g *Group) membersForLeader() []kmsg.JoinGroupResponseMember {
	out := make([]kmsg.JoinGroupResponseMember, len(g.members))
	for i, mb := range g.members {
		out[i] = kmsg.JoinGroupResponseMember{MemberID: mb.id, InstanceID: mb.instanceID}
		if g.protocol != nil {
			out[i].ProtocolMetadata = mb.metadata(*g.protocol)
		}
	}
	return out
}

func joinError(memberID string, code kafka.ErrorCode) *kmsg.JoinGroupResponse {
	resp := kmsg.NewPtrJoinGroupResponse()
	resp.Generation = -1
	resp.MemberID, resp.ErrorCode = memberID, int16(code)
	return resp
}

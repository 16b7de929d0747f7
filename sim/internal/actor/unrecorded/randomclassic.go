package unrecorded

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/sim/internal/actor"
)

// embeddedFuture is a version of the embedded consumer protocol that does not exist yet.
const embeddedFuture = 4

// classicStint is a membership of a RandomMember with the classic protocol.
type classicStint struct {
	*membership
	kind      string
	assignors []string
	version   int16 // of the embedded protocol
	opaque    bool  // the metadata is not a valid subscription
	owned     []kmsg.ConsumerMemberMetadataOwnedPartition
	joined    *kmsg.JoinGroupResponse // until the member has synced
	slow      int                     // the member rejoins or syncs in one of this many steps
}

func newClassicStint(m *membership) *classicStint {
	c := &classicStint{membership: m, kind: actor.ProtocolType, version: int16(m.Env.Rand.IntN(embeddedFuture + 1)), slow: actor.Pick(m.Env.Rand, 1, 1, 1, 1, 2, 20)}
	c.changeAssignors()
	if c.opaque = m.oneIn(12); m.oneIn(12) {
		c.kind = string(ProtocolConnect)
	}
	return c
}

func (m *classicStint) changeAssignors() {
	m.assignors = actor.Pick(m.Env.Rand, []string{"a"}, []string{"a", "b"}, []string{"a", "b"}, []string{"b", "a"}, []string{"c", "b", "b", "a"}, []string{"b"})
}

func (m *classicStint) beat() int16 {
	switch {
	case m.epoch < 0:
		return m.leave()
	case m.epoch == 0 || m.oneIn(16):
		return m.join()
	case m.joined != nil && m.oneIn(m.slow):
		return m.sync()
	}
	req := &kmsg.HeartbeatRequest{Group: m.group, MemberID: m.id, InstanceID: m.sentInstance(), Generation: m.sentEpoch()}
	resp, ok := m.ask(actor.GroupKind, m.group, req, actor.Pick[int16](m.Env.Rand, 0, actor.StaticMember), 4).(*kmsg.HeartbeatResponse)
	switch {
	case !ok:
		return noResponse
	case resp.ErrorCode == int16(kafka.ErrRebalanceInProgress) && !m.oneIn(m.slow):
		return 0
	}
	return resp.ErrorCode
}

// leave removes the member, and sometimes other static members.
func (m *classicStint) leave() int16 {
	req := &kmsg.LeaveGroupRequest{Group: m.group, MemberID: m.id, Members: []kmsg.LeaveGroupRequestMember{{MemberID: m.id, InstanceID: m.sentInstance()}}}
	if m.oneIn(4) {
		req.Members = append(req.Members, actor.Pick(m.Env.Rand, req.Members[0], kmsg.LeaveGroupRequestMember{InstanceID: new("i0")}, kmsg.LeaveGroupRequestMember{}))
	}
	if m.epoch == -1 {
		m.ask(actor.GroupKind, m.group, req, 0, 5)
	}
	return 0
}

// joinRequest draws a join. A few joins have no protocols, or more metadata than a record can hold.
func (m *classicStint) joinRequest() *kmsg.JoinGroupRequest {
	if m.oneIn(16) {
		m.changeAssignors()
	}
	oversized := m.id == "" && m.instance != nil && m.oneIn(16)
	s := kmsg.ConsumerMemberMetadata{Version: m.version, Topics: m.names, Rack: m.rack, OwnedPartitions: m.owned}
	req := &kmsg.JoinGroupRequest{
		Group: m.group, MemberID: m.id, InstanceID: m.instance, ProtocolType: m.kind,
		SessionTimeoutMillis: int32(m.Session.Milliseconds()) + actor.Pick[int32](m.Env.Rand, 0, 100), RebalanceTimeoutMillis: actor.Pick[int32](m.Env.Rand, 200, 300, 400, 900),
	}
	for _, name := range m.assignors {
		if s.UserData = []byte(name); oversized {
			s.UserData = make([]byte, MessageMax)
		}
		metadata := s.AppendTo(nil)
		if m.opaque {
			metadata = metadata[:m.version] // ends before the topics
		} else if m.version == embeddedFuture {
			metadata = append(metadata, "field"...)
		}
		req.Protocols = append(req.Protocols, kmsg.JoinGroupRequestProtocol{Name: name, Metadata: metadata})
	}
	switch m.Env.Rand.IntN(60) {
	case 0:
		req.Protocols = nil
	case 1:
		req.ProtocolType = ""
	case 2:
		req.InstanceID = actor.Pick(m.Env.Rand, nil, new("i0"))
	}
	return req
}

func (m *classicStint) join() int16 {
	req, least := m.joinRequest(), int16(0)
	if m.instance != nil {
		least = 5
	}
	if m.oneIn(12) {
		if m.abandon(req, least); m.oneIn(2) {
			return m.moveOn()
		}
	}
	resp, ok := m.ask(actor.GroupKind, m.group, req, least, actor.JoinSkips).(*kmsg.JoinGroupResponse)
	switch {
	case !ok:
		return noResponse
	case resp.ErrorCode == 0:
		m.id, m.joined, m.previous, m.epoch = resp.MemberID, resp, resp.Generation-1, max(resp.Generation, 1)
	case resp.ErrorCode == int16(kafka.ErrMemberIDRequired):
		if m.id = resp.MemberID; m.oneIn(4) {
			m.Pause(m.upTo(m.Session / 2))
			m.epoch = actor.Pick[int32](m.Env.Rand, -1, -2)
			m.leave()
			return int16(kafka.ErrUnknownMemberID)
		}
	}
	return resp.ErrorCode
}

// abandon sends a request and closes the connection, so that a repetition finds the request waiting.
func (m *classicStint) abandon(req kmsg.Request, version int16) {
	if node, known := m.coordinators[actor.Role{Kind: actor.GroupKind, Key: m.group}]; known {
		if l := m.Link(node); l != nil {
			req.SetVersion(version)
			l.RoundTripUntil(req, m.member.Every/4, m.Env.Stop)
			m.Close()
		}
	}
}

// moveOn continues while an abandoned request may be waiting. The member restarts, leaves, or takes its next step.
func (m *classicStint) moveOn() int16 {
	switch {
	case m.instance != nil && !m.oneIn(3):
		m.id, m.epoch = "", 0
		return m.join()
	case m.oneIn(3):
		m.epoch = -1
		m.leave()
		return int16(kafka.ErrUnknownMemberID)
	}
	return 0
}

func (m *classicStint) sync() int16 {
	req := &kmsg.SyncGroupRequest{Group: m.group, MemberID: m.id, InstanceID: m.sentInstance(), Generation: m.sentEpoch(), ProtocolType: &m.kind, Protocol: m.joined.Protocol}
	if m.oneIn(20) {
		req.ProtocolType, req.Protocol = actor.Pick(m.Env.Rand, &m.kind, nil, new("other")), actor.Pick(m.Env.Rand, req.Protocol, nil, new("c"))
	}
	req.GroupAssignment = m.assign(m.joined.Members)
	switch m.Env.Rand.IntN(24) { // followers do this too
	case 0:
		req.GroupAssignment = []kmsg.SyncGroupRequestGroupAssignment{{MemberID: m.id, MemberAssignment: make([]byte, MessageMax)}}
	case 1, 2:
		req.GroupAssignment = append(req.GroupAssignment, kmsg.SyncGroupRequestGroupAssignment{MemberID: actor.Pick(m.Env.Rand, m.id, "unknown"), MemberAssignment: []byte("?")})
	}
	if m.oneIn(12) || m.joined.LeaderID != m.id && m.oneIn(2) {
		if m.abandon(req, actor.StaticMember); m.oneIn(2) {
			return m.moveOn()
		}
	}
	resp, ok := m.ask(actor.GroupKind, m.group, req, actor.Pick[int16](m.Env.Rand, 0, actor.StaticMember), 5).(*kmsg.SyncGroupResponse)
	if !ok {
		return noResponse
	}
	var a kmsg.ConsumerMemberAssignment
	if resp.ErrorCode == 0 && !m.oneIn(8) {
		m.joined, m.owned = nil, nil
		for i := 0; a.ReadFrom(resp.MemberAssignment) == nil && i < len(a.Topics); i++ {
			m.owned = append(m.owned, kmsg.ConsumerMemberMetadataOwnedPartition(a.Topics[i]))
		}
	}
	return resp.ErrorCode
}

// assign gives each partition to a random subscriber. Members without partitions are omitted.
func (m *classicStint) assign(members []kmsg.JoinGroupResponseMember) (out []kmsg.SyncGroupRequestGroupAssignment) {
	given := make([]kmsg.ConsumerMemberAssignment, len(members))
	for _, name := range m.member.Names {
		var subscribers []int
		for i := range members {
			var s kmsg.ConsumerMemberMetadata
			if s.ReadFrom(members[i].ProtocolMetadata) == nil && slices.Contains(s.Topics, name) {
				subscribers = append(subscribers, i)
			}
		}
		for p := 0; len(subscribers) > 0 && p < len(m.known[name].Partitions); p++ {
			actor.Give(&given[actor.Pick(m.Env.Rand, subscribers...)], name, int32(p))
		}
	}
	for i, a := range given {
		if m.oneIn(20) {
			a.UserData = []byte("custom")
		}
		if a.Version = m.version; len(a.Topics) > 0 {
			out = append(out, kmsg.SyncGroupRequestGroupAssignment{MemberID: members[i].MemberID, MemberAssignment: a.AppendTo(nil)})
		}
	}
	return out
}

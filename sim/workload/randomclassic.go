package workload

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
)

// classicStint is a membership of a RandomMember with the classic protocol.
type classicStint struct {
	*stint
	kind      string
	assignors []string
	version   int16 // of the embedded protocol
	owned     []kmsg.ConsumerMemberMetadataOwnedPartition
	joined    *kmsg.JoinGroupResponse // until the member has synced
	slow      int                     // the member rejoins or syncs in one of this many steps
}

func newClassicStint(m *stint) *classicStint {
	c := &classicStint{stint: m, kind: protocolType, version: int16(m.env.Rand.IntN(4)), slow: pick(m.env.Rand, 1, 1, 1, 1, 2, 20)}
	c.assignors = pick(m.env.Rand, []string{"a"}, []string{"a", "b"}, []string{"a", "b"}, []string{"b", "a"}, []string{"c", "b", "b", "a"}, []string{"b"})
	if m.oneIn(12) {
		c.kind = string(ProtocolConnect)
	}
	return c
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
	resp, ok := m.ask(groupKind, m.group, req, 2, 4).(*kmsg.HeartbeatResponse)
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
		req.Members = append(req.Members, pick(m.env.Rand, req.Members[0], kmsg.LeaveGroupRequestMember{InstanceID: new("i0")}, kmsg.LeaveGroupRequestMember{}))
	}
	if m.epoch == -1 {
		m.ask(groupKind, m.group, req, 0, 5)
	}
	return 0
}

func (m *classicStint) join() int16 {
	s := kmsg.ConsumerMemberMetadata{Version: m.version, Topics: m.names, Rack: m.rack, OwnedPartitions: m.owned}
	req := &kmsg.JoinGroupRequest{
		Group: m.group, MemberID: m.id, InstanceID: m.instance, ProtocolType: m.kind,
		SessionTimeoutMillis: int32(m.Session.Milliseconds()) + pick[int32](m.env.Rand, 0, 100), RebalanceTimeoutMillis: pick[int32](m.env.Rand, 200, 300, 400, 900),
	}
	for _, name := range m.assignors {
		s.UserData = []byte(name)
		req.Protocols = append(req.Protocols, kmsg.JoinGroupRequestProtocol{Name: name, Metadata: s.AppendTo(nil)})
	}
	least := int16(0)
	if m.instance != nil {
		least = 5
	}
	if m.oneIn(12) {
		m.abandon(req, least)
	}
	resp, ok := m.ask(groupKind, m.group, req, least, joinSkips).(*kmsg.JoinGroupResponse)
	switch {
	case !ok:
		return noResponse
	case resp.ErrorCode == 0:
		m.id, m.joined, m.previous, m.epoch = resp.MemberID, resp, resp.Generation-1, max(resp.Generation, 1)
	case resp.ErrorCode == int16(kafka.ErrMemberIDRequired):
		if m.id = resp.MemberID; m.oneIn(10) {
			m.epoch = pick[int32](m.env.Rand, -1, -2)
			m.leave()
			return int16(kafka.ErrUnknownMemberID)
		}
	}
	return resp.ErrorCode
}

// abandon sends a request and closes the connection, so that a repetition finds the request waiting.
func (m *classicStint) abandon(req kmsg.Request, version int16) {
	if node, known := m.coordinators[role{kind: groupKind, key: m.group}]; known {
		if l := m.link(node); l != nil {
			req.SetVersion(version)
			l.roundTripUntil(req, m.member.Every/4, m.env.Stop)
			m.close()
		}
	}
}

func (m *classicStint) sync() int16 {
	req := &kmsg.SyncGroupRequest{Group: m.group, MemberID: m.id, InstanceID: m.sentInstance(), Generation: m.sentEpoch(), ProtocolType: &m.kind, Protocol: m.joined.Protocol}
	if m.oneIn(20) {
		req.ProtocolType, req.Protocol = pick(m.env.Rand, &m.kind, nil, new("other")), pick(m.env.Rand, req.Protocol, nil, new("c"))
	}
	req.GroupAssignment = m.assign(m.joined.Members)
	if m.oneIn(12) {
		m.abandon(req, staticMember)
	}
	resp, ok := m.ask(groupKind, m.group, req, 2, 5).(*kmsg.SyncGroupResponse)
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
			give(&given[pick(m.env.Rand, subscribers...)], name, int32(p))
		}
	}
	for i, a := range given {
		if m.oneIn(20) {
			a.UserData = []byte("custom")
		}
		if len(a.Topics) > 0 {
			out = append(out, kmsg.SyncGroupRequestGroupAssignment{MemberID: members[i].MemberID, MemberAssignment: a.AppendTo(nil)})
		}
	}
	return out
}

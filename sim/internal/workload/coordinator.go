package workload

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/actor"
)

// findCoordinator looks up the group's coordinator.
func (m *member) findCoordinator() bool {
	node, ok := m.fetcher.FindCoordinator(m.Group)
	m.coordinator = node
	return ok
}

// toCoordinator returns the connection to the coordinator, or nil.
func (m *member) toCoordinator() *actor.Link {
	l := m.fetcher.Link(m.coordinator)
	if l == nil {
		m.coordinator = actor.AnyNode
	}
	return l
}

// leastStatic returns the minimum request version: static for a static member, and otherwise any
// version.
func (m *member) leastStatic(static int16) int16 {
	if m.InstanceID != "" {
		return static
	}
	return actor.AnyVersion
}

// join joins the group and syncs.
func (m *member) join() {
	l := m.toCoordinator()
	if l == nil {
		return
	}
	m.cursors, m.leads = nil, false
	req := kmsg.NewPtrJoinGroupRequest()
	m.fetcher.SetVersion(req, m.leastStatic(actor.JoinSkips))
	req.Group, req.MemberID, req.InstanceID = m.Group, m.id, m.instance()
	req.SessionTimeoutMillis, req.RebalanceTimeoutMillis = int32(m.Session.Milliseconds()), int32(m.Rebalance.Milliseconds())
	req.ProtocolType = actor.ProtocolType
	req.Protocols = []kmsg.JoinGroupRequestProtocol{{Name: actor.ProtocolName, Metadata: actor.Subscription(m.Topics)}}

	// JoinGroup is not recorded in the history. A generation exists only once its assignment is
	// written, and after an earlier crash its number may be reused.
	call := m.fetcher.RecordUntil(l, req, m.Rebalance+m.Timeout, m.env.Stop)
	if call.Err != nil {
		m.coordinator = actor.AnyNode
		return
	}
	resp := call.Resp.(*kmsg.JoinGroupResponse)
	if resp.ErrorCode == 0 || kafka.ErrorCode(resp.ErrorCode) == kafka.ErrMemberIDRequired {
		m.id = resp.MemberID
	}
	if resp.ErrorCode == 0 {
		m.generation = resp.Generation
	}
	switch {
	case kafka.ErrorCode(resp.ErrorCode) == kafka.ErrMemberIDRequired:
	case !m.handleCode(resp.ErrorCode):
	case m.Mute:
		m.beatOnly()
	default:
		m.sync(resp)
	}
}

// op returns a new operation for the member.
func (m *member) op(kind history.Kind, node int32) *history.Op {
	return &history.Op{
		Client: m.env.Name, Node: node, Kind: kind,
		Group: &history.Group{Group: m.Group, Member: m.historyID(), Generation: m.generation, Topics: m.topicIDs()},
	}
}

// sync receives the member's assignment. The group leader also sends the assignments.
func (m *member) sync(joined *kmsg.JoinGroupResponse) {
	l := m.toCoordinator()
	if l == nil {
		return
	}
	req := kmsg.NewPtrSyncGroupRequest()
	m.fetcher.SetVersion(req, m.leastStatic(actor.StaticMember))
	req.Group, req.Generation, req.MemberID, req.InstanceID = m.Group, m.generation, m.id, m.instance()
	req.ProtocolType, req.Protocol = kmsg.StringPtr(actor.ProtocolType), kmsg.StringPtr(actor.ProtocolName)
	m.leads = joined.LeaderID == joined.MemberID
	m.checkedAt = m.env.Clock.Mono()
	if m.leads && !joined.SkipAssignment { // otherwise its earlier assignment, of the partitions known then, remains (KIP-814)
		m.planned = m.known()
		var err error
		if req.GroupAssignment, err = actor.Plan(joined.Members, m.Topics); err != nil {
			m.env.Recorder.Fail(m.env.Name, fmt.Sprintf("invalid subscriptions in a JoinGroup response: %v", err))
			return
		}
	}
	op := m.op(history.KindAssign, l.Node)
	asked := m.sendTime()
	call := m.fetcher.RecordUntil(l, req, m.Rebalance+m.Timeout, m.env.Stop, op)
	if call.Err != nil {
		m.coordinator = actor.AnyNode
		return
	}
	resp := call.Resp.(*kmsg.SyncGroupResponse)
	if resp.ErrorCode == 0 {
		cursors, err := actor.Assigned(resp.MemberAssignment, m.Topics)
		if err != nil {
			m.env.Recorder.Fail(m.env.Name, fmt.Sprintf("invalid assignment in a SyncGroup response: %v", err))
		}
		m.cursors, m.joined, m.confirmedAt = cursors, true, asked
		for _, at := range cursors {
			op.Group.Partitions = append(op.Group.Partitions, at.Key())
		}
	}
	m.env.Recorder.Answered(op, resp.ErrorCode, call.At)
	m.handleCode(resp.ErrorCode)
	m.beat = m.env.Clock.Mono().Add(m.Session / beatsPerSession)
}

// heartbeat sends one heartbeat. For a member without partitions, heartbeats are the only sign of
// progress.
func (m *member) heartbeat() {
	l := m.toCoordinator()
	if l == nil {
		return
	}
	m.beat = m.env.Clock.Mono().Add(m.Session / beatsPerSession)
	req := kmsg.NewPtrHeartbeatRequest()
	m.fetcher.SetVersion(req, m.leastStatic(actor.StaticMember))
	req.Group, req.Generation, req.MemberID, req.InstanceID = m.Group, m.generation, m.id, m.instance()
	op := &history.Op{Client: m.env.Name, Node: l.Node, Kind: history.KindMetadata}
	asked := m.sendTime()
	call := m.submit(l, req, op)
	if call.Err != nil {
		return
	}
	code := call.Resp.(*kmsg.HeartbeatResponse).ErrorCode
	// After a longer silence, the member may have expired despite this success, because a loading
	// coordinator accepts all heartbeats.
	if code == 0 && asked.Sub(m.confirmedAt) < m.Session {
		m.confirmedAt = asked
	}
	if len(m.cursors) == 0 && m.joined {
		m.env.Recorder.Answered(op, code, call.At)
	} else {
		m.env.Recorder.Drop(op)
	}
	m.handleCode(code)
}

// beatOnly makes a mute member send only heartbeats until it is removed from the group.
func (m *member) beatOnly() {
	m.env.Trace("will not sync, member " + m.id)
	for !m.env.Stopping() && !m.out {
		if m.coordinator != actor.AnyNode || m.findCoordinator() {
			m.heartbeat()
		}
		m.fetcher.Pause(m.Session / beatsPerSession)
	}
}

// leave leaves the group and stays out for a while.
func (m *member) leave() {
	l := m.toCoordinator()
	if l == nil {
		return
	}
	req := kmsg.NewPtrLeaveGroupRequest()
	m.fetcher.SetVersion(req, m.leastStatic(actor.StaticMember))
	req.Group, req.MemberID = m.Group, m.id
	req.Members = []kmsg.LeaveGroupRequestMember{{MemberID: m.id, InstanceID: m.instance()}}
	op := m.op(history.KindLeaveGroup, l.Node)
	call := m.fetcher.Record(l, req, op)
	if call.Err == nil {
		resp := call.Resp.(*kmsg.LeaveGroupResponse)
		code := resp.ErrorCode
		if code == 0 && len(resp.Members) == 1 {
			code = resp.Members[0].ErrorCode
		}
		m.env.Recorder.Answered(op, code, call.At)
	}
	m.forget()
	m.env.SleepIdle(m.Away)
}

package workload

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/linearizability/history"
)

// findCoordinator looks up the group's coordinator.
func (m *member) findCoordinator() bool {
	node, ok := m.fetcher.findCoordinator(m.Group)
	m.coordinator = node
	return ok
}

// findCoordinator looks up a group's coordinator.
func (c *client) findCoordinator(group string) (int32, bool) {
	return c.findCoordinatorOf(groupKind, group)
}

// Kinds of coordinators.
const (
	groupKind = 0
	txnKind   = 1
)

// findCoordinatorOf looks up the coordinator of a group or a transactional ID.
func (c *client) findCoordinatorOf(kind int8, key string) (int32, bool) {
	l := c.link(anyNode)
	if l == nil {
		return anyNode, false
	}
	req := kmsg.NewPtrFindCoordinatorRequest()
	least := int16(anyVersion)
	if kind != groupKind {
		least = findOthers
	}
	c.setVersion(req, least)
	req.CoordinatorKey, req.CoordinatorKeys, req.CoordinatorType = key, []string{key}, kind
	call := l.roundTrip(req, c.limit)
	if call.err != nil {
		c.failed(call.err)
		return anyNode, false
	}
	c.succeeded()
	resp := call.resp.(*kmsg.FindCoordinatorResponse)
	if resp.Version < findCoordinators {
		resp.Coordinators = []kmsg.FindCoordinatorResponseCoordinator{{Key: key, NodeID: resp.NodeID, Host: resp.Host, Port: resp.Port, ErrorCode: resp.ErrorCode}}
	}
	if len(resp.Coordinators) != 1 || resp.Coordinators[0].Key != key {
		c.env.Recorder.Fail(c.env.Name, "the FindCoordinator response does not match the request")
		return anyNode, false
	}
	response := &resp.Coordinators[0]
	if response.ErrorCode != 0 {
		c.pause(retryLater)
		return anyNode, false
	}
	c.reach(response.NodeID, address(response.Host, response.Port))
	if kind == groupKind && c.groupLogs == 0 {
		c.learnLogs(l)
	}
	return c.cling(role{kind: kind, key: key}, leader{node: response.NodeID}).node, true
}

// reach adds the address of a node, which the metadata may have omitted because the node was
// offline.
func (c *client) reach(node int32, addr string) {
	if !slices.ContainsFunc(c.brokers, func(b kafkaBroker) bool { return b.node == node }) {
		c.brokers = append(c.brokers, kafkaBroker{node, addr})
	}
}

// toCoordinator returns the connection to the coordinator, or nil.
func (m *member) toCoordinator() *link {
	l := m.fetcher.link(m.coordinator)
	if l == nil {
		m.coordinator = anyNode
	}
	return l
}

// leastStatic returns the minimum request version: static for a static member, and otherwise any
// version.
func (m *member) leastStatic(static int16) int16 {
	if m.InstanceID != "" {
		return static
	}
	return anyVersion
}

// join joins the group and syncs.
func (m *member) join() {
	l := m.toCoordinator()
	if l == nil {
		return
	}
	m.cursors, m.leads = nil, false
	req := kmsg.NewPtrJoinGroupRequest()
	m.fetcher.setVersion(req, m.leastStatic(joinSkips))
	req.Group, req.MemberID, req.InstanceID = m.Group, m.id, m.instance()
	req.SessionTimeoutMillis, req.RebalanceTimeoutMillis = int32(m.Session.Milliseconds()), int32(m.Rebalance.Milliseconds())
	req.ProtocolType = protocolType
	one := kmsg.NewJoinGroupRequestProtocol()
	one.Name, one.Metadata = protocolName, subscription(m.Topics)
	req.Protocols = append(req.Protocols, one)

	// JoinGroup is not recorded in the history. A generation exists only once its assignment is
	// written, and after an earlier crash its number may be reused.
	call := l.roundTripUntil(req, m.Rebalance+m.Timeout, m.env.Stop)
	if call.err != nil {
		m.fetcher.failed(call.err)
		m.coordinator = anyNode
		return
	}
	m.fetcher.succeeded()
	resp := call.resp.(*kmsg.JoinGroupResponse)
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
	m.fetcher.setVersion(req, m.leastStatic(staticMember))
	req.Group, req.Generation, req.MemberID, req.InstanceID = m.Group, m.generation, m.id, m.instance()
	req.ProtocolType, req.Protocol = kmsg.StringPtr(protocolType), kmsg.StringPtr(protocolName)
	m.leads = joined.LeaderID == joined.MemberID
	m.checkedAt = m.env.Clock.Mono()
	if m.leads && !joined.SkipAssignment { // otherwise its earlier assignment, of the partitions known then, remains (KIP-814)
		m.planned = m.known()
		var err error
		if req.GroupAssignment, err = plan(joined.Members, m.Topics); err != nil {
			m.env.Recorder.Fail(m.env.Name, fmt.Sprintf("invalid subscriptions in a JoinGroup response: %v", err))
			return
		}
	}
	op := m.op(history.KindAssign, l.node)
	asked := m.sendTime()
	call := m.fetcher.recordUntil(l, req, op, m.Rebalance+m.Timeout, m.env.Stop)
	if call.err != nil {
		m.coordinator = anyNode
		return
	}
	resp := call.resp.(*kmsg.SyncGroupResponse)
	if resp.ErrorCode == 0 {
		cursors, err := assigned(resp.MemberAssignment, m.Topics)
		if err != nil {
			m.env.Recorder.Fail(m.env.Name, fmt.Sprintf("invalid assignment in a SyncGroup response: %v", err))
		}
		m.cursors, m.joined, m.confirmedAt = cursors, true, asked
		for _, at := range cursors {
			op.Group.Partitions = append(op.Group.Partitions, at.key())
		}
	}
	m.env.Recorder.Answered(op, resp.ErrorCode, call.at)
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
	m.fetcher.setVersion(req, m.leastStatic(staticMember))
	req.Group, req.Generation, req.MemberID, req.InstanceID = m.Group, m.generation, m.id, m.instance()
	op := &history.Op{Client: m.env.Name, Node: l.node, Kind: history.KindMetadata}
	m.env.Recorder.Begin(op)
	asked := m.sendTime()
	call := l.roundTrip(req, m.Timeout)
	if call.err != nil {
		m.env.Recorder.End(op, history.OutcomeFailed, 0, call.at)
		m.fetcher.failed(call.err)
		m.coordinator = anyNode
		return
	}
	m.fetcher.succeeded()
	code := call.resp.(*kmsg.HeartbeatResponse).ErrorCode
	// After a longer silence, the member may have expired despite this success, because a loading
	// coordinator accepts all heartbeats.
	if code == 0 && asked.Sub(m.confirmedAt) < m.Session {
		m.confirmedAt = asked
	}
	if len(m.cursors) == 0 && m.joined {
		m.env.Recorder.Answered(op, code, call.at)
	} else {
		m.env.Recorder.Drop(op)
	}
	m.handleCode(code)
}

// beatOnly makes a mute member send only heartbeats until it is removed from the group.
func (m *member) beatOnly() {
	m.env.trace("will not sync, member " + m.id)
	for !m.env.stopping() && !m.out {
		if m.coordinator != anyNode || m.findCoordinator() {
			m.heartbeat()
		}
		m.fetcher.pause(m.Session / beatsPerSession)
	}
}

// leave leaves the group and stays out for a while.
func (m *member) leave() {
	l := m.toCoordinator()
	if l == nil {
		return
	}
	req := kmsg.NewPtrLeaveGroupRequest()
	m.fetcher.setVersion(req, m.leastStatic(staticMember))
	req.Group, req.MemberID = m.Group, m.id
	one := kmsg.NewLeaveGroupRequestMember()
	one.MemberID, one.InstanceID = m.id, m.instance()
	req.Members = append(req.Members, one)
	op := m.op(history.KindLeaveGroup, l.node)
	call := m.fetcher.record(l, req, op)
	if call.err == nil {
		resp := call.resp.(*kmsg.LeaveGroupResponse)
		code := resp.ErrorCode
		if code == 0 && len(resp.Members) == 1 {
			code = resp.Members[0].ErrorCode
		}
		m.env.Recorder.Answered(op, code, call.at)
	}
	m.forget()
	m.env.sleepIdle(m.Away)
}

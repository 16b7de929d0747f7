package unrecorded

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/sim/internal/actor"
)

// Rebalancer is a group member that reports the partitions that it owns to an Ownership. Until Calm,
// it leaves, dies, pauses for longer than its session, gets stuck in a revocation, and restarts with another protocol. It consumes
// no records and is not recorded in the history.
type Rebalancer struct {
	Group  string
	Topics []*actor.Topic
	// InstanceID makes the member static while it uses the consumer protocol.
	InstanceID string
	// Classic is the probability that the member uses the classic protocol after a restart.
	Classic float64
	// Churn is the probability of a disruption after each heartbeat.
	Churn float64
	// Mortal makes the member die permanently at Calm.
	Mortal bool
	// Session must equal the brokers' group.consumer.session.timeout.ms.
	Session        time.Duration
	Every, Timeout time.Duration
	Ownership      *Ownership
}

// stuckOneIn is the inverse probability that a process never confirms a revocation.
const stuckOneIn = 6

// rebalancer is a running Rebalancer.
type rebalancer struct {
	Rebalancer
	*actor.Client
	coordinator int32
	restarts    int

	classic  bool
	id       string
	epoch    int32 // or the generation
	assigned []actor.Part
	owned    []actor.Part // assigned, and the partitions that are not yet revoked
	revokeIn int          // heartbeats until the revocation completes
	stuck    bool         // it never confirms a revocation
	full     bool         // the next heartbeat must have all fields
	regex    bool
	assignor *string
	planned  int // as a classic leader, the number of partitions that it assigned; otherwise 0

	// former and formerEpoch are the partitions that the member revoked last, and its epoch then.
	former      []actor.Part
	formerEpoch int32
}

// Run implements Actor.
func (r Rebalancer) Run(env *actor.Env) {
	m := &rebalancer{Rebalancer: r, Client: actor.NewClient(env, r.Timeout), coordinator: actor.AnyNode}
	defer m.Close()
	m.restart()
	var expected []actor.Part // the partitions that existed at the heal
	for !env.Stopping() {
		if env.IsCalm() && expected == nil {
			expected = m.partitions()
		}
		switch {
		case m.Mortal && env.IsCalm():
			m.abandon()
			<-env.Stop
			return
		case !env.IsCalm() && env.Rand.Float64() < m.Churn:
			m.disrupt()
		default:
			m.step()
		}
	}
	m.Ownership.end(env, expected)
}

func (m *rebalancer) partitions() (all []actor.Part) {
	for _, t := range m.Topics {
		for number := range t.Partitions() {
			all = append(all, actor.Part{Topic: t.ID, Number: number})
		}
	}
	return all
}

// step sends one heartbeat. A deposed coordinator also responds to heartbeats, so the member renews
// its leases only if the same coordinator then commits its offsets.
func (m *rebalancer) step() {
	sent := m.Env.Recorder.Now()
	beat := m.heartbeat
	if m.classic {
		beat = m.classicHeartbeat
	}
	if beat() && !m.stalls() && len(m.owned) > 0 && m.commit(m.owned, m.epoch) {
		m.Ownership.claim(m.Env, m.owned, sent+int64(m.Session)*4/5) // the margin covers clock drift
		m.commitAsZombie()
	}
	m.Pause(m.Every)
}

// stalls reports whether the member is stuck in a revocation. It then renews no lease, because the coordinator
// removes it after its rebalance timeout, which equals its session timeout.
func (m *rebalancer) stalls() bool { return m.stuck && len(m.owned) > len(m.assigned) && !m.classic }

// call sends a request to the coordinator. It returns nil if there is no response.
func (m *rebalancer) call(req kmsg.Request, least int16, limit time.Duration) kmsg.Response {
	if m.coordinator == actor.AnyNode {
		if m.coordinator, _ = m.FindCoordinator(m.Group); m.coordinator == actor.AnyNode {
			return nil
		}
	}
	l := m.Link(m.coordinator)
	if l == nil || l.Node != m.coordinator {
		m.coordinator = actor.AnyNode
		return nil
	}
	m.SetVersion(req, least)
	call := m.RecordUntil(l, req, limit, m.Env.Stop)
	if call.Err != nil {
		m.coordinator = actor.AnyNode
	}
	return call.Resp
}

// ok reports whether a request succeeded, and handles its error.
func (m *rebalancer) ok(code int16) bool {
	switch kafka.ErrorCode(code) {
	case kafka.ErrNone:
		return true
	case kafka.ErrNotCoordinator, kafka.ErrCoordinatorNotAvailable:
		m.coordinator = actor.AnyNode
	case kafka.ErrFencedMemberEpoch, kafka.ErrIllegalGeneration, kafka.ErrRebalanceInProgress:
		m.abandon()
	case kafka.ErrUnknownMemberID, kafka.ErrGroupIDNotFound, kafka.ErrFencedInstanceID:
		m.restart()
	}
	return false
}

// abandon releases all partitions. The member joins again.
func (m *rebalancer) abandon() {
	m.Ownership.release(m.Env, m.owned)
	m.assigned, m.owned, m.former, m.epoch, m.full, m.planned = nil, nil, nil, 0, true, 0
}

// restart replaces the member with a new process.
func (m *rebalancer) restart() {
	m.abandon()
	m.restarts++
	m.id, m.classic, m.regex = fmt.Sprint(m.Env.Name, "-", m.restarts), m.Env.Rand.Float64() < m.Classic, m.Env.Rand.IntN(3) == 0
	m.assignor = []*string{nil, new("uniform"), new("range")}[m.Env.Rand.IntN(3)]
	m.stuck = !m.Env.IsCalm() && m.Env.Rand.IntN(stuckOneIn) == 0
	if m.classic {
		m.id = ""
	}
}

// disrupt makes the member leave, die or pause.
func (m *rebalancer) disrupt() {
	switch m.Env.Rand.IntN(4) {
	case 0:
		m.Env.Trace("pauses")
		m.Env.SleepIdle(m.Session)
		return
	case 1:
		m.Env.Trace("dies")
	default:
		m.Env.Trace("leaves")
		m.abandon()
		m.leave()
	}
	m.restart()
	m.Env.SleepIdle(time.Second)
}

func (m *rebalancer) newHeartbeat() *kmsg.ConsumerGroupHeartbeatRequest {
	req := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	req.Group, req.MemberID, req.MemberEpoch = m.Group, m.id, m.epoch
	if m.InstanceID != "" {
		req.InstanceID = &m.InstanceID
	}
	return req
}

func (m *rebalancer) leave() {
	if m.classic {
		m.call(&kmsg.LeaveGroupRequest{Group: m.Group, MemberID: m.id, Members: []kmsg.LeaveGroupRequestMember{{MemberID: m.id}}}, actor.AnyVersion, m.Timeout)
		return
	}
	req := m.newHeartbeat()
	if req.MemberEpoch = -1; m.InstanceID != "" {
		req.MemberEpoch = -2
	}
	m.call(req, 1, m.Timeout)
}

// heartbeat sends a ConsumerGroupHeartbeat and applies its assignment. A revocation takes a few
// heartbeats.
func (m *rebalancer) heartbeat() bool {
	req := m.newHeartbeat()
	if m.revokeIn--; m.revokeIn < 0 && !m.stuck && len(m.owned) > len(m.assigned) {
		m.former, m.formerEpoch = without(m.owned, m.assigned), m.epoch
		m.Ownership.release(m.Env, m.former)
		m.owned, m.full = m.assigned, true
	}
	if m.full {
		m.describeSelf(req)
	}
	resp, _ := m.call(req, 1, m.Timeout).(*kmsg.ConsumerGroupHeartbeatResponse)
	if m.full = true; resp == nil || !m.ok(resp.ErrorCode) {
		return false
	}
	m.epoch, m.full = resp.MemberEpoch, false
	if resp.Assignment != nil {
		m.assigned = nil
		for _, t := range resp.Assignment.Topics {
			for _, number := range t.Partitions {
				m.assigned = append(m.assigned, actor.Part{Topic: t.TopicID, Number: number})
			}
		}
		if len(m.owned) == len(m.assigned) || m.revokeIn < 0 {
			m.revokeIn = m.Env.Rand.IntN(4)
		}
		m.owned = slices.Concat(m.assigned, without(m.owned, m.assigned))
	}
	return true
}

// describeSelf sets the fields that a member omits while they do not change.
func (m *rebalancer) describeSelf(req *kmsg.ConsumerGroupHeartbeatRequest) {
	req.RebalanceTimeoutMillis, req.ServerAssignor = int32(3*m.Session.Milliseconds()), m.assignor
	if m.stuck {
		req.RebalanceTimeoutMillis = int32(m.Session.Milliseconds())
	}
	for _, t := range m.Topics {
		req.SubscribedTopicNames = append(req.SubscribedTopicNames, t.Spec.Name)
	}
	if req.SubscribedTopicRegex = new(""); m.regex {
		req.SubscribedTopicNames, req.SubscribedTopicRegex = []string{}, new(strings.Join(req.SubscribedTopicNames, "|"))
	}
	req.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	for _, p := range m.owned {
		req.Topics = append(req.Topics, kmsg.ConsumerGroupHeartbeatRequestTopic{TopicID: p.Topic, Partitions: []int32{p.Number}})
	}
}

func without(parts, others []actor.Part) []actor.Part {
	return slices.DeleteFunc(slices.Clone(parts), func(p actor.Part) bool { return slices.Contains(others, p) })
}

// classicHeartbeat sends a Heartbeat, or joins if the member has no generation.
func (m *rebalancer) classicHeartbeat() bool {
	if m.planned > 0 && m.planned < len(m.partitions()) {
		m.abandon()
	}
	if m.epoch == 0 {
		m.joinClassic()
		return false
	}
	resp, _ := m.call(&kmsg.HeartbeatRequest{Group: m.Group, MemberID: m.id, Generation: m.epoch}, actor.AnyVersion, m.Timeout).(*kmsg.HeartbeatResponse)
	return resp != nil && m.ok(resp.ErrorCode)
}

// joinClassic joins and syncs with an eager assignor.
func (m *rebalancer) joinClassic() {
	ms := int32(m.Session.Milliseconds())
	joined, _ := m.call(&kmsg.JoinGroupRequest{
		Group: m.Group, MemberID: m.id, SessionTimeoutMillis: ms, RebalanceTimeoutMillis: ms, ProtocolType: actor.ProtocolType,
		Protocols: []kmsg.JoinGroupRequestProtocol{{Name: actor.ProtocolName, Metadata: actor.Subscription(m.Topics)}},
	}, actor.AnyVersion, m.Session+m.Timeout).(*kmsg.JoinGroupResponse)
	if joined != nil && kafka.ErrorCode(joined.ErrorCode) == kafka.ErrMemberIDRequired {
		m.id = joined.MemberID
		return
	}
	if joined == nil || !m.ok(joined.ErrorCode) {
		return
	}
	m.id = joined.MemberID
	req := &kmsg.SyncGroupRequest{Group: m.Group, MemberID: m.id, Generation: joined.Generation, ProtocolType: new(actor.ProtocolType), Protocol: new(actor.ProtocolName)}
	planned := 0
	if joined.LeaderID == m.id {
		planned = len(m.partitions())
		req.GroupAssignment, _ = actor.Plan(joined.Members, m.Topics) // the subscriptions are this package's own
	}
	synced, _ := m.call(req, actor.AnyVersion, m.Session+m.Timeout).(*kmsg.SyncGroupResponse)
	if synced == nil || !m.ok(synced.ErrorCode) {
		return
	}
	cursors, err := actor.Assigned(synced.MemberAssignment, m.Topics)
	if err != nil {
		m.Env.Recorder.Fail(m.Env.Name, fmt.Sprintf("invalid assignment in a SyncGroup response: %v", err))
	}
	for _, c := range cursors {
		m.owned = append(m.owned, actor.Part{Topic: c.Topic.ID, Number: c.Number})
	}
	m.epoch, m.planned = joined.Generation, planned
}

// commit commits an offset for each partition and reports whether all were accepted.
func (m *rebalancer) commit(parts []actor.Part, epoch int32) bool {
	req := kmsg.NewPtrOffsetCommitRequest()
	req.Group, req.MemberID, req.Generation = m.Group, m.id, epoch
	for _, p := range parts {
		t := m.Topics[slices.IndexFunc(m.Topics, func(t *actor.Topic) bool { return t.ID == p.Topic })]
		req.Topics = append(req.Topics, kmsg.OffsetCommitRequestTopic{
			Topic: t.Spec.Name, TopicID: t.ID, Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Partition: p.Number, LeaderEpoch: -1}},
		})
	}
	resp, _ := m.call(req, 9, m.Timeout).(*kmsg.OffsetCommitResponse)
	return resp != nil && !slices.ContainsFunc(resp.Topics, func(t kmsg.OffsetCommitResponseTopic) bool { return t.Partitions[0].ErrorCode != 0 })
}

// commitAsZombie repeats a commit of an earlier epoch for a partition that another member has taken
// over, as a delayed request would. The coordinator must reject it.
func (m *rebalancer) commitAsZombie() {
	if p, ok := m.Ownership.heldByOther(m.Env, m.former); ok && m.formerEpoch < m.epoch {
		if m.commit([]actor.Part{p}, m.formerEpoch) {
			m.Ownership.zombieCommitted(m.Env, p)
		}
		m.former = nil
	}
}

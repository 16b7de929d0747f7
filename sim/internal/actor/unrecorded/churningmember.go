package unrecorded

import (
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/sim/internal/actor"
)

// Protocol is a way to be a member of a group.
type Protocol string

// The protocols of a ChurningMember.
const (
	ProtocolClassic  Protocol = "classic"
	ProtocolConnect  Protocol = "connect" // classic, but the members are not consumers
	ProtocolConsumer Protocol = "consumer"
	ProtocolShare    Protocol = "share"
	ProtocolStreams  Protocol = "streams"
)

// SharedGroups describes the groups that ChurningMembers, a Committer and a GroupAdmin share. These actors are not
// recorded in the history, because the run checks their effects inside the coordinators. They stop
// changing anything at Env.Calm.
type SharedGroups struct {
	Groups []string
	Topics []*actor.Topic
	// Transient is the name of a topic that the GroupAdmin deletes and creates.
	Transient string
	// Session and Retention must equal the brokers' session timeouts and retention time for offsets.
	Session, Retention time.Duration
	Timeout            time.Duration
}

// rebalanceLong is a rebalance timeout that no run reaches.
const rebalanceLong = int32(time.Hour / time.Millisecond)

// groupClient is a client of a SharedGroups.
type groupClient struct {
	SharedGroups
	*actor.Client
	coordinators map[actor.Role]int32
}

func (v SharedGroups) attend(env *actor.Env) *groupClient {
	return &groupClient{SharedGroups: v, Client: actor.NewClient(env, v.Timeout), coordinators: map[actor.Role]int32{}}
}

// active reports whether the actor may still change anything.
func (a *groupClient) active() bool { return !a.Env.IsCalm() && !a.Env.Stopping() }

// upTo draws a duration below most.
func (a *groupClient) upTo(most time.Duration) time.Duration {
	return time.Duration(a.Env.Rand.Int64N(int64(most)))
}

// version draws a version from least to most.
func (a *groupClient) version(least, most int16) int16 {
	return least + int16(a.Env.Rand.IntN(int(most-least)+1))
}

// ask sends a request to the coordinator of a key, in a version from least to most. It returns nil if
// there is no response.
func (a *groupClient) ask(kind int8, key string, req kmsg.Request, least, most int16) kmsg.Response {
	r := actor.Role{Kind: kind, Key: key}
	node, known := a.coordinators[r]
	if !known {
		if node, known = a.FindCoordinatorOf(kind, key); !known {
			return nil
		}
	}
	delete(a.coordinators, r)
	l := a.Link(node)
	if l == nil {
		return nil
	}
	req.SetVersion(a.version(least, most))
	call := a.RecordUntil(l, req, a.Timeout, a.Env.Stop)
	if call.Err != nil {
		return nil
	}
	a.coordinators[r] = node
	a.checkGroupResponse(req, call.Resp)
	return call.Resp
}

// retriable reports whether an error code asks for a retry. It reports codes that no valid request
// may receive as failures.
func (a *groupClient) retriable(code int16) bool {
	switch kafka.ErrorCode(code) {
	case kafka.ErrNotCoordinator, kafka.ErrCoordinatorNotAvailable:
		clear(a.coordinators)
		return true
	case kafka.ErrCoordinatorLoadInProgress, kafka.ErrConcurrentTransactions:
		return true
	case kafka.ErrInvalidRequest, kafka.ErrInvalidGroupID, kafka.ErrInvalidSessionTimeout:
		a.Env.Recorder.Fail(a.Env.Name, "unexpected group error "+kafka.ErrorCode(code).Name())
	}
	return false
}

// anyTopic draws the name of a topic, which may be the transient topic.
func (a *groupClient) anyTopic() string {
	if a.Env.Rand.IntN(3) == 0 {
		return a.Transient
	}
	return actor.Pick(a.Env.Rand, a.Topics...).Spec.Name
}

// commit commits an offset in a version of at least least. Old versions may set a retention time.
func (a *groupClient) commit(group, member string, instance *string, epoch int32, least int16) {
	req := kmsg.NewPtrOffsetCommitRequest()
	req.Group, req.MemberID, req.InstanceID, req.Generation = group, member, instance, epoch
	topic := a.anyTopic()
	if topic == a.Transient {
		least = max(least, actor.CommitEpoch) // the record of an offset with a retention time has no topic ID
	} else if a.Env.Rand.IntN(2) == 0 {
		req.RetentionTimeMillis = 1 + a.upTo(a.Retention).Milliseconds()
	}
	req.Topics = []kmsg.OffsetCommitRequestTopic{{Topic: topic, Partitions: []kmsg.OffsetCommitRequestTopicPartition{
		{Partition: a.Env.Rand.Int32N(2), Offset: a.Env.Rand.Int64N(1 << 40), LeaderEpoch: -1, Metadata: &a.Env.Name},
	}}}
	if resp, ok := a.ask(actor.GroupKind, group, req, least, actor.CommitByID-1).(*kmsg.OffsetCommitResponse); ok {
		a.retriable(resp.Topics[0].Partitions[0].ErrorCode)
	}
}

// ChurningMember is a member that joins groups for a few seconds at a time, commits a few offsets, and leaves
// or dies. It often returns with the same protocol, so a static ChurningMember replaces its predecessor. It may
// change its subscription, revoke partitions late, and hesitate or die between a join and its sync.
// It may also abandon a new member ID, and commit long after its membership has ended.
type ChurningMember struct {
	SharedGroups
	Protocols []Protocol
	Static    bool
}

// visit is one membership of a ChurningMember.
type visit struct {
	*groupClient
	group    string
	protocol Protocol
	topics   []*actor.Topic
	instance *string
	id       string
	epoch    int32 // or the generation; 0 until the member has joined
	// A member of a consumer group reports owned until it has applied the assignment target.
	owned, target []kmsg.ConsumerGroupHeartbeatRequestTopic
	tasks         [3][]kmsg.TaskIDs
	crashed       bool // before its sync
}

// Run implements Actor.
func (v ChurningMember) Run(env *actor.Env) {
	a := v.attend(env)
	defer a.Close()
	var last visit
	for n := 0; a.active(); n++ {
		m := visit{groupClient: a, group: last.group, protocol: last.protocol, topics: last.topics, id: fmt.Sprint(env.Name, "-", n)}
		if n == 0 || env.Rand.IntN(3) == 0 {
			m.group, m.protocol = actor.Pick(env.Rand, v.Groups...), actor.Pick(env.Rand, v.Protocols...)
		}
		if n == 0 || env.Rand.IntN(4) == 0 {
			m.subscribe()
		}
		if v.Static && m.protocol != ProtocolShare {
			m.instance = &env.Name
		}
		if m.classic() {
			m.id = ""
		}
		m.stay(a.upTo(2 * v.Retention))
		if last = m; !m.crashed {
			a.Pause(a.upTo(actor.Pick(env.Rand, 100*time.Millisecond, v.Retention, 2*v.Retention)))
		}
		if a.oneIn(4) && a.active() {
			a.commit(m.group, m.id, nil, max(m.epoch, 1), actor.CommitStatic)
		}
	}
}

// subscribe draws a subscription.
func (m *visit) subscribe() { m.topics = actor.Pick(m.Env.Rand, m.Topics, m.Topics[:1], m.Topics[1:]) }

func (m *visit) classic() bool { return m.protocol == ProtocolClassic || m.protocol == ProtocolConnect }

// stay joins the group, and leaves it or dies after a while or after an error.
func (m *visit) stay(d time.Duration) {
	m.Env.Trace(fmt.Sprintf("visits group %s with the protocol %s", m.group, m.protocol))
	commits, restless := m.Env.Rand.IntN(4), m.Env.Rand.IntN(3) == 0
	for until := m.Env.Clock.Mono().Add(d + time.Second); m.Env.Clock.Mono() < until && m.active(); m.Pause(m.upTo(m.Session / 4)) {
		if restless && m.epoch > 0 && m.Env.Rand.IntN(2) == 0 {
			if m.subscribe(); m.classic() {
				m.epoch = 0
			}
		}
		code := m.beat()
		if m.crashed {
			m.Env.Trace(fmt.Sprintf("member %q dies before its sync", m.id))
			return
		}
		if code != 0 && !m.retriable(code) {
			m.Env.Trace(fmt.Sprintf("member %q gets %s", m.id, kafka.ErrorCode(code).Name()))
			return
		}
		if code == 0 && m.epoch > 0 && commits > 0 {
			commits--
			least := int16(actor.CommitByID - 1)
			if m.classic() {
				least = actor.CommitStatic
			}
			m.commit(m.group, m.id, m.instance, m.epoch, least)
		}
	}
	switch {
	case m.id == "" || m.Env.Rand.IntN(4) == 0 || m.classic() && m.instance != nil && m.Env.Rand.IntN(3) > 0:
		m.Env.Trace(fmt.Sprintf("member %q dies", m.id))
	case m.classic():
		m.ask(actor.GroupKind, m.group, &kmsg.LeaveGroupRequest{Group: m.group, MemberID: m.id, Members: []kmsg.LeaveGroupRequestMember{{MemberID: m.id}}}, 0, 5)
	default:
		if m.epoch = -1; m.instance != nil {
			m.epoch = actor.Pick[int32](m.Env.Rand, -1, -2, -2)
		}
		m.beat()
	}
}

// noResponse is the code of a request without a response.
const noResponse = int16(kafka.ErrCoordinatorNotAvailable)

// beat joins or sends a heartbeat, and returns the error code.
func (m *visit) beat() int16 {
	switch {
	case m.classic() && m.epoch == 0:
		return m.join()
	case m.classic():
		req := &kmsg.HeartbeatRequest{Group: m.group, MemberID: m.id, InstanceID: m.instance, Generation: m.epoch}
		if resp, ok := m.ask(actor.GroupKind, m.group, req, actor.StaticMember, 4).(*kmsg.HeartbeatResponse); ok {
			return m.rejoinAfter(resp.ErrorCode)
		}
		return noResponse
	case m.protocol == ProtocolConsumer:
		return m.beatConsumer()
	case m.protocol == ProtocolShare:
		return m.beatShare()
	}
	return m.beatStreams()
}

// rejoinAfter makes a classic member join again if the error code asks for that. It returns any other
// code.
func (m *visit) rejoinAfter(code int16) int16 {
	switch kafka.ErrorCode(code) {
	case kafka.ErrRebalanceInProgress, kafka.ErrIllegalGeneration, kafka.ErrMemberIDRequired:
		m.epoch = 0
		return 0
	}
	return code
}

// join joins and syncs with the classic protocol.
func (m *visit) join() int16 {
	kind, least := actor.ProtocolType, int16(1)
	if m.protocol == ProtocolConnect {
		kind = string(ProtocolConnect)
	}
	if m.instance != nil {
		least = 5
	}
	joined, ok := m.ask(actor.GroupKind, m.group, &kmsg.JoinGroupRequest{
		Group: m.group, MemberID: m.id, InstanceID: m.instance, ProtocolType: kind,
		SessionTimeoutMillis: int32(m.Session.Milliseconds()), RebalanceTimeoutMillis: rebalanceLong,
		Protocols: []kmsg.JoinGroupRequestProtocol{{Name: actor.ProtocolName, Metadata: actor.Subscription(m.topics)}},
	}, least, actor.JoinSkips).(*kmsg.JoinGroupResponse)
	if !ok {
		return noResponse
	}
	if joined.ErrorCode == 0 || kafka.ErrorCode(joined.ErrorCode) == kafka.ErrMemberIDRequired {
		m.id = joined.MemberID
	}
	if kafka.ErrorCode(joined.ErrorCode) == kafka.ErrMemberIDRequired && m.oneIn(6) {
		m.crashed = true
	}
	if joined.ErrorCode != 0 {
		return m.rejoinAfter(joined.ErrorCode)
	}
	if m.crashed = m.instance != nil && m.Env.Rand.IntN(5) == 0; m.crashed {
		return 0
	}
	if m.Env.Rand.IntN(2) == 0 {
		m.Pause(m.upTo(m.Session / 8))
	}
	req := &kmsg.SyncGroupRequest{Group: m.group, MemberID: m.id, InstanceID: m.instance, Generation: joined.Generation, ProtocolType: &kind, Protocol: new(actor.ProtocolName)}
	if joined.LeaderID == m.id && !joined.SkipAssignment {
		req.GroupAssignment, _ = actor.Plan(joined.Members, m.Topics) // the subscriptions are this package's own
	}
	synced, ok := m.ask(actor.GroupKind, m.group, req, actor.StaticMember, 5).(*kmsg.SyncGroupResponse)
	if !ok {
		return noResponse
	}
	if synced.ErrorCode == 0 {
		m.epoch = joined.Generation
	}
	return m.rejoinAfter(synced.ErrorCode)
}

// names returns the subscription of a consumer or share member. A member that subscribes to all topics
// includes the transient topic.
func (m *visit) names() (list []string) {
	for _, t := range m.topics {
		list = append(list, t.Spec.Name)
	}
	if len(m.topics) == len(m.Topics) {
		list = append(list, m.Transient)
	}
	return list
}

func (m *visit) beatConsumer() int16 {
	req := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	req.Group, req.MemberID, req.InstanceID, req.MemberEpoch = m.group, m.id, m.instance, m.epoch
	req.RebalanceTimeoutMillis, req.SubscribedTopicNames = rebalanceLong, m.names()
	if m.Env.Rand.IntN(2) == 0 {
		m.owned = m.target
	}
	req.Topics = append([]kmsg.ConsumerGroupHeartbeatRequestTopic{}, m.owned...)
	resp, ok := m.ask(actor.GroupKind, m.group, req, 0, 1).(*kmsg.ConsumerGroupHeartbeatResponse)
	if !ok {
		return noResponse
	}
	if resp.ErrorCode == 0 {
		m.epoch = resp.MemberEpoch
	}
	if resp.Assignment != nil {
		m.target = nil
		for _, t := range resp.Assignment.Topics {
			m.target = append(m.target, kmsg.ConsumerGroupHeartbeatRequestTopic{TopicID: t.TopicID, Partitions: t.Partitions})
		}
	}
	return resp.ErrorCode
}

func (m *visit) beatShare() int16 {
	req := &kmsg.ShareGroupHeartbeatRequest{GroupID: m.group, MemberID: m.id, MemberEpoch: m.epoch}
	if m.epoch == 0 {
		req.SubscribedTopicNames = m.names()
	}
	resp, ok := m.ask(actor.GroupKind, m.group, req, 1, 1).(*kmsg.ShareGroupHeartbeatResponse)
	if !ok {
		return noResponse
	}
	if resp.ErrorCode == 0 {
		m.epoch = resp.MemberEpoch
	}
	return resp.ErrorCode
}

func (m *visit) beatStreams() int16 {
	req := kmsg.NewPtrStreamsGroupHeartbeatRequest()
	req.Group, req.MemberID, req.InstanceID, req.MemberEpoch = m.group, m.id, m.instance, m.epoch
	if m.epoch == 0 {
		req.RebalanceTimeoutMillis, req.ProcessID = rebalanceLong, &m.Env.Name
		req.Topology = &kmsg.StreamsGroupHeartbeatRequestTopology{Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{
			{SubtopologyID: actor.StatelessSubtopology, SourceTopics: []string{m.Topics[0].Spec.Name}},
		}}
	}
	held := func(role int) []kmsg.TaskIDs { return append([]kmsg.TaskIDs{}, m.tasks[role]...) }
	req.ActiveTasks, req.StandbyTasks, req.WarmupTasks = held(0), held(1), held(2)
	resp, ok := m.ask(actor.GroupKind, m.group, req, 0, 1).(*kmsg.StreamsGroupHeartbeatResponse)
	if !ok {
		return noResponse
	}
	if resp.ErrorCode == 0 {
		m.epoch = resp.MemberEpoch
	}
	if resp.ErrorCode == 0 && resp.ActiveTasks != nil {
		m.tasks = [...][]kmsg.TaskIDs{resp.ActiveTasks, resp.StandbyTasks, resp.WarmupTasks}
	}
	return resp.ErrorCode
}

package unrecorded

import (
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/sim/internal/actor"
)

// RandomMember joins groups for a moment, changes its settings, and often breaks the rules of its protocol. It loses
// responses, sends stale epochs, shares instance IDs, and stalls. The audits of the coordinator check each response.
type RandomMember struct {
	// SharedGroups.Groups lists the groups that the member usually joins.
	SharedGroups
	Protocol Protocol
	// Others lists the groups of other protocols, which the member rarely tries to join.
	Others []string
	// Names lists the topics that a RandomAdmin changes.
	Names []string
	// Salt chooses the topologies of streams groups. It must be the same for all members.
	Salt  uint64
	Every time.Duration // mean time between requests
}

// Migrating is the group in which static RandomMembers switch between the classic and the consumer protocol when they
// restart.
const Migrating = "mixed"

// randomClient is the client of a RandomMember.
type randomClient struct {
	*groupClient
	member RandomMember
	known  map[string]kmsg.MetadataResponseTopic
}

// membership is one membership of a RandomMember.
type membership struct {
	*randomClient
	protocol       Protocol
	group, id      string
	instance, rack *string
	epoch          int32 // or the generation; 0 until the member has joined
	previous       int32
	names          []string
	veteran        bool // the client has been a member before, so its group probably exists
	// step sends the member's next request, and returns its error code.
	step func() int16
}

// Run implements Actor.
func (r RandomMember) Run(env *actor.Env) {
	c := &randomClient{groupClient: r.attend(env), member: r}
	defer c.Close()
	c.learnTopics()
	m := &membership{randomClient: c}
	for n := 0; c.active(); n++ {
		if c.oneIn(3) {
			c.learnTopics()
		}
		m = c.nextStint(m, fmt.Sprint(env.Name, "-", n))
		m.run()
		c.Pause(c.upTo(actor.Pick(env.Rand, r.Every, r.Every, r.Session)))
		if c.oneIn(4) && c.active() {
			m.actAsZombie()
		}
	}
}

func (a *groupClient) oneIn(n int) bool { return a.Env.Rand.IntN(n) == 0 }

// someOf draws a list of one to three names, which may repeat.
func (a *groupClient) someOf(names []string) (list []string) {
	for range 1 + a.Env.Rand.IntN(3) {
		list = append(list, actor.Pick(a.Env.Rand, names...))
	}
	return list
}

// learnTopics looks up the IDs and the partitions of the topics.
func (c *randomClient) learnTopics() {
	req := &kmsg.MetadataRequest{}
	for _, name := range c.member.Names {
		req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	if resp, ok := c.ask(actor.GroupKind, c.Groups[0], req, 12, 12).(*kmsg.MetadataResponse); ok {
		c.known = map[string]kmsg.MetadataResponseTopic{}
		for _, t := range resp.Topics {
			c.known[*t.Topic] = t
		}
	}
}

// nextStint draws a membership. A static member often returns with the settings of its predecessor.
func (c *randomClient) nextStint(last *membership, id string) *membership {
	draw := c.Env.Rand
	m := &membership{randomClient: c, id: id, group: last.group, instance: last.instance, rack: last.rack, names: last.names, veteran: last.veteran || last.epoch != 0}
	if last.instance == nil || c.oneIn(3) || c.Groups[0] == ShortLived {
		m.group, m.instance, m.rack = actor.Pick(draw, c.Groups...), actor.Pick(draw, nil, nil, nil, &c.Env.Name, new("i0"), new("i1")), nil
		if c.oneIn(10) {
			m.group = actor.Pick(draw, c.member.Others...)
		}
		m.subscribe()
	} else if c.oneIn(3) {
		m.subscribe()
	}
	if c.oneIn(8) && last.id != "" {
		m.id = last.id
	}
	if m.protocol = c.member.Protocol; m.group == Migrating && m.instance != nil && m.instance == last.instance {
		if last.protocol == ProtocolConsumer {
			m.protocol = ProtocolClassic
		} else if last.protocol == ProtocolClassic && c.oneIn(2) {
			m.protocol = ProtocolConsumer
		}
	}
	switch m.protocol {
	case ProtocolConsumer:
		m.step = newConsumerStint(m).beat
	case ProtocolShare:
		m.step, m.instance = m.beatShare, nil
	case ProtocolStreams:
		m.step = newStreamsStint(m).beat
	default:
		m.step, m.id = newClassicStint(m).beat, ""
	}
	return m
}

// subscribe draws a subscription and a rack. In some periods, all members have the same subscription, or no racks.
func (m *membership) subscribe() {
	period := uint64(m.Env.Clock.Mono().Sub(0)/(3*time.Second)) + m.member.Salt
	if m.names, m.rack = m.member.Names, nil; period%2 == 0 {
		m.names = m.someOf(m.member.Names)
	}
	if (m.member.Protocol == ProtocolClassic || m.member.Protocol == ProtocolConsumer) && m.oneIn(16) {
		m.names = actor.Pick(m.Env.Rand, []string{}, []string{"missing"})
	}
	if period/2%3 > 0 {
		m.rack = new(actor.Pick(m.Env.Rand, "r0", "r1", "r2"))
	}
}

// run sends requests until the member leaves, dies or is rejected.
func (m *membership) run() {
	for n := m.Env.Rand.IntN(40); n >= 0 && m.active(); n-- {
		if m.oneIn(16) {
			m.subscribe()
		}
		switch code := m.step(); kafka.ErrorCode(code) {
		case kafka.ErrNone, kafka.ErrCoordinatorLoadInProgress:
		case kafka.ErrFencedMemberEpoch, kafka.ErrIllegalGeneration, kafka.ErrRebalanceInProgress, kafka.ErrMemberIDRequired:
			m.epoch = 0
		case kafka.ErrUnsupportedAssignor, kafka.ErrInvalidRegularExpression, kafka.ErrStreamsInvalidTopology:
			m.Env.Recorder.Fail(m.Env.Name, "unexpected group error "+kafka.ErrorCode(code).Name())
		default:
			if !m.retriable(code) && !m.oneIn(3) {
				return
			}
		}
		if m.oneIn(5) {
			m.useOffsets()
		}
		m.Pause(m.upTo(2 * m.member.Every))
	}
	if !m.oneIn(5) {
		if m.epoch = -1; m.instance != nil && !m.oneIn(3) {
			m.epoch = -2
		}
		m.step()
	}
}

// actAsZombie continues a membership that has ended. Its group may have been deleted, or may have another type.
func (m *membership) actAsZombie() {
	m.epoch = max(m.epoch, m.previous+1, 1)
	m.useOffsets()
	m.step()
}

// sentEpoch returns the member's epoch, or rarely another one.
func (m *membership) sentEpoch() int32 {
	if m.epoch > 0 && m.oneIn(24) {
		return max(actor.Pick(m.Env.Rand, m.previous, m.previous, m.epoch-1, m.epoch+1), 1)
	}
	return m.epoch
}

// sentInstance returns the member's instance ID, or rarely another one.
func (m *membership) sentInstance() *string {
	if m.epoch != 0 && m.oneIn(40) {
		return new(actor.Pick(m.Env.Rand, "i0", "i1"))
	}
	return m.instance
}

// receives reports whether the member acts on a successful response, and adopts its epoch if so.
func (m *membership) receives(code int16, epoch int32) bool {
	if code != 0 || m.oneIn(12) {
		return false
	}
	if epoch != m.epoch {
		m.previous, m.epoch = m.epoch, epoch
	}
	return true
}

// sometimes returns value in a join and in one of four other requests, and otherwise the zero value.
func sometimes[T any](m *membership, value T) (out T) {
	if m.epoch == 0 || m.oneIn(4) {
		return value
	}
	return out
}

func (m *membership) beatShare() int16 {
	req := &kmsg.ShareGroupHeartbeatRequest{GroupID: m.group, MemberID: m.id, MemberEpoch: m.sentEpoch(), RackID: sometimes(m, m.rack), SubscribedTopicNames: sometimes(m, m.names)}
	resp, ok := m.ask(actor.GroupKind, m.group, req, 1, 1).(*kmsg.ShareGroupHeartbeatResponse)
	if !ok {
		return noResponse
	}
	m.receives(resp.ErrorCode, resp.MemberEpoch)
	return resp.ErrorCode
}

// consumerStint is a membership with the consumer protocol.
type consumerStint struct {
	*membership
	regex         string
	assignor      *string
	slow          int // the member applies its assignment in one of this many heartbeats
	owned, target []kmsg.ConsumerGroupHeartbeatRequestTopic
}

func newConsumerStint(m *membership) *consumerStint {
	c := &consumerStint{membership: m, slow: actor.Pick(m.Env.Rand, 1, 1, 2, 3, 20), assignor: actor.Pick(m.Env.Rand, nil, nil, nil, new("uniform"), new("range"))}
	if m.oneIn(4) {
		c.changeRegex()
	}
	return c
}

func (m *consumerStint) changeRegex() {
	if m.regex = actor.Pick(m.Env.Rand, "", "", "x.", "x[01]", "x1|x2{1,2}", "x"); m.regex != "" && m.oneIn(2) {
		m.names = []string{}
	}
}

func (m *consumerStint) beat() int16 {
	if m.oneIn(24) {
		m.changeRegex()
	}
	if m.oneIn(m.slow) {
		m.owned = m.target
	}
	if m.epoch == 0 {
		m.owned, m.target = nil, nil
	}
	req := &kmsg.ConsumerGroupHeartbeatRequest{
		Group: m.group, MemberID: m.id, MemberEpoch: m.sentEpoch(), InstanceID: m.sentInstance(), RackID: sometimes(m.membership, m.rack), RebalanceTimeoutMillis: -1,
		SubscribedTopicNames: sometimes(m.membership, m.names), SubscribedTopicRegex: sometimes(m.membership, &m.regex), ServerAssignor: sometimes(m.membership, m.assignor),
	}
	if sometimes(m.membership, true) {
		req.RebalanceTimeoutMillis = actor.Pick[int32](m.Env.Rand, 300, 500)
	}
	if m.epoch == 0 || !m.oneIn(3) {
		req.Topics = append([]kmsg.ConsumerGroupHeartbeatRequestTopic{}, m.owned...)
	}
	least, most := int16(1), int16(1)
	if m.epoch == 0 && m.regex == "" && m.oneIn(6) {
		req.MemberID, least, most = "", 0, 0
	}
	resp, ok := m.ask(actor.GroupKind, m.group, req, least, most).(*kmsg.ConsumerGroupHeartbeatResponse)
	if !ok {
		return noResponse
	}
	if m.receives(resp.ErrorCode, resp.MemberEpoch) && resp.Assignment != nil {
		m.id, m.target = *resp.MemberID, nil
		for _, t := range resp.Assignment.Topics {
			m.target = append(m.target, kmsg.ConsumerGroupHeartbeatRequestTopic{TopicID: t.TopicID, Partitions: t.Partitions})
		}
	}
	return resp.ErrorCode
}

// useOffsets commits or fetches offsets as a member, often with an earlier epoch.
func (m *membership) useOffsets() {
	epoch := actor.Pick(m.Env.Rand, m.epoch, m.epoch, m.previous, m.previous, m.epoch-1, m.epoch+1, -1)
	topics := slices.Concat(m.names, m.names, m.member.Names)
	switch {
	case m.oneIn(4):
		m.fetchAny(m.group, actor.Pick(m.Env.Rand, &m.id, &m.id, &m.id, nil), epoch)
	case m.oneIn(12):
		m.commitAnyInTransaction(m.anyCommit(m.group, actor.Pick(m.Env.Rand, m.id, m.id, m.id, ""), m.sentInstance(), epoch, topics))
	default:
		m.ask(actor.GroupKind, m.group, m.anyCommit(m.group, m.id, m.sentInstance(), epoch, topics), actor.Pick[int16](m.Env.Rand, 2, 7, 9, 9), actor.CommitByID)
	}
}

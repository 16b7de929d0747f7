package workload

import (
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
)

// RandomMember joins groups for a moment, changes its settings, and often breaks the rules of its protocol. It loses
// responses, sends stale epochs, shares instance IDs, and stalls. The audits of the coordinator check each response.
type RandomMember struct {
	// Venue.Groups lists the groups that the member usually joins.
	Venue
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

// roamer is the client of a RandomMember.
type roamer struct {
	*attendee
	member RandomMember
	known  map[string]kmsg.MetadataResponseTopic
}

// stint is one membership of a RandomMember.
type stint struct {
	*roamer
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
func (r RandomMember) Run(env *Env) {
	c := &roamer{attendee: r.attend(env), member: r}
	defer c.close()
	c.learnTopics()
	m := &stint{roamer: c}
	for n := 0; c.active(); n++ {
		if c.oneIn(3) {
			c.learnTopics()
		}
		m = c.nextStint(m, fmt.Sprint(env.Name, "-", n))
		m.run()
		c.pause(c.upTo(pick(env.Rand, r.Every, r.Every, r.Session)))
		if c.oneIn(4) && c.active() {
			m.actAsZombie()
		}
	}
}

func (a *attendee) oneIn(n int) bool { return a.env.Rand.IntN(n) == 0 }

// someOf draws a list of one to three names, which may repeat.
func (a *attendee) someOf(names []string) (list []string) {
	for range 1 + a.env.Rand.IntN(3) {
		list = append(list, pick(a.env.Rand, names...))
	}
	return list
}

// learnTopics looks up the IDs and the partitions of the topics.
func (c *roamer) learnTopics() {
	req := &kmsg.MetadataRequest{}
	for _, name := range c.member.Names {
		req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	if resp, ok := c.ask(groupKind, c.Groups[0], req, 12, 12).(*kmsg.MetadataResponse); ok {
		c.known = map[string]kmsg.MetadataResponseTopic{}
		for _, t := range resp.Topics {
			c.known[*t.Topic] = t
		}
	}
}

// nextStint draws a membership. A static member often returns with the settings of its predecessor.
func (c *roamer) nextStint(last *stint, id string) *stint {
	draw := c.env.Rand
	m := &stint{roamer: c, id: id, group: last.group, instance: last.instance, rack: last.rack, names: last.names, veteran: last.veteran || last.epoch != 0}
	if last.instance == nil || c.oneIn(3) || c.Groups[0] == ShortLived {
		m.group, m.instance, m.rack = pick(draw, c.Groups...), pick(draw, nil, nil, nil, &c.env.Name, new("i0"), new("i1")), nil
		if c.oneIn(10) {
			m.group = pick(draw, c.member.Others...)
		}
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
func (m *stint) subscribe() {
	period := uint64(m.env.Clock.Mono().Sub(0)/(3*time.Second)) + m.member.Salt
	if m.names, m.rack = m.member.Names, nil; period%2 == 0 {
		m.names = m.someOf(m.member.Names)
	}
	if (m.member.Protocol == ProtocolClassic || m.member.Protocol == ProtocolConsumer) && m.oneIn(16) {
		m.names = pick(m.env.Rand, []string{}, []string{"missing"})
	}
	if period/2%3 > 0 {
		m.rack = new(pick(m.env.Rand, "r0", "r1", "r2"))
	}
}

// run sends requests until the member leaves, dies or is rejected.
func (m *stint) run() {
	for n := m.env.Rand.IntN(40); n >= 0 && m.active(); n-- {
		if m.oneIn(16) {
			m.subscribe()
		}
		switch code := m.step(); kafka.ErrorCode(code) {
		case kafka.ErrNone, kafka.ErrCoordinatorLoadInProgress:
		case kafka.ErrFencedMemberEpoch, kafka.ErrIllegalGeneration, kafka.ErrRebalanceInProgress, kafka.ErrMemberIDRequired:
			m.epoch = 0
		case kafka.ErrUnsupportedAssignor, kafka.ErrInvalidRegularExpression, kafka.ErrStreamsInvalidTopology:
			m.env.Recorder.Fail(m.env.Name, "unexpected group error "+kafka.ErrorCode(code).Name())
		default:
			if !m.retriable(code) && !m.oneIn(3) {
				return
			}
		}
		if m.oneIn(5) {
			m.useOffsets()
		}
		m.pause(m.upTo(2 * m.member.Every))
	}
	if !m.oneIn(5) {
		if m.epoch = -1; m.instance != nil && !m.oneIn(3) {
			m.epoch = -2
		}
		m.step()
	}
}

// actAsZombie continues a membership that has ended. Its group may have been deleted, or may have another type.
func (m *stint) actAsZombie() {
	m.epoch = max(m.epoch, m.previous+1, 1)
	m.useOffsets()
	m.step()
}

// sentEpoch returns the member's epoch, or rarely another one.
func (m *stint) sentEpoch() int32 {
	if m.epoch > 0 && m.oneIn(24) {
		return max(pick(m.env.Rand, m.previous, m.previous, m.epoch-1, m.epoch+1), 1)
	}
	return m.epoch
}

// sentInstance returns the member's instance ID, or rarely another one.
func (m *stint) sentInstance() *string {
	if m.epoch != 0 && m.oneIn(40) {
		return new(pick(m.env.Rand, "i0", "i1"))
	}
	return m.instance
}

// receives reports whether the member acts on a successful response, and adopts its epoch if so.
func (m *stint) receives(code int16, epoch int32) bool {
	if code != 0 || m.oneIn(12) {
		return false
	}
	if epoch != m.epoch {
		m.previous, m.epoch = m.epoch, epoch
	}
	return true
}

// sometimes returns value in a join and in one of four other requests, and otherwise the zero value.
func sometimes[T any](m *stint, value T) (out T) {
	if m.epoch == 0 || m.oneIn(4) {
		return value
	}
	return out
}

func (m *stint) beatShare() int16 {
	req := &kmsg.ShareGroupHeartbeatRequest{GroupID: m.group, MemberID: m.id, MemberEpoch: m.sentEpoch(), RackID: sometimes(m, m.rack), SubscribedTopicNames: sometimes(m, m.names)}
	resp, ok := m.ask(groupKind, m.group, req, 1, 1).(*kmsg.ShareGroupHeartbeatResponse)
	if !ok {
		return noResponse
	}
	m.receives(resp.ErrorCode, resp.MemberEpoch)
	return resp.ErrorCode
}

// consumerStint is a membership with the consumer protocol.
type consumerStint struct {
	*stint
	regex         string
	assignor      *string
	slow          int // the member applies its assignment in one of this many heartbeats
	owned, target []kmsg.ConsumerGroupHeartbeatRequestTopic
}

func newConsumerStint(m *stint) *consumerStint {
	c := &consumerStint{stint: m, slow: pick(m.env.Rand, 1, 1, 2, 3, 20), assignor: pick(m.env.Rand, nil, nil, nil, new("uniform"), new("range"))}
	if m.oneIn(4) {
		c.changeRegex()
	}
	return c
}

func (m *consumerStint) changeRegex() {
	if m.regex = pick(m.env.Rand, "", "", "x.", "x[01]", "x1|x2{1,2}", "x"); m.regex != "" && m.oneIn(2) {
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
		Group: m.group, MemberID: m.id, MemberEpoch: m.sentEpoch(), InstanceID: m.sentInstance(), RackID: sometimes(m.stint, m.rack), RebalanceTimeoutMillis: -1,
		SubscribedTopicNames: sometimes(m.stint, m.names), SubscribedTopicRegex: sometimes(m.stint, &m.regex), ServerAssignor: sometimes(m.stint, m.assignor),
	}
	if sometimes(m.stint, true) {
		req.RebalanceTimeoutMillis = pick[int32](m.env.Rand, 300, 500)
	}
	if m.epoch == 0 || !m.oneIn(3) {
		req.Topics = append([]kmsg.ConsumerGroupHeartbeatRequestTopic{}, m.owned...)
	}
	least, most := int16(1), int16(1)
	if m.epoch == 0 && m.regex == "" && m.oneIn(6) {
		req.MemberID, least, most = "", 0, 0
	}
	resp, ok := m.ask(groupKind, m.group, req, least, most).(*kmsg.ConsumerGroupHeartbeatResponse)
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
func (m *stint) useOffsets() {
	epoch := pick(m.env.Rand, m.epoch, m.epoch, m.previous, m.previous, m.epoch-1, m.epoch+1, -1)
	topics := slices.Concat(m.names, m.names, m.member.Names)
	switch {
	case m.oneIn(4):
		m.fetchAny(m.group, pick(m.env.Rand, &m.id, &m.id, &m.id, nil), epoch)
	case m.oneIn(12):
		m.commitAnyInTransaction(m.anyCommit(m.group, pick(m.env.Rand, m.id, m.id, m.id, ""), m.sentInstance(), epoch, topics))
	default:
		m.ask(groupKind, m.group, m.anyCommit(m.group, m.id, m.sentInstance(), epoch, topics), pick[int16](m.env.Rand, 2, 7, 9, 9), commitByID)
	}
}

package classic

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/coordinator/group/internal/core"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/coord"
	"github.com/moldau/moldau/internal/base/invariant"
)

// State is the lifecycle state of a group. The names match Kafka's.
//
//	Empty ──join──▶ PreparingRebalance ──all joined, or timeout──▶ CompletingRebalance
//	  ▲                 ▲       │                                        │      │
//	  └──none rejoined──┼───────┘                                        │      │
//	                    ├──────────leave, expiry, new join───────────────┘      │
//	                    └──────────the same──────────────── Stable ◀──leader's sync
type State uint8

const (
	// Empty means that the group has no members. It may have offsets.
	Empty State = iota
	// PreparingRebalance means that the coordinator is waiting for the members to rejoin.
	PreparingRebalance
	// CompletingRebalance means that a generation has started and the coordinator is waiting for
	// the leader's assignment.
	CompletingRebalance
	// Stable means that the generation has its assignment.
	Stable
	// Dead means that the group was deleted.
	Dead

	// States is the number of states.
	States = iota
)

func (s State) String() string {
	return [...]string{"Empty", "PreparingRebalance", "CompletingRebalance", "Stable", "Dead"}[s]
}

// ConsumerProtocolType is the protocol type of groups of consumers.
const ConsumerProtocolType = "consumer"

// Group is a group that uses the classic protocol. A group without a protocol type only stores the
// offsets of consumers that assign their partitions manually.
type Group struct {
	m          *Type
	id         string
	state      State
	previous   State
	stateSince int64 // wall time in ms of the last state change, or -1 if unknown
	generation int32

	protocolType string  // "" until the first member joins
	protocol     *string // the selected assignor; nil if the generation has no members
	leader       string  // member ID, or ""

	members []*member // in join order
	byID    map[string]*member
	static  map[string]string      // instance ID to member ID
	pending map[string]*core.Timer // member IDs that were issued but not yet used to join
	support map[string]int         // number of members that support each protocol

	awaitingJoin int // number of members with a waiting JoinGroup
	unsynced     int // number of members that have not sent SyncGroup in this generation

	// newMemberAdded extends the initial rebalance of an empty group.
	newMemberAdded                 bool
	initialDelay, initialRemaining time.Duration
	phaseKind                      timerKind
	phase                          core.Timer // timeout of the join or sync phase

	// subscribed is the set of topics that the members subscribe to. It is nil if the subscriptions
	// are unknown, because the members are not consumers or their metadata cannot be decoded.
	subscribed map[string]struct{}
}

// member is a member of a group. Invariant: join and sync are never both set.
type member struct {
	id, clientID, clientHost string
	instanceID               *string
	sessionTimeout           int32 // ms
	rebalanceTimeout         int32 // ms
	protocols                []protocol
	assignment               []byte
	isNew                    bool // has not received its first JoinGroup response
	needsSync                bool
	join, sync               *coord.Request // the waiting request, or nil
	session                  core.Timer
}

// bytes returns the size of the member's instance ID, protocol names and protocol metadata.
func (mb *member) bytes() (n int) {
	if mb.instanceID != nil {
		n = len(*mb.instanceID)
	}
	for i := range mb.protocols {
		n += len(mb.protocols[i].name) + len(mb.protocols[i].metadata)
	}
	return n
}

// protocol is an assignor that a member supports, with its metadata.
type protocol struct {
	name     string
	metadata []byte
}

func protocolsOf(list []kmsg.JoinGroupRequestProtocol) []protocol {
	out := make([]protocol, len(list))
	for i := range list {
		out[i] = protocol{list[i].Name, list[i].Metadata}
	}
	return out
}

// supports reports whether a member with the given protocols can join. It must share at least one
// protocol with all current members.
func (g *Group) supports(protocolType string, list []kmsg.JoinGroupRequestProtocol) bool {
	if g.state == Empty {
		return protocolType != "" && len(list) > 0
	}
	if g.protocolType != protocolType {
		return false
	}
	for i := range list {
		if n := g.support[list[i].Name]; n > 0 && n == len(g.members) {
			return true
		}
	}
	return len(g.members) == 0 && len(list) > 0
}

// matches reports whether list equals the member's current protocols and metadata.
func (mb *member) matches(list []kmsg.JoinGroupRequestProtocol) bool {
	if len(list) != len(mb.protocols) {
		return false
	}
	for i := range list {
		if list[i].Name != mb.protocols[i].name || !slices.Equal(list[i].Metadata, mb.protocols[i].metadata) {
			return false
		}
	}
	return true
}

// metadata returns the member's metadata for the named protocol.
func (mb *member) metadata(name string) []byte {
	for i := range mb.protocols {
		if mb.protocols[i].name == name {
			return mb.protocols[i].metadata
		}
	}
	return nil
}

// add adds a member. Its member ID and instance ID must not be in the group yet.
func (g *Group) add(mb *member, protocolType string) {
	_, dup := g.byID[mb.id]
	invariant.Check(!dup, "group %q: member %q added twice", g.id, mb.id)
	if g.byID == nil {
		g.byID, g.support = make(map[string]*member), make(map[string]int)
	}
	if len(g.members) == 0 {
		g.protocolType = protocolType
	}
	if g.leader == "" {
		g.leader = mb.id
	}
	if mb.instanceID != nil {
		if g.static == nil {
			g.static = make(map[string]string)
		}
		g.static[*mb.instanceID] = mb.id
	}
	g.members = append(g.members, mb)
	g.byID[mb.id] = mb
	g.countSupport(mb, 1)
	delete(g.pending, mb.id)
}

// remove removes a member. The caller must complete the member's waiting requests first.
func (g *Group) remove(mb *member) {
	invariant.Check(mb.join == nil && mb.sync == nil, "group %q: member %q removed with a waiting request", g.id, mb.id)
	g.members = slices.DeleteFunc(g.members, func(other *member) bool { return other == mb })
	delete(g.byID, mb.id)
	g.countSupport(mb, -1)
	if mb.instanceID != nil {
		delete(g.static, *mb.instanceID)
	}
	g.setNeedsSync(mb, false)
	mb.session.Stop()
	if g.leader == mb.id {
		g.leader = ""
		if len(g.members) > 0 {
			g.leader = g.members[0].id
		}
	}
}

func (g *Group) countSupport(mb *member, by int) {
	g.m.MemberBytes += by * mb.bytes()
	for i := range mb.protocols {
		name := mb.protocols[i].name
		if slices.ContainsFunc(mb.protocols[:i], func(p protocol) bool { return p.name == name }) {
			continue
		}
		if g.support[name] += by; g.support[name] == 0 {
			delete(g.support, name)
		}
	}
}

func (g *Group) setNeedsSync(mb *member, owes bool) {
	if mb.needsSync == owes {
		return
	}
	mb.needsSync = owes
	if owes {
		g.unsynced++
	} else {
		g.unsynced--
	}
}

// allJoined reports whether all members, including pending members, have joined in the join phase.
func (g *Group) allJoined() bool {
	return g.awaitingJoin == len(g.members) && len(g.pending) == 0
}

// rebalanceTimeout returns the longest rebalance timeout of the members.
func (g *Group) rebalanceTimeout() time.Duration {
	var most int32
	for _, mb := range g.members {
		most = max(most, mb.rebalanceTimeout)
	}
	return time.Duration(most) * time.Millisecond
}

// selectProtocol selects the protocol by vote. Each member votes for its first protocol that all
// members support. The leader's preference breaks ties.
func (g *Group) selectProtocol() string {
	votes := make(map[string]int)
	for _, mb := range g.members {
		for i := range mb.protocols {
			if name := mb.protocols[i].name; g.support[name] == len(g.members) {
				votes[name]++
				break
			}
		}
	}
	best, most := "", 0
	for _, p := range g.byID[g.leader].protocols {
		if n := votes[p.name]; n > most {
			best, most = p.name, n
		}
	}
	invariant.Check(most > 0, "group %q: no protocol is supported by all %d members", g.id, len(g.members))
	return best
}

// check finds the member that a request names. It returns UNKNOWN_MEMBER_ID if there is no such
// member, and FENCED_INSTANCE_ID if another member has taken over the instance ID.
func (g *Group) check(memberID string, instanceID *string) (*member, kafka.ErrorCode) {
	if instanceID != nil {
		current, ok := g.static[*instanceID]
		if !ok {
			return nil, kafka.ErrUnknownMemberID
		}
		if current != memberID {
			return nil, kafka.ErrFencedInstanceID
		}
	}
	mb := g.byID[memberID]
	if mb == nil {
		return nil, kafka.ErrUnknownMemberID
	}
	return mb, kafka.ErrNone
}

// SubscribedTo reports whether the members subscribe to topic. A consumer group with unknown
// subscriptions is treated as subscribing to every topic.
func (g *Group) SubscribedTo(topic string) bool {
	if g.subscribed == nil {
		return g.protocolType == ConsumerProtocolType
	}
	_, ok := g.subscribed[topic]
	return ok
}

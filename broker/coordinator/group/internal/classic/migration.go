package classic

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/coord"
)

// Member describes a member for a migration between group types.
type Member struct {
	ID                   string
	InstanceID           *string
	ClientID, ClientHost string
	// SessionTimeout and RebalanceTimeout are in milliseconds.
	SessionTimeout, RebalanceTimeout int32
	Protocols                        []kmsg.JoinGroupRequestProtocol
	// Subscription is the metadata of the group's protocol. Adopt ignores it.
	Subscription []byte
	Assignment   []byte
}

// Members returns the members in join order.
func (g *Group) Members() (out []Member) {
	for _, mb := range g.members {
		one := Member{
			ID: mb.id, InstanceID: mb.instanceID, ClientID: mb.clientID, ClientHost: mb.clientHost,
			SessionTimeout: mb.sessionTimeout, RebalanceTimeout: mb.rebalanceTimeout,
			Subscription: mb.protocols[0].metadata, Assignment: mb.assignment,
		}
		for _, p := range mb.protocols {
			one.Protocols = append(one.Protocols, kmsg.JoinGroupRequestProtocol{Name: p.name, Metadata: p.metadata})
			if g.protocol != nil && p.name == *g.protocol {
				one.Subscription = p.metadata
			}
		}
		out = append(out, one)
	}
	return out
}

// FailWaiting fails all waiting JoinGroup and SyncGroup requests with code.
func (g *Group) FailWaiting(code kafka.ErrorCode) {
	g.m.failSyncs(g, code)
	for _, mb := range g.members {
		if mb.join != nil {
			g.m.Reply(mb.join, joinError(mb.id, code))
			mb.join = nil
			g.awaitingJoin--
		}
	}
}

// Adopt prepares a stable group of consumers and returns its record. The group exists, and replaces
// any group with its ID, once the caller has called create. ok is false if the members share no
// protocol or their metadata exceeds the limit.
//
// If departed is not empty, the record has an additional member with that ID, and create starts a
// rebalance without that member.
func (m *Type) Adopt(id string, generation int32, members []Member, departed string) (rec coord.Record, create func(), ok bool) {
	scratch := &Type{} // counts the metadata until the group exists
	g := &Group{m: scratch, id: id, state: Stable, previous: CompletingRebalance, stateSince: m.Now.Wall, generation: generation}
	for _, from := range members {
		g.add(&member{
			id: from.ID, instanceID: from.InstanceID, clientID: from.ClientID, clientHost: from.ClientHost,
			sessionTimeout: from.SessionTimeout, rebalanceTimeout: from.RebalanceTimeout,
			protocols: protocolsOf(from.Protocols), assignment: from.Assignment, session: m.sessionTimer(g, from.ID),
		}, ConsumerProtocolType)
	}
	if !g.supports(ConsumerProtocolType, members[0].Protocols) || m.MemberBytes+scratch.MemberBytes > m.memberBytesMax() {
		return rec, nil, false
	}
	g.protocol = new(g.selectProtocol())
	g.subscribed = g.subscribedTopics()
	stored := *g
	if first := g.members[0]; departed != "" {
		stored.members = append(slices.Clip(g.members), &member{
			id: departed, sessionTimeout: first.sessionTimeout, rebalanceTimeout: first.rebalanceTimeout, protocols: first.protocols,
		})
	}
	return stored.Record(), func() {
		g.m = m
		m.MemberBytes += scratch.MemberBytes
		m.GroupsIn[Stable]++
		m.Groups.Put(id, g)
		for _, mb := range g.members {
			m.touch(mb)
		}
		if departed != "" {
			m.prepareRebalance(g, "the group returned to the classic protocol")
		}
	}, true
}

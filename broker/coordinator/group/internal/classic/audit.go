package classic

import (
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/coordinator/group/internal/core"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/internal/base/invariant"
)

// Stored implements core.AuditedGroup. The log has no rebalances, and only the metadata of the selected protocol.
func (g *Group) Stored() ([]any, bool) {
	if g.state != Stable && g.state != Empty || g.state == Empty && g.protocolType == "" {
		return nil, g.state == Empty
	}
	out := []any{g.state, g.generation, g.protocolType, g.protocol, g.leader, g.subscribed, g.subscribed == nil}
	if g.state == Empty {
		out = append(out, g.stateSince)
	}
	for _, mb := range g.members {
		out = append(out, mb.id, mb.instanceID, mb.clientID, mb.clientHost, mb.sessionTimeout, mb.metadata(*g.protocol), mb.assignment)
		if mb.rebalanceTimeout < 0 {
			out = append(out, mb.sessionTimeout)
		} else {
			out = append(out, mb.rebalanceTimeout)
		}
	}
	return out, true
}

// View implements core.AuditedGroup.
func (g *Group) View() core.View {
	v := core.View{
		Listing: core.Listing{Type: "classic", ProtocolType: g.protocolType, State: g.state.String()}, Members: map[string]core.MemberView{},
		Timers: slices.AppendSeq([]*core.Timer{&g.phase}, maps.Values(g.pending)), //det:ok used as a set
	}
	for _, mb := range g.members {
		v.Members[mb.id] = core.MemberView{InstanceID: mb.instanceID, Epoch: g.generation, Classic: true, Session: &mb.session, SessionTimeout: core.Millis(mb.sessionTimeout)}
		v.Timers = append(v.Timers, &mb.session)
		if mb.join != nil || mb.sync != nil {
			v.Waiting++
		}
	}
	if g.state == Empty && g.protocolType != "" {
		v.EmptySince = g.stateSince
	}
	topics, known := g.decodedTopics()
	v.Topics, v.TopicsUnknown = topics, !known
	return v
}

// decodedTopics returns the subscriptions of the current generation, if they are known.
func (g *Group) decodedTopics() (topics []string, known bool) {
	if g.protocolType != "consumer" || g.state == PreparingRebalance {
		return nil, false
	}
	for _, mb := range g.members {
		r := kafka.NewReader(mb.metadata(*g.protocol)) // all versions, including future ones, start with the topics
		version, n := r.Int16(), r.Int32()
		for ; n > 0 && !r.Bad(); n-- {
			topics = append(topics, string(r.Take(int(r.Int16()))))
		}
		if r.Bad() || version < 0 || n < 0 {
			return nil, false
		}
	}
	slices.Sort(topics)
	return slices.Compact(topics), true
}

// AuditState implements core.AuditedGroup.
func (g *Group) AuditState() {
	err := g.Verify()
	invariant.Check(err == nil, "group %q: %v", g.id, err)
	static, support := map[string]string{}, map[string]int{}
	for _, mb := range g.members {
		if mb.instanceID != nil {
			core.Require(g.id, static[*mb.instanceID] == "", "an instance ID has one member")
			static[*mb.instanceID] = mb.id
		}
		for _, name := range slices.Compact(slices.Sorted(slices.Values(mb.protocolNames()))) {
			support[name]++
		}
		core.Require(g.id, mb.join == nil || g.state == PreparingRebalance, "joins wait only in the join phase")
		core.Require(g.id, mb.sync == nil || g.state == CompletingRebalance && mb.id != g.leader && !mb.needsSync, "syncs wait only for the leader")
		core.Require(g.id, !mb.needsSync || g.state != PreparingRebalance, "the join phase expects no sync")
		core.Require(g.id, !mb.isNew || mb.join != nil, "a new member waits for its join")
		core.Require(g.id, g.pending[mb.id] == nil, "a member is not pending")
	}
	for _, t := range g.pending { //det:ok only checks
		core.Require(g.id, t.Armed(), "an unused member ID expires")
	}
	core.Want(g.id, "the index of the members", []any{len(g.byID), g.static, g.support}, []any{len(g.members), static, support})
	rebalancing := g.state == PreparingRebalance || g.state == CompletingRebalance
	core.Want(g.id, "the existence of a phase timer", g.phase.Armed(), rebalancing || g.unsynced > 0)
	core.Require(g.id, g.state != PreparingRebalance || g.previous == Empty || len(g.pending) > 0 || g.awaitingJoin < len(g.members),
		"the join phase ends when all members have joined")
	core.Require(g.id, len(g.members) > 0 || g.leader == "" && g.state != Stable && g.state != CompletingRebalance, "a generation has members")
	if topics, known := g.decodedTopics(); known {
		core.Want(g.id, "the subscription", []any{g.subscribed != nil, slices.Sorted(maps.Keys(g.subscribed))}, []any{true, topics}) //det:ok sorted
	} else if g.state != PreparingRebalance {
		core.Require(g.id, g.SubscribedTo("") == (g.protocolType == "consumer"), "consumers with unreadable subscriptions may use any topic")
	}
}

func (mb *member) protocolNames() (names []string) {
	for _, p := range mb.protocols {
		names = append(names, p.name)
	}
	return names
}

// AuditBytes compares MemberBytes with the members of all groups.
func (m *Type) AuditBytes(groups []core.Group) {
	n := 0
	for _, g := range groups {
		if g, ok := g.(*Group); ok {
			core.Require(g.id, g.m == m, "a group belongs to its coordinator")
			for _, mb := range g.members {
				if mb.instanceID != nil {
					n += len(*mb.instanceID)
				}
				for _, p := range mb.protocols {
					n += len(p.name) + len(p.metadata)
				}
			}
		}
	}
	core.Want("", "the size of the member metadata", m.MemberBytes, n)
}

// AuditReply compares a successful response with the group.
func (m *Type) AuditReply(req kmsg.Request, resp kmsg.Response) {
	switch r := resp.(type) {
	case *kmsg.JoinGroupResponse:
		// A join that a consumer group has handled has no leader.
		if g := m.find(req.(*kmsg.JoinGroupRequest).Group); g != nil && r.ErrorCode == 0 && r.LeaderID != "" && g.state != PreparingRebalance && g.generation == r.Generation {
			g.auditJoined(req.(*kmsg.JoinGroupRequest), r)
		}
	case *kmsg.SyncGroupResponse:
		asked := req.(*kmsg.SyncGroupRequest)
		if g := m.find(asked.Group); g != nil && r.ErrorCode == 0 {
			mb := g.byID[asked.MemberID]
			core.Want(g.id, "a sync", []any{g.state, asked.Generation, r.ProtocolType, r.Protocol, r.MemberAssignment}, []any{Stable, g.generation, &g.protocolType, g.protocol, mb.assignment})
			m.WantDeadline(g.id, "the session after a sync", &mb.session, core.Millis(mb.sessionTimeout))
		}
	case *kmsg.DescribeGroupsResponse:
		ids := req.(*kmsg.DescribeGroupsRequest).Groups
		core.Want("", "the number of described groups", len(r.Groups), len(ids))
		for i, id := range ids {
			m.auditDescribed(id, r.Groups[i], r.Version)
		}
	}
}

func (g *Group) auditJoined(req *kmsg.JoinGroupRequest, r *kmsg.JoinGroupResponse) {
	core.Require(g.id, g.byID[r.MemberID] != nil && (req.MemberID == "" || req.MemberID == r.MemberID), "a join returns its member")
	core.Want(g.id, "the protocol of a join", []any{r.ProtocolType, r.Protocol}, []any{&g.protocolType, g.protocol})
	leads, returned := r.MemberID == g.leader, g.state == Stable && req.MemberID == ""
	core.Want(g.id, "SkipAssignment", r.SkipAssignment, leads && returned && r.Version >= 9)
	if leads && returned && r.Version < 9 { // KIP-814
		core.Require(g.id, r.LeaderID != r.MemberID && len(r.Members) == 0, "a static leader that returns does not assign")
		return
	}
	var want []kmsg.JoinGroupResponseMember
	for i := 0; leads && i < len(g.members); i++ {
		mb := g.members[i]
		metadata := mb.protocols[slices.Index(mb.protocolNames(), *g.protocol)].metadata
		want = append(want, kmsg.JoinGroupResponseMember{MemberID: mb.id, InstanceID: mb.instanceID, ProtocolMetadata: metadata})
	}
	core.Want(g.id, "the leader and the members of a join", []any{r.LeaderID, r.Members}, []any{g.leader, want})
}

func (m *Type) auditDescribed(id string, got kmsg.DescribeGroupsResponseGroup, version int16) {
	g := m.find(id)
	if g == nil {
		core.Want(id, "the description", []any{got.Group, got.State, got.ErrorCode != 0}, []any{id, "Dead", version >= 6})
		return
	}
	want := kmsg.DescribeGroupsResponseGroup{Group: id, State: g.state.String(), ProtocolType: g.protocolType, AuthorizedOperations: core.OperationsUnknown}
	for _, mb := range g.members {
		one := kmsg.DescribeGroupsResponseGroupMember{MemberID: mb.id, InstanceID: mb.instanceID, ClientID: mb.clientID, ClientHost: mb.clientHost, MemberAssignment: mb.assignment}
		if g.state == Stable {
			want.Protocol, one.ProtocolMetadata = *g.protocol, mb.metadata(*g.protocol)
		}
		want.Members = append(want.Members, one)
	}
	core.Want(id, "the description", got, want)
}

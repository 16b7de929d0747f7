package consumer

import (
	"cmp"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/coordinator/group/internal/classic"
	"github.com/moldau/moldau/broker/coordinator/group/internal/core"
	"github.com/moldau/moldau/broker/coordinator/group/internal/modern"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/coord"
)

// A member that uses the classic protocol takes part in a consumer group through these requests. Its
// generation is its member epoch. JoinGroup reports its partitions and reconciles it, SyncGroup
// returns its assignment, and Heartbeat makes it rejoin when it must take another step. The member is
// never the leader.

// handleJoin handles JoinGroup.
func (g *Group) handleJoin(req *coord.Request, r *kmsg.JoinGroupRequest) {
	resp := kmsg.NewPtrJoinGroupResponse()
	resp.Generation, resp.MemberID = -1, r.MemberID
	if resp.ErrorCode = int16(g.join(req, r, resp)); resp.ErrorCode != 0 {
		g.m.Reply(req, resp)
		return
	}
	g.m.ReplyCommitted(req, resp)
}

func (g *Group) join(req *coord.Request, r *kmsg.JoinGroupRequest, resp *kmsg.JoinGroupResponse) kafka.ErrorCode {
	if code := g.m.classic.CheckJoin(r); code != kafka.ErrNone {
		return code
	}
	id := cmp.Or(r.MemberID, req.Random.String())
	switch set := g.settings(); {
	case len(id) > core.StringMax:
		return kafka.ErrUnknownMemberID
	case !set.Upgrade && !set.Downgrade:
		return kafka.ErrInconsistentGroupProtocol
	case g.checkRoom(id, r.InstanceID) != nil:
		return kafka.ErrGroupMaxSizeReached
	case !g.supports(r):
		return kafka.ErrInconsistentGroupProtocol
	case r.MemberID == "" && r.InstanceID == nil && r.Version >= 4:
		resp.MemberID = id
		return kafka.ErrMemberIDRequired
	}
	u, f := g.admitClassic(id, r)
	if f != nil {
		return f.code
	}
	subscription, ok := decodeSubscription(r.Protocols[0].Metadata)
	if !ok {
		return kafka.ErrInconsistentGroupProtocol
	}
	u.profile.mergeClassic(classic.Member{
		InstanceID: r.InstanceID, ClientID: req.ClientID, ClientHost: req.ClientHost,
		SessionTimeout: r.SessionTimeoutMillis, RebalanceTimeout: r.RebalanceTimeoutMillis, Protocols: r.Protocols,
	}, subscription)
	if f := g.check(&u); f != nil {
		return f.code
	}
	mb, replacesLast := u.member, u.replaces != nil && u.replaces.classic == nil && g.classics == len(g.members)-1
	resubscribed := g.apply(&u)
	g.touch(mb)
	mb.deadline.Stop()
	g.m.After(&mb.syncDeadline, core.Millis(mb.rebalanceTimeout))
	defer g.settle()
	// A downgrade leaves an outdated target to the rebalance of the classic group.
	if !replacesLast || !g.mayDowngrade(len(g.members)) {
		if f := g.updateTarget(); f != nil {
			return f.code
		}
	}
	g.reconcile(mb, g.claimOf(subscription), resubscribed)
	resp.MemberID, resp.Generation = id, mb.epoch
	resp.ProtocolType, resp.Protocol = new(classic.ConsumerProtocolType), new(r.Protocols[0].Name)
	if replacesLast {
		g.downgradeAfterReplacement(u.replaces)
	}
	return kafka.ErrNone
}

// supports reports whether a joining member shares a protocol with all classic members.
func (g *Group) supports(r *kmsg.JoinGroupRequest) bool {
	return r.ProtocolType == classic.ConsumerProtocolType &&
		slices.ContainsFunc(r.Protocols, func(p kmsg.JoinGroupRequestProtocol) bool { return g.protocols[p.Name] == g.classics })
}

// admitClassic finds or creates the member that sent a JoinGroup. It does not change the group.
func (g *Group) admitClassic(id string, r *kmsg.JoinGroupRequest) (update, *failure) {
	if r.InstanceID == nil || r.MemberID == "" {
		return g.joining(id, g.staticMember(r.InstanceID))
	}
	mb, f := g.member(id, r.InstanceID)
	if f != nil {
		return update{}, f
	}
	return updateOf(mb), nil
}

// mergeClassic applies the fields of a classic member.
func (p *profile) mergeClassic(from classic.Member, subscription *kmsg.ConsumerMemberMetadata) {
	p.clientID, p.clientHost, p.instanceID = from.ClientID, from.ClientHost, cmp.Or(from.InstanceID, p.instanceID)
	p.topics, p.regex, p.rebalanceTimeout = sortedSet(subscription.Topics), "", from.RebalanceTimeout
	p.classic = &classicProfile{sessionTimeout: from.SessionTimeout, protocols: from.Protocols}
	if text(subscription.Rack) != "" {
		p.rack = subscription.Rack
	}
}

// claimOf returns the partitions that a classic member reports. A member with an eager assignor has
// revoked all its partitions before it joins.
func (g *Group) claimOf(subscription *kmsg.ConsumerMemberMetadata) claim {
	c := claim{}
	for _, t := range subscription.OwnedPartitions {
		if id, ok := g.m.Cluster.ID(t.Topic); ok {
			c = append(c, kmsg.ConsumerGroupHeartbeatRequestTopic{TopicID: id, Partitions: t.Partitions})
		}
	}
	return c
}

// classicMember returns the classic member that a request names, if the generation is its epoch.
func (g *Group) classicMember(id string, instanceID *string, generation int32) (*member, kafka.ErrorCode) {
	switch mb, f := g.member(id, instanceID); {
	case f != nil:
		return nil, f.code
	case mb.classic == nil:
		return nil, kafka.ErrUnknownMemberID
	case mb.epoch != generation:
		return nil, kafka.ErrIllegalGeneration
	default:
		return mb, kafka.ErrNone
	}
}

// requireRejoin limits the time in which a classic member must rejoin.
func (g *Group) requireRejoin(mb *member) kafka.ErrorCode {
	if !mb.deadline.Armed() {
		g.m.After(&mb.deadline, core.Millis(mb.rebalanceTimeout))
	}
	return kafka.ErrRebalanceInProgress
}

// dropClassicDeadlines stops waiting for the JoinGroup and the SyncGroup of a member that switches to
// the consumer protocol. The member must still finish its revocation.
func (g *Group) dropClassicDeadlines(mb *member, rebalanceTimeout int32) {
	mb.syncDeadline.Stop()
	mb.deadline.Stop()
	if len(mb.revoking) > 0 {
		g.m.After(&mb.deadline, core.Millis(rebalanceTimeout))
	}
}

// handleSync handles SyncGroup.
func (g *Group) handleSync(req *coord.Request, r *kmsg.SyncGroupRequest) {
	resp := kmsg.NewPtrSyncGroupResponse()
	mb, code := g.classicMember(r.MemberID, r.InstanceID, r.Generation)
	switch {
	case r.Version >= 5 && (r.ProtocolType == nil || r.Protocol == nil):
		code = kafka.ErrInconsistentGroupProtocol
	case code != kafka.ErrNone:
	case r.ProtocolType != nil && *r.ProtocolType != classic.ConsumerProtocolType, r.Protocol != nil && *r.Protocol != mb.classic.protocols[0].Name:
		code = kafka.ErrInconsistentGroupProtocol
	case mb.epoch < g.target.Epoch && mb.phase != phaseUnrevoked:
		code = g.requireRejoin(mb)
	default:
		mb.syncDeadline.Stop()
		g.touch(mb)
		resp.ProtocolType, resp.Protocol, resp.MemberAssignment = r.ProtocolType, r.Protocol, g.encodeAssignment(mb)
	}
	resp.ErrorCode = int16(code)
	g.m.ReplyCommitted(req, resp)
}

// handleClassicHeartbeat handles Heartbeat. It writes no records, so it makes the member rejoin if the
// group needs a new epoch or a new target.
func (g *Group) handleClassicHeartbeat(req *coord.Request, r *kmsg.HeartbeatRequest) {
	mb, code := g.classicMember(r.MemberID, r.InstanceID, r.Generation)
	if code == kafka.ErrNone {
		g.touch(mb)
		if mb.epoch < g.target.Epoch || mb.phase == phaseUnrevoked || mb.phase == phaseUnreleased && !g.awaitsRelease(mb) || g.targetDue() || g.topicsOutdated() {
			code = g.requireRejoin(mb)
		}
	}
	g.m.Reply(req, &kmsg.HeartbeatResponse{ErrorCode: int16(code)})
}

// awaitsRelease reports whether another member owns a partition of the member's target.
func (g *Group) awaitsRelease(mb *member) bool {
	return slices.ContainsFunc(g.target.Members[mb.id], func(p modern.Partition) bool {
		return g.owners[p] != nil && g.owners[p] != mb
	})
}

// handleLeave handles LeaveGroup. Administrators also use it to remove members of either protocol.
func (g *Group) handleLeave(req *coord.Request, r *kmsg.LeaveGroupRequest) {
	resp := kmsg.NewPtrLeaveGroupResponse()
	if r.Version < 3 {
		r.Members = []kmsg.LeaveGroupRequestMember{{MemberID: r.MemberID}}
	}
	var leaving []*member
	seen := make(map[*member]bool)
	for _, who := range r.Members {
		result := kmsg.LeaveGroupResponseMember{MemberID: who.MemberID, InstanceID: who.InstanceID}
		if holder := g.staticMember(who.InstanceID); holder != nil && who.MemberID == "" {
			who.MemberID = holder.id
		}
		if mb, f := g.member(who.MemberID, who.InstanceID); f != nil {
			result.ErrorCode = int16(f.code)
		} else if !seen[mb] {
			seen[mb], leaving = true, append(leaving, mb)
		}
		resp.Members = append(resp.Members, result)
	}
	if r.Version < 3 {
		resp.ErrorCode, resp.Members = resp.Members[0].ErrorCode, nil
	}
	if len(leaving) > 0 {
		g.remove("left", leaving...)
	}
	g.m.ReplyCommitted(req, resp)
}

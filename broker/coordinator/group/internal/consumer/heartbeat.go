package consumer

import (
	"cmp"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/coordinator/group/internal/classic"
	"github.com/moldau/moldau/broker/coordinator/group/internal/core"
	"github.com/moldau/moldau/broker/coordinator/group/internal/modern"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/coord"
)

type heartbeat = kmsg.ConsumerGroupHeartbeatRequest

// handleHeartbeat handles ConsumerGroupHeartbeat (key 68), versions 0 and 1. Version 1 adds regular
// expressions and requires the client to generate its member ID (KIP-1082). A field that is null, or
// -1, has not changed since the previous heartbeat.
func (m *Type) handleHeartbeat(req *coord.Request, r *heartbeat) {
	resp := kmsg.NewPtrConsumerGroupHeartbeatResponse()
	f := m.validate(r)
	switch {
	case f != nil:
	case r.MemberEpoch < 0:
		f = m.leave(r, resp)
	default:
		f = m.heartbeat(req, r, resp)
	}
	if f != nil {
		resp.ErrorCode, resp.ErrorMessage = int16(f.code), f.message
	}
	// An error also waits, because a member acts on its removal.
	m.ReplyCommitted(req, resp)
}

// validate checks the fields of a heartbeat that do not depend on the group.
func (m *Type) validate(r *heartbeat) *failure {
	if !m.enabled() {
		return &failure{code: kafka.ErrUnsupportedVersion}
	}
	if problem := invalidField(r); problem != "" {
		return &failure{kafka.ErrInvalidRequest, new(problem)}
	}
	if supported := m.Cluster.GroupSettings("").Consumer.Assignors; r.ServerAssignor != nil && !slices.Contains(supported, *r.ServerAssignor) {
		return fail(kafka.ErrUnsupportedAssignor, "ServerAssignor %.255s is not supported. Supported assignors: %s.", *r.ServerAssignor, strings.Join(supported, ", "))
	}
	return nil
}

// invalidField returns the message for the first invalid field, or "".
func invalidField(r *heartbeat) string {
	blank := func(s *string) bool { return s != nil && strings.TrimSpace(*s) == "" }
	joins := r.MemberEpoch == modern.EpochJoin
	switch {
	case blank(&r.MemberID) && (r.Version >= 1 || r.MemberEpoch > 0 || r.MemberEpoch == modern.EpochLeave):
		return "MemberId can't be empty."
	case blank(&r.Group):
		return "GroupId can't be empty."
	case blank(r.InstanceID):
		return "InstanceId can't be empty."
	case blank(r.RackID):
		return "RackId can't be empty."
	case joins && r.RebalanceTimeoutMillis == -1:
		return "RebalanceTimeoutMs must be provided in first request."
	case joins && (r.Topics == nil || len(r.Topics) > 0):
		return "TopicPartitions must be empty when (re-)joining."
	case joins && r.SubscribedTopicNames == nil && r.SubscribedTopicRegex == nil:
		return "Either SubscribedTopicNames or SubscribedTopicRegex must be non-null when (re-)joining."
	case r.MemberEpoch == modern.EpochLeaveStatic && r.InstanceID == nil:
		return "InstanceId can't be null."
	case r.MemberEpoch < modern.EpochLeaveStatic:
		return "MemberEpoch is invalid."
	case max(len(r.Group), len(r.MemberID), len(text(r.InstanceID)), len(text(r.RackID)), len(text(r.SubscribedTopicRegex))) > core.StringMax:
		return "GroupId, MemberId, InstanceId, RackId and SubscribedTopicRegex can't be longer than 32767 bytes."
	}
	return ""
}

// heartbeat handles a heartbeat of a member that joins or stays.
func (m *Type) heartbeat(req *coord.Request, r *heartbeat, resp *kmsg.ConsumerGroupHeartbeatResponse) *failure {
	g, create, f := m.groupFor(r)
	if f != nil {
		return f
	}
	if r.MemberID == "" {
		r.MemberID = req.Random.String()
	}
	u, f := g.admit(r)
	if f != nil {
		return f
	}
	u.profile.merge(req, r)
	if f := g.check(&u); f != nil {
		return f
	}
	if create != nil {
		create()
	}
	mb, before := u.member, u.member.assigned
	if mb.classic != nil {
		g.dropClassicDeadlines(mb, u.profile.rebalanceTimeout)
	}
	resubscribed := g.apply(&u)
	g.touch(mb)
	g.resolveIfDue(mb, req.Caller)
	defer g.settle()
	if f := g.updateTarget(); f != nil {
		return f
	}
	g.reconcile(mb, r.Topics, resubscribed)

	resp.MemberID, resp.MemberEpoch = &r.MemberID, mb.epoch
	resp.HeartbeatIntervalMillis = int32(g.settings().HeartbeatInterval.Milliseconds())
	// A member sends all fields when it may have missed a response.
	full := r.RebalanceTimeoutMillis != -1 && (r.SubscribedTopicNames != nil || r.SubscribedTopicRegex != nil) && r.Topics != nil
	if full || r.MemberEpoch != mb.epoch && r.MemberEpoch != u.epoch || !sameGrants(before, mb.assigned) {
		resp.Assignment = &kmsg.ConsumerGroupHeartbeatResponseAssignment{}
		for _, t := range mb.assigned.partitions().Topics() {
			resp.Assignment.Topics = append(resp.Assignment.Topics, kmsg.ConsumerGroupHeartbeatResponseAssignmentTopic{TopicID: t.ID, Partitions: t.Partitions})
		}
	}
	return nil
}

// sameGrants compares two sets. It takes constant time if they are the same slice.
func sameGrants(a, b owned) bool {
	return len(a) == len(b) && (len(a) == 0 || &a[0] == &b[0] || slices.Equal(a, b))
}

// groupFor returns the group of a heartbeat. If the heartbeat creates the group or upgrades a classic
// group, the group exists only after the caller has called create.
func (m *Type) groupFor(r *heartbeat) (g *Group, create func(), f *failure) {
	existing := m.Groups.Find(r.Group)
	if g, ok := existing.(*Group); ok {
		return g, nil, nil
	}
	old, isClassic := existing.(*classic.Group)
	switch {
	case r.MemberEpoch != modern.EpochJoin || existing != nil && !isClassic:
		return nil, nil, m.notFound(r.Group, "Consumer group %s not found.")
	case isClassic && old.State() != classic.Empty:
		return m.upgrade(r.Group, old)
	}
	g = m.newGroup(r.Group)
	return g, func() {
		m.TakeOver(g.id, core.TypeClassic)
		g.register()
	}, nil
}

// admit finds or creates the member that sent a heartbeat. It does not change the group.
func (g *Group) admit(r *heartbeat) (update, *failure) {
	if f := g.checkRoom(r.MemberID, r.InstanceID); f != nil {
		return update{}, f
	}
	if r.MemberEpoch == modern.EpochJoin {
		holder := g.staticMember(r.InstanceID)
		if holder != nil && holder.classic == nil && holder.epoch != modern.EpochLeaveStatic && holder.id != r.MemberID {
			return update{}, fail(kafka.ErrUnreleasedInstanceID, "Static member %s with instance id %s cannot join the group because the instance id is owned by %s member.", r.MemberID, *r.InstanceID, holder.id)
		}
		return g.joining(r.MemberID, holder)
	}
	mb, f := g.member(r.MemberID, r.InstanceID)
	if f != nil {
		return update{}, f
	}
	// The previous epoch is valid if the response with the current epoch was lost.
	if r.MemberEpoch != mb.epoch && (r.MemberEpoch != mb.previousEpoch || r.MemberEpoch > mb.epoch || !claim(r.Topics).within(mb.assigned)) {
		relation := "smaller"
		if r.MemberEpoch > mb.epoch {
			relation = "greater"
		}
		return update{}, fail(kafka.ErrFencedMemberEpoch, "The consumer group member has a %s member epoch (%d) than the one known by the group coordinator (%d). The member must abandon all its partitions and rejoin.", relation, r.MemberEpoch, mb.epoch)
	}
	return updateOf(mb), nil
}

// merge applies the fields that a heartbeat sets.
func (p *profile) merge(req *coord.Request, r *heartbeat) {
	p.clientID, p.clientHost, p.classic = req.ClientID, req.ClientHost, nil
	p.instanceID, p.rack, p.assignor = cmp.Or(r.InstanceID, p.instanceID), cmp.Or(r.RackID, p.rack), cmp.Or(r.ServerAssignor, p.assignor)
	if r.RebalanceTimeoutMillis != -1 {
		p.rebalanceTimeout = r.RebalanceTimeoutMillis
	}
	if r.SubscribedTopicNames != nil {
		p.topics = sortedSet(r.SubscribedTopicNames)
	}
	if r.SubscribedTopicRegex != nil {
		p.regex = *r.SubscribedTopicRegex
	}
}

// leave handles a heartbeat with a negative epoch. A static member that intends to return keeps its
// partitions until its session expires.
func (m *Type) leave(r *heartbeat, resp *kmsg.ConsumerGroupHeartbeatResponse) *failure {
	g := m.find(r.Group)
	if g == nil {
		return m.notFound(r.Group, "Group %s not found.")
	}
	mb, f := g.member(r.MemberID, r.InstanceID)
	if f != nil {
		return f
	}
	resp.MemberID, resp.MemberEpoch = &r.MemberID, r.MemberEpoch
	if r.MemberEpoch == modern.EpochLeave {
		g.remove("left", mb)
		return nil
	}
	next := mb.progress
	next.epoch, next.assigned, next.revoking = modern.EpochLeaveStatic, grantAll(mb.assigned.partitions(), 0), nil
	g.setProgress(mb, next)
	mb.deadline.Stop()
	g.settle()
	return nil
}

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

// The audits of this file decode the embedded protocol with package kmsg, which the coordinator does not use for that.

// upgradable reports false if the group is a classic group whose members may prevent an upgrade.
func (t *transition) upgradable() bool {
	return t.m.classic.MemberBytes < 1<<14 && !slices.ContainsFunc(t.upgraded, func(from classic.Member) bool {
		var s kmsg.ConsumerMemberMetadata
		var a kmsg.ConsumerMemberAssignment
		return s.ReadFrom(from.Subscription) != nil || s.Version < 0 || len(from.Assignment) > 0 && (a.ReadFrom(from.Assignment) != nil || a.Version < 0 || len(a.UserData) > 0)
	})
}

// partitionsIn returns the partitions of existing topics in an encoded assignment.
func (t *transition) partitionsIn(encoded []byte) (out modern.Assignment) {
	var a kmsg.ConsumerMemberAssignment
	_ = a.ReadFrom(encoded) // an empty assignment has no partitions
	core.Require(t.id, len(a.UserData) == 0, "a group with a custom assignor does not migrate")
	for _, topic := range a.Topics {
		if id, ok := t.m.Cluster.ID(topic.Topic); ok {
			out = out.Append(id, topic.Partitions)
		}
	}
	return modern.NewAssignment(out)
}

// classicProfileOf returns the profile of a classic member with the given subscription.
func classicProfileOf(old profile, from classic.Member) (profile, kmsg.ConsumerMemberMetadata) {
	var s kmsg.ConsumerMemberMetadata
	_ = s.ReadFrom(from.Subscription) // the coordinator has accepted it
	if s.Rack != nil && *s.Rack != "" {
		old.rack = s.Rack
	}
	return profile{
		instanceID: cmp.Or(from.InstanceID, old.instanceID), rack: old.rack, assignor: old.assignor, clientID: from.ClientID, clientHost: from.ClientHost,
		topics: sortedSet(s.Topics), rebalanceTimeout: from.RebalanceTimeout, classic: &classicProfile{from.SessionTimeout, from.Protocols},
	}, s
}

// upgrade turns the state before the step into the consumer group that the classic group must become.
func (t *transition) upgrade() {
	core.Want(t.id, "the number of requests that an upgrade fails", len(t.m.Out.Immediate), t.view.Waiting)
	for _, reply := range t.m.Out.Immediate {
		core.Want(t.id, "the error of a request that an upgrade fails", classic.ErrorOf(reply.Response), kafka.ErrRebalanceInProgress)
	}
	if t.epoch, t.target.Epoch = t.generation, t.generation; t.generation == 0 {
		t.epoch, t.target.Epoch = 2, 1
	} else if t.rebalancing {
		t.epoch++
	}
	for _, from := range t.upgraded {
		target := t.partitionsIn(from.Assignment)
		mb := &member{id: from.ID, progress: progress{epoch: t.target.Epoch, previousEpoch: t.target.Epoch}}
		for _, p := range target {
			mb.assigned = append(mb.assigned, grant{p, t.target.Epoch})
		}
		mb.profile, _ = classicProfileOf(profile{}, from)
		t.members[mb.id] = mb
		t.target.Set(mb.id, target)
	}
	t.hash = modern.FreshHash(t.m.Cluster, t.allTopics())
}

// checkDowngraded compares the members of the new classic group with the state before the step.
func (t *transition) checkDowngraded(except string) {
	g := t.m.Groups.Find(t.id).(*classic.Group)
	core.Require(t.id, g.Generation() >= t.epoch, "the epoch becomes the generation")
	for _, mb := range g.View().Members { //det:ok only checks
		t.m.WantDeadline(t.id, "the session after a downgrade", mb.Session, mb.SessionTimeout)
	}
	for _, got := range g.Members() {
		if mb := t.members[got.ID]; got.ID != except {
			core.Want(t.id, "a member after a downgrade",
				[]any{got.InstanceID, got.ClientID, got.SessionTimeout, got.RebalanceTimeout, got.Protocols, t.partitionsIn(got.Assignment)},
				[]any{mb.instanceID, mb.clientID, mb.classic.sessionTimeout, mb.rebalanceTimeout, mb.classic.protocols, mb.assigned.partitions().Existing(t.m.Cluster)})
		}
	}
}

// joinCode returns the error with which the group rejects a valid JoinGroup request.
func (t *transition) joinCode(r *kmsg.JoinGroupRequest) kafka.ErrorCode {
	set := t.settings()
	shares := slices.ContainsFunc(r.Protocols, func(p kmsg.JoinGroupRequestProtocol) bool {
		return !slices.ContainsFunc(modern.SortedKeys(t.members), func(id string) bool {
			return t.members[id].classic != nil && !slices.Contains(t.members[id].classic.names(), p.Name)
		})
	})
	switch {
	case !set.Upgrade && !set.Downgrade:
		return kafka.ErrInconsistentGroupProtocol
	case t.members[r.MemberID] == nil && t.view.Holder(r.InstanceID) == "" && len(t.members) >= set.MaxSize:
		return kafka.ErrGroupMaxSizeReached
	case r.ProtocolType != "consumer" || !shares:
		return kafka.ErrInconsistentGroupProtocol
	case r.MemberID == "" && r.InstanceID == nil && r.Version >= 4:
		return kafka.ErrMemberIDRequired
	case r.MemberID != "" && r.InstanceID != nil:
		return t.view.Identify(r.MemberID, r.InstanceID)
	}
	return kafka.ErrNone
}

func (t *transition) checkJoin(req *coord.Request, r *kmsg.JoinGroupRequest, resp *kmsg.JoinGroupResponse) {
	var s kmsg.ConsumerMemberMetadata
	if len(r.AppendTo(nil)) > 1<<14 || t.m.classic.CheckJoin(r) != kafka.ErrNone || len(r.Protocols) == 0 || s.ReadFrom(r.Protocols[0].Metadata) != nil || s.Version < 0 {
		return
	}
	if core.Want(t.id, "the result of a join", resp.ErrorCode, t.joinCode(r)); resp.ErrorCode != 0 {
		core.Require(t.id, len(t.m.Out.Records) == 0 && (resp.MemberID != "" || resp.ErrorCode != int16(kafka.ErrMemberIDRequired)), "a rejected join changes nothing")
		return
	}
	core.Want(t.id, "a join", []any{resp.LeaderID, resp.ProtocolType, resp.Protocol, len(t.m.Out.Replies)}, []any{"", new("consumer"), &r.Protocols[0].Name, 1})
	old, replaced := t.predecessor(resp.MemberID, r.InstanceID, r.MemberID == "")
	last := replaced != "" && !slices.ContainsFunc(modern.SortedKeys(t.members), func(id string) bool { return (t.members[id].classic == nil) != (id == replaced) })
	g := t.m.find(t.id)
	core.Want(t.id, "the need to downgrade", g == nil, last && t.settings().Downgrade && len(t.members) <= t.m.classic.Config.MaxSize)
	if g == nil {
		core.Require(t.id, t.epoch == t.target.Epoch || t.m.ViewOf(t.id).State != "Stable", "a downgrade continues a rebalance")
		t.checkDowngraded(resp.MemberID)
		return
	}
	mb := g.members[resp.MemberID]
	want, _ := classicProfileOf(old.profile, classic.Member{
		InstanceID: r.InstanceID, ClientID: req.ClientID, ClientHost: req.ClientHost, SessionTimeout: r.SessionTimeoutMillis,
		RebalanceTimeout: r.RebalanceTimeoutMillis, Protocols: r.Protocols, Subscription: r.Protocols[0].Metadata,
	})
	core.Want(t.id, "a member after its join", []any{mb.profile, mb.epoch, mb.deadline.Armed()}, []any{want, resp.Generation, false})
	reported := claim{}
	for _, topic := range s.OwnedPartitions {
		id, _ := t.m.Cluster.ID(topic.Topic)
		reported = append(reported, kmsg.ConsumerGroupHeartbeatRequestTopic{TopicID: id, Partitions: topic.Partitions})
	}
	t.checkUpdate(g, mb, &old, replaced, reported)
	t.m.WantDeadline(t.id, "the session", &mb.session, core.Millis(r.SessionTimeoutMillis))
	t.m.WantDeadline(t.id, "the sync", &mb.syncDeadline, core.Millis(r.RebalanceTimeoutMillis))
}

// classicCode returns the error for a request of a classic member.
func (t *transition) classicCode(id string, instanceID *string, generation int32) kafka.ErrorCode {
	switch code := t.view.Identify(id, instanceID); {
	case code != kafka.ErrNone:
		return code
	case t.members[id].classic == nil:
		return kafka.ErrUnknownMemberID
	case t.members[id].epoch != generation:
		return kafka.ErrIllegalGeneration
	}
	return kafka.ErrNone
}

// checkRejoin requires that a member that must rejoin has a deadline, and that later requests do not extend it.
func (t *transition) checkRejoin(mb *member) kafka.ErrorCode {
	timeout := core.Millis(mb.rebalanceTimeout)
	if at, armed := t.members[mb.id].deadline.Deadline(); armed {
		timeout = at.Sub(t.m.Now.Mono)
	}
	t.m.WantDeadline(t.id, "the next join", &mb.deadline, timeout)
	return kafka.ErrRebalanceInProgress
}

func (t *transition) checkSync(r *kmsg.SyncGroupRequest, resp *kmsg.SyncGroupResponse) {
	want, mb := t.classicCode(r.MemberID, r.InstanceID, r.Generation), t.m.find(t.id).members[r.MemberID]
	switch {
	case r.Version >= 5 && (r.ProtocolType == nil || r.Protocol == nil):
		want = kafka.ErrInconsistentGroupProtocol
	case want != kafka.ErrNone:
	case *cmp.Or(r.ProtocolType, new("consumer")) != "consumer" || r.Protocol != nil && *r.Protocol != mb.classic.names()[0]:
		want = kafka.ErrInconsistentGroupProtocol
	case mb.phase != phaseUnrevoked && mb.epoch < t.target.Epoch:
		want = t.checkRejoin(mb)
	default:
		core.Want(t.id, "a sync", []any{t.partitionsIn(resp.MemberAssignment), resp.Protocol, mb.syncDeadline.Armed()}, []any{mb.assigned.partitions().Existing(t.m.Cluster), r.Protocol, false})
		assignment, subscription := kafka.NewReader(resp.MemberAssignment), kafka.NewReader(mb.classic.protocols[0].Metadata)
		core.Want(t.id, "the version of an assignment", assignment.Int16(), min(max(subscription.Int16(), 0), 3))
		t.m.WantDeadline(t.id, "the session", &mb.session, core.Millis(mb.classic.sessionTimeout))
	}
	core.Want(t.id, "the result of a sync", resp.ErrorCode, want)
}

func (t *transition) checkClassicHeartbeat(r *kmsg.HeartbeatRequest, resp *kmsg.HeartbeatResponse) {
	want := t.classicCode(r.MemberID, r.InstanceID, r.Generation)
	if mb := t.m.find(t.id).members[r.MemberID]; want == kafka.ErrNone {
		t.m.WantDeadline(t.id, "the session", &mb.session, core.Millis(mb.classic.sessionTimeout))
		core.WantUnmoved(t.id, "the sync", &mb.syncDeadline, &t.members[mb.id].syncDeadline)
		blocked := slices.ContainsFunc(t.target.Members[mb.id], func(p modern.Partition) bool { return t.heldByOther(mb.id, p) })
		outdated := t.target.Epoch < t.epoch && t.target.Rested(t.m.Step, t.settings().AssignmentInterval) || t.hash != modern.FreshHash(t.m.Cluster, t.allTopics())
		if outdated || mb.epoch < t.target.Epoch || mb.phase == phaseUnrevoked || mb.phase == phaseUnreleased && !blocked {
			want = t.checkRejoin(mb)
		}
	}
	core.Want(t.id, "the result of a classic heartbeat", resp.ErrorCode, want)
}

func (t *transition) checkLeave(r *kmsg.LeaveGroupRequest, resp *kmsg.LeaveGroupResponse) {
	leaving, got := r.Members, resp.Members
	if r.Version < 3 {
		leaving, got = []kmsg.LeaveGroupRequestMember{{MemberID: r.MemberID}}, []kmsg.LeaveGroupResponseMember{{MemberID: r.MemberID, ErrorCode: resp.ErrorCode}}
	}
	var want []kmsg.LeaveGroupResponseMember
	var removed []string
	for _, who := range leaving {
		id := cmp.Or(who.MemberID, t.view.Holder(who.InstanceID))
		code := t.view.Identify(id, who.InstanceID)
		if code == kafka.ErrNone {
			removed = append(removed, id)
		}
		want = append(want, kmsg.LeaveGroupResponseMember{MemberID: who.MemberID, InstanceID: who.InstanceID, ErrorCode: int16(code)})
	}
	if core.Want(t.id, "the result of LeaveGroup", got, want); len(removed) > 0 {
		t.checkRemoved(removed...)
	}
	core.Want(t.id, "the existence of records", len(t.m.Out.Records) > 0, len(removed) > 0)
}

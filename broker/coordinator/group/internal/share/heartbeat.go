package share

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/coordinator/group/internal/codec"
	"github.com/moldau/moldau/broker/coordinator/group/internal/core"
	"github.com/moldau/moldau/broker/coordinator/group/internal/modern"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/coord"
)

// settlingInterval is the heartbeat interval while a new assignment is about to be available. A
// consumer therefore starts without waiting for a full interval.
const settlingInterval = 250 * time.Millisecond

// heartbeat handles ShareGroupHeartbeat (key 76).
func (t *Type) heartbeat(req *coord.Request, r *kmsg.ShareGroupHeartbeatRequest) *kmsg.ShareGroupHeartbeatResponse {
	resp := kmsg.NewPtrShareGroupHeartbeatResponse()
	g, cfg := t.find(r.GroupID), &t.Cluster.GroupSettings(r.GroupID).Share
	f := t.checkHeartbeat(g, r, cfg)
	var next member
	if f.code == kafka.ErrNone && r.MemberEpoch != modern.EpochLeave {
		next, f = t.updated(g, req, r)
	}
	if f.code != kafka.ErrNone {
		resp.ErrorCode, resp.ErrorMessage = f.fields()
		return resp
	}
	resp.MemberID, resp.MemberEpoch = &r.MemberID, modern.EpochLeave
	if r.MemberEpoch == modern.EpochLeave {
		g.leave(g.members[r.MemberID], "left the group")
		return resp
	}
	if g == nil {
		g = t.create(r.GroupID)
	}
	m, subscribed := g.store(&next)
	changed := g.refresh(subscribed, cfg)
	reassigned := g.reconcile(m, changed)
	t.After(&m.session, cfg.SessionTimeout)

	interval := cfg.HeartbeatInterval
	if g.busy || g.target.Epoch < g.epoch {
		interval = min(interval, settlingInterval)
	}
	resp.MemberEpoch, resp.HeartbeatIntervalMillis = m.epoch, int32(interval.Milliseconds())
	// A member that still sends its previous epoch has missed a response.
	if reassigned || r.SubscribedTopicNames != nil || r.MemberEpoch != next.epoch {
		resp.Assignment = &kmsg.ShareGroupHeartbeatResponseAssignment{}
		for _, topic := range m.assigned.Topics() {
			resp.Assignment.TopicPartitions = append(resp.Assignment.TopicPartitions, kmsg.ShareGroupHeartbeatResponseAssignmentTopicPartition{TopicID: topic.ID, Partitions: topic.Partitions})
		}
	}
	return resp
}

// checkHeartbeat returns Kafka's error for an invalid heartbeat. g is nil if the group is unknown.
func (t *Type) checkHeartbeat(g *group, r *kmsg.ShareGroupHeartbeatRequest, cfg *config.ShareGroup) failure {
	blank := func(s string) bool { return strings.TrimSpace(s) == "" }
	joins := r.MemberEpoch == modern.EpochJoin
	switch {
	case blank(r.MemberID):
		return failure{kafka.ErrInvalidRequest, "MemberId can't be empty."}
	case blank(r.GroupID):
		return failure{kafka.ErrInvalidRequest, "GroupId can't be empty."}
	case len(r.GroupID) > core.StringMax:
		return failure{code: kafka.ErrInvalidGroupID}
	case r.RackID != nil && blank(*r.RackID):
		return failure{kafka.ErrInvalidRequest, "RackId can't be empty."}
	case joins && len(r.SubscribedTopicNames) == 0:
		return failure{kafka.ErrInvalidRequest, "SubscribedTopicNames must be set in first request."}
	case r.MemberEpoch < modern.EpochLeave:
		return failure{kafka.ErrInvalidRequest, "MemberEpoch is invalid."}
	case g == nil && r.MemberEpoch == modern.EpochLeave:
		return t.notFound("Group", r.GroupID)
	case g == nil && (!joins || t.Groups.Find(r.GroupID) != nil):
		return t.notFound("Share group", r.GroupID)
	case g == nil:
		return failure{}
	}
	switch m := g.members[r.MemberID]; {
	case m == nil && len(g.members) >= cfg.MaxSize && r.MemberEpoch != modern.EpochLeave:
		return failure{kafka.ErrGroupMaxSizeReached, fmt.Sprintf("The share group has reached its maximum capacity of %d members.", cfg.MaxSize)}
	case m == nil && !joins:
		return failure{kafka.ErrUnknownMemberID, fmt.Sprintf("Member %s is not a member of group %s.", r.MemberID, r.GroupID)}
	case r.MemberEpoch > 0 && r.MemberEpoch != m.epoch && r.MemberEpoch != m.previous:
		return failure{kafka.ErrFencedMemberEpoch, fmt.Sprintf("the member has epoch %d, not %d: it must abandon its partitions and rejoin", m.epoch, r.MemberEpoch)}
	}
	return failure{}
}

// updated returns the member as the heartbeat describes it, without changing the group.
func (t *Type) updated(g *group, req *coord.Request, r *kmsg.ShareGroupHeartbeatRequest) (next member, f failure) {
	if g != nil && g.members[r.MemberID] != nil {
		old := g.members[r.MemberID]
		next.rack, next.topics, next.epoch = old.rack, old.topics, old.epoch
	}
	next.id, next.clientID, next.clientHost = r.MemberID, req.ClientID, req.ClientHost
	if r.RackID != nil {
		next.rack = r.RackID
	}
	if r.SubscribedTopicNames != nil {
		next.topics = slices.Compact(slices.Sorted(slices.Values(r.SubscribedTopicNames)))
	}
	if (r.RackID != nil || r.SubscribedTopicNames != nil) && !t.WithinLimit(next.record(r.GroupID)) {
		return next, failure{kafka.ErrInvalidRequest, "the subscription exceeds max.message.bytes of " + kafka.OffsetsTopicName}
	}
	return next, failure{}
}

// store adds or updates a member, and reports whether the group's subscriptions have changed.
func (g *group) store(next *member) (m *member, subscribed bool) {
	if m = g.members[next.id]; m == nil {
		m = g.add(next.id)
	}
	subscribed = !slices.Equal(m.topics, next.topics)
	sameRack := m.rack == next.rack || m.rack != nil && *m.rack == *next.rack
	if subscribed || !sameRack || m.clientID != next.clientID || m.clientHost != next.clientHost {
		if subscribed { // the epoch comes first, so that a load never finds a change without it
			m.topics = next.topics
			g.advance()
			g.t.Checkpoint()
		}
		m.rack, m.clientID, m.clientHost = next.rack, next.clientID, next.clientHost
		g.t.Record(m.record(g.id))
		g.t.Checkpoint()
	}
	return m, subscribed
}

// refresh follows changes of the subscriptions and of the topics. It initializes new partitions and
// computes a target assignment when one is due. It reports whether the group epoch has advanced.
func (g *group) refresh(subscribed bool, cfg *config.ShareGroup) (advanced bool) {
	t := g.t
	if subscribed || g.checked != t.metadata {
		g.checked = t.metadata
		g.examine()
		if !subscribed && (g.hash != t.hashes.Of(t.Cluster, g.topics()) || g.unassigned && g.target.Epoch >= g.epoch) {
			g.advance()
			advanced = true
		}
	}
	g.initialize()
	// Changes to topics often come in series, and their partitions are being initialized. One
	// computation after that is enough.
	wait := cfg.AssignmentInterval > 0 && g.target.ComputedAt != 0 && (g.busy && g.retryAt == 0 || advanced && !g.unassigned)
	if !wait && g.target.Epoch < g.epoch && (g.unassigned || g.target.Due(t.Step, g.epoch, cfg.AssignmentInterval)) {
		g.target.Install(t.Step, targetFormat(), g.id, g.epoch, g.assign())
		g.unassigned = false
		t.Emit(core.GroupStable{Group: g.id, Generation: g.epoch, Members: len(g.members)})
	}
	return advanced || subscribed
}

// reconcile moves a member to the target and reports whether its partitions have changed. If the
// target is outdated, the member loses the topics that it can no longer read.
func (g *group) reconcile(m *member, groupChanged bool) (reassigned bool) {
	if m.epoch == g.target.Epoch && !groupChanged {
		return false
	}
	assigned := g.target.Members[m.id].Filter(func(p modern.Partition) bool {
		name, exists := g.t.Cluster.Name(p.Topic)
		_, subscribed := slices.BinarySearch(m.topics, name)
		return exists && subscribed
	})
	if reassigned = !assigned.Equal(m.assigned); !reassigned && m.epoch == g.target.Epoch {
		return false
	}
	if m.epoch != g.target.Epoch {
		m.previous, m.epoch = m.epoch, g.target.Epoch
	}
	m.assigned = assigned
	g.t.Checkpoint()
	g.t.Record(m.assignmentRecord(g.id))
	return reassigned
}

// leave removes a member.
func (g *group) leave(m *member, reason string) {
	t := g.t
	g.remove(m)
	delete(g.target.Members, m.id)
	t.Checkpoint()
	g.advance()
	t.Checkpoint()
	for _, kind := range [...]int16{recordAssignment, recordTarget, recordMember} {
		t.Record(coord.Record{Key: codec.Key(kind, g.id, m.id)})
	}
	t.Checkpoint()
	g.checked = 0
	t.Emit(core.MemberRemoved{Group: g.id, Member: m.id, Generation: g.epoch, Reason: reason})
	if len(g.members) == 0 {
		g.target.Epoch, g.target.ComputedAt = g.epoch, 0 // the next member does not wait for the assignment interval
		t.Record(targetFormat().MetadataRecord(g.id, &g.target))
		t.Emit(core.GroupEmptied{Group: g.id, Generation: g.epoch})
	}
}

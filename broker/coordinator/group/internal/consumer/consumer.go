// Package consumer implements consumer groups (KIP-848), in which the coordinator computes the
// assignment and each member converges to it through its own heartbeats.
//
// A group may also contain members that use the classic protocol. A classic group becomes a consumer
// group when the first member of the new protocol joins, and becomes a classic group again when the
// last such member leaves.
//
// # Invariants
//
//   - A partition has at most one owner. A member owns a partition from the moment the partition is
//     assigned until the member confirms the revocation, leaves or is removed.
//   - A member's epoch advances only after the member has revoked the partitions that are not in its
//     target.
//   - A response that reveals an epoch or an assignment waits until its records are committed.
//   - A request is validated before it changes any state.
//   - The log holds the whole state except for timers. Indexes are built after a load, so the order
//     in which compaction leaves the records does not matter.
//
// # Differences from Kafka
//
//   - A static member may repeat its join with the same member ID, for example after a lost response.
//   - A regular expression is resolved with the permissions of a member that uses it. It is resolved
//     again when the ACLs change.
//   - The uniform assignor is rack-aware.
//   - The retention time of an empty group's offsets starts when the group becomes empty.
//   - The record of a downgraded group makes a new coordinator repeat an unfinished rebalance.
package consumer

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/coordinator/group/internal/classic"
	"github.com/moldau/moldau/broker/coordinator/group/internal/core"
	"github.com/moldau/moldau/broker/coordinator/group/internal/modern"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/partition/coord"
)

// state is the state of a group.
type state uint8

const (
	stateEmpty       state = iota // no members
	stateAssigning                // the target is behind the group epoch
	stateReconciling              // a member has not reached its target
	stateStable
	states
)

func (s state) String() string { return [...]string{"Empty", "Assigning", "Reconciling", "Stable"}[s] }

// Type implements core.Type for consumer groups.
type Type struct {
	*core.Step
	classic  *classic.Type
	groupsIn [states]int

	hashes modern.TopicHashes
	// topicsVersion advances whenever a topic changes.
	topicsVersion uint64
	patterns      map[*pattern]struct{} // the compiled regular expressions of all groups
}

// New returns the state of a coordinator without consumer groups.
func New(s *core.Step, classic *classic.Type) *Type {
	return &Type{Step: s, classic: classic, topicsVersion: 1, patterns: make(map[*pattern]struct{})}
}

// Handle implements core.Type. It also handles classic requests for a consumer group with members.
func (m *Type) Handle(req *coord.Request) bool {
	switch r := req.Body.(type) {
	case *kmsg.ConsumerGroupHeartbeatRequest:
		m.handleHeartbeat(req, r)
		return true
	case *kmsg.ConsumerGroupDescribeRequest:
		m.handleDescribe(req, r)
		return true
	case *kmsg.JoinGroupRequest:
		return withMembers(m, r.Group, req, r, (*Group).handleJoin)
	case *kmsg.SyncGroupRequest:
		return withMembers(m, r.Group, req, r, (*Group).handleSync)
	case *kmsg.HeartbeatRequest:
		return withMembers(m, r.Group, req, r, (*Group).handleClassicHeartbeat)
	case *kmsg.LeaveGroupRequest:
		return withMembers(m, r.Group, req, r, (*Group).handleLeave)
	}
	return false
}

// withMembers calls handle if the ID belongs to a consumer group with members.
func withMembers[R any](m *Type, id string, req *coord.Request, r R, handle func(*Group, *coord.Request, R)) bool {
	g := m.find(id)
	if g == nil || len(g.members) == 0 {
		return false
	}
	handle(g, req, r)
	return true
}

// ReadOnly reports whether req is a request of this protocol that never writes a record.
func ReadOnly(req kmsg.Request) bool {
	_, ok := req.(*kmsg.ConsumerGroupDescribeRequest)
	return ok
}

// Reject sets code in every error field of the response to a request of this protocol.
func Reject(req kmsg.Request, resp kmsg.Response, code kafka.ErrorCode) {
	switch r := resp.(type) {
	case *kmsg.ConsumerGroupHeartbeatResponse:
		r.ErrorCode = int16(code)
	case *kmsg.ConsumerGroupDescribeResponse:
		for _, id := range req.(*kmsg.ConsumerGroupDescribeRequest).Groups {
			r.Groups = append(r.Groups, describeError(id, &failure{code: code}))
		}
	}
}

// TopicsChanged implements core.Type. Each group compares its topics at its next heartbeat.
func (m *Type) TopicsChanged(names []string) {
	m.hashes.Forget(names)
	m.topicsVersion++
	for p := range m.patterns { //det:ok each pattern is marked independently
		p.noticeTopics(names)
	}
}

// Census implements core.Type.
func (m *Type) Census() (out []coord.Count) {
	for s := range states {
		out = append(out, coord.Count{What: core.TypeConsumer + "/" + s.String(), N: m.groupsIn[s]})
	}
	return out
}

// find returns the consumer group with the given ID, or nil.
func (m *Type) find(id string) *Group {
	g, _ := m.Groups.Find(id).(*Group)
	return g
}

// enabled reports whether the cluster supports consumer groups and this broker serves them.
func (m *Type) enabled() bool {
	return m.Cluster.Feature(metaimage.FeatureGroupVersion) >= 1 && m.Cluster.GroupSettings("").Consumer.Enabled
}

// failure is the error of a request. The messages match Kafka's.
type failure struct {
	code    kafka.ErrorCode
	message *string
}

func fail(code kafka.ErrorCode, format string, args ...any) *failure {
	return &failure{code, new(fmt.Sprintf(format, args...))}
}

// notFound returns the error for an ID that does not belong to a consumer group. missing is the
// message format for an unused ID.
func (m *Type) notFound(id, missing string) *failure {
	if m.Groups.Find(id) != nil {
		return fail(kafka.ErrGroupIDNotFound, "Group %s is not a consumer group.", id)
	}
	return fail(kafka.ErrGroupIDNotFound, missing, id)
}

// Package classic implements the classic group protocol: JoinGroup, SyncGroup, Heartbeat, LeaveGroup
// and DescribeGroups. The documentation of package group describes its invariants.
package classic

import (
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/coordinator/group/internal/core"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/coord"
)

// Config holds the fields of group.Config that apply to classic groups.
type Config struct {
	SessionTimeoutMin, SessionTimeoutMax time.Duration
	InitialRebalanceDelay                time.Duration
	MaxSize                              int
}

// Type implements core.Type for classic groups.
type Type struct {
	*core.Step
	Config Config
	// GroupsIn is the number of groups in each state.
	GroupsIn [States]int
	// MemberBytes is the size of the member metadata of all groups. See MemberBytesMax.
	MemberBytes int
}

// New returns the state of a coordinator without classic groups.
func New(s *core.Step, cfg Config) *Type { return &Type{Step: s, Config: cfg} }

// Handle implements core.Type.
func (m *Type) Handle(req *coord.Request) bool {
	switch r := req.Body.(type) {
	case *kmsg.JoinGroupRequest:
		m.handleJoin(req, r)
	case *kmsg.SyncGroupRequest:
		m.handleSync(req, r)
	case *kmsg.HeartbeatRequest:
		m.handleHeartbeat(req, r)
	case *kmsg.LeaveGroupRequest:
		m.handleLeave(req, r)
	case *kmsg.DescribeGroupsRequest:
		m.handleDescribe(req, r)
	default:
		return false
	}
	return true
}

// ReadOnly reports whether req is a request of this protocol that never writes a record.
func ReadOnly(req kmsg.Request) bool {
	switch req.(type) {
	case *kmsg.HeartbeatRequest, *kmsg.DescribeGroupsRequest:
		return true
	}
	return false
}

// Reject sets code in every error field of the response to a request of this protocol.
func Reject(req kmsg.Request, resp kmsg.Response, code kafka.ErrorCode) {
	switch r := resp.(type) {
	case *kmsg.JoinGroupResponse:
		r.Generation = -1
		r.MemberID, r.ErrorCode = req.(*kmsg.JoinGroupRequest).MemberID, int16(code)
	case *kmsg.SyncGroupResponse:
		if code == kafka.ErrCoordinatorLoadInProgress {
			code = kafka.ErrRebalanceInProgress // the member rejoins; Java consumers treat the original code as fatal
		}
		r.ErrorCode = int16(code)
	case *kmsg.HeartbeatResponse:
		if code != kafka.ErrCoordinatorLoadInProgress {
			r.ErrorCode = int16(code)
		}
	case *kmsg.LeaveGroupResponse:
		r.ErrorCode = int16(code)
	case *kmsg.DescribeGroupsResponse:
		for _, id := range req.(*kmsg.DescribeGroupsRequest).Groups {
			r.Groups = append(r.Groups, kmsg.DescribeGroupsResponseGroup{
				Group: id, ErrorCode: int16(code), AuthorizedOperations: core.OperationsUnknown,
			})
		}
	}
}

// TopicsChanged implements core.Type. The members of a classic group watch the topics themselves.
func (m *Type) TopicsChanged([]string) {}

// Census implements core.Type. It omits Dead, because dead groups are not retained.
func (m *Type) Census() (out []coord.Count) {
	for s := Empty; s < Dead; s++ {
		out = append(out, coord.Count{What: s.String(), N: m.GroupsIn[s]})
	}
	return out
}

// find returns the classic group with the given ID, or nil.
func (m *Type) find(id string) *Group {
	g, _ := m.Groups.Find(id).(*Group)
	return g
}

// Create adds an empty group, which replaces any group with the same ID. stateSince is the wall
// time in ms at which the group became empty, or -1.
func (m *Type) Create(id string, stateSince int64) *Group {
	g := &Group{m: m, id: strings.Clone(id), stateSince: stateSince}
	m.GroupsIn[Empty]++
	m.Groups.Put(g.id, g)
	return g
}

func (m *Type) setState(g *Group, s State) {
	m.GroupsIn[g.state]--
	m.GroupsIn[s]++
	g.previous, g.state, g.stateSince = g.state, s, m.Now.Wall
}

// touch restarts a member's session timer.
func (m *Type) touch(mb *member) { m.touchFor(mb, core.Millis(mb.sessionTimeout)) }

// sessionTimer returns the session timer of a member or of an unused member ID.
func (m *Type) sessionTimer(g *Group, id string) core.Timer {
	return core.Timer{Fire: func() { m.expireSession(g, id) }}
}

// Package membership keeps a process in a Kafka group and elects a leader among
// the group's members.
//
// It implements the client side of the classic group protocol: JoinGroup,
// SyncGroup, Heartbeat and LeaveGroup. The caller defines the protocol type and
// the bytes of the member metadata and the assignments, so a member can share a
// group with other implementations of the same service.
//
// In each generation the coordinator chooses one member as the group leader. That
// member's [Config.Assign] function computes every member's assignment. A service
// can use the group leader as its own leader, or it can elect another member in
// Assign and name that member in the assignments.
//
// Leadership is a lease. A process can be paused while the group elects a new
// leader, so a leader must check [Member.Active] before it acts. It can also be
// paused after that check. Writes that must not come from a deposed leader
// therefore need fencing as well, for example with a transactional ID.
package membership

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/clock"
)

const (
	// joinBackoff is the delay after a failed attempt to join.
	joinBackoff = 500 * time.Millisecond
	// leaveTimeout limits the LeaveGroup request.
	leaveTimeout = 3 * time.Second
)

// Config configures a Member. All fields except JoinFailed are required.
//
// [Member.Run] calls the functions one at a time. It sends no heartbeats during a
// call, so the functions must return quickly.
type Config struct {
	Client *kgo.Client
	Clock  clock.Clock
	Logger *slog.Logger

	Group        string
	ProtocolType string
	Protocol     string

	SessionTimeout    time.Duration
	HeartbeatInterval time.Duration
	RebalanceTimeout  time.Duration

	// Metadata returns this member's metadata for the next JoinGroup request.
	Metadata func() []byte
	// Assign runs on the group leader, whose member ID is self. It returns the
	// assignments by member ID.
	Assign func(self string, members []Peer) (map[string][]byte, error)
	// Joined receives each generation that this member joins. If it returns an
	// error, the attempt counts as failed: Run calls Lost and joins again.
	Joined func(Generation) error
	// Lost reports that the group may have continued without this member. Other
	// members may already hold its assignment and its leadership. Lost is not called
	// for an ordinary rebalance, and it can be called when nothing is held.
	Lost func()
	// JoinFailed receives the error of each failed attempt to join.
	JoinFailed func(error)
}

// Peer is a member of the group, as the group leader sees it.
type Peer struct {
	ID       string
	Metadata []byte
}

// Generation is the result of a rebalance for one member.
type Generation struct {
	ID         int32
	MemberID   string
	Leader     bool // this member is the group leader
	Assignment []byte
}

// Member is one process's membership in a group.
type Member struct {
	cfg    Config
	rejoin chan struct{}

	// Only Run uses these fields.
	id         string
	generation int32

	mu        sync.Mutex
	joined    bool
	confirmed clock.Mono // when the last request that the coordinator accepted was sent
}

// New returns a Member that has not joined yet.
func New(cfg Config) *Member { return &Member{cfg: cfg, rejoin: make(chan struct{}, 1)} }

// Active reports whether the coordinator has confirmed the membership within the
// session timeout. If it has not, the group may have continued without this
// member, even if Lost has not been called yet. Any goroutine may call Active.
func (m *Member) Active() bool {
	now := m.cfg.Clock.Mono()
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.joined && now.Sub(m.confirmed) <= m.cfg.SessionTimeout
}

// Rejoin makes the member join again with current metadata. The coordinator starts
// a rebalance if the metadata has changed or this member is the group leader.
// Rejoin does not block, and any goroutine may call it.
func (m *Member) Rejoin() {
	select {
	case m.rejoin <- struct{}{}:
	default:
	}
}

// Run keeps the member in the group until ctx is canceled. Then it calls Lost and
// leaves the group, so that the other members do not wait for the session timeout.
func (m *Member) Run(ctx context.Context) {
	for ctx.Err() == nil {
		err := m.join(ctx)
		if err == nil {
			m.heartbeat(ctx)
			continue
		}
		if ctx.Err() != nil {
			break
		}
		m.cfg.Logger.Warn("cannot join the group", "group", m.cfg.Group, "error", err)
		if m.cfg.JoinFailed != nil {
			m.cfg.JoinFailed(err)
		}
		if m.id == "" || !m.Active() {
			m.lose()
		}
		m.cfg.Clock.Sleep(joinBackoff, ctx.Done())
	}
	m.lose()
	m.leave(context.WithoutCancel(ctx))
}

// confirm renews the lease. It counts from the time at which the request was sent,
// because the response may have been delayed.
func (m *Member) confirm(sent clock.Mono) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.joined, m.confirmed = true, sent
}

func (m *Member) lose() {
	m.mu.Lock()
	m.joined = false
	m.mu.Unlock()
	m.cfg.Lost()
}

// join takes part in rebalances until one completes or fails.
func (m *Member) join(ctx context.Context) error {
	for {
		resp, err := m.joinGroup(ctx)
		if errors.Is(err, kerr.MemberIDRequired) {
			continue
		}
		if err != nil {
			return err
		}
		if err := m.syncGroup(ctx, resp); !errors.Is(err, kerr.RebalanceInProgress) {
			return err
		}
	}
}

func (m *Member) joinGroup(ctx context.Context) (*kmsg.JoinGroupResponse, error) {
	req := kmsg.NewPtrJoinGroupRequest()
	req.Group, req.MemberID, req.ProtocolType = m.cfg.Group, m.id, m.cfg.ProtocolType
	req.SessionTimeoutMillis = int32(m.cfg.SessionTimeout.Milliseconds())
	req.RebalanceTimeoutMillis = int32(m.cfg.RebalanceTimeout.Milliseconds())
	protocol := kmsg.NewJoinGroupRequestProtocol()
	protocol.Name, protocol.Metadata = m.cfg.Protocol, m.cfg.Metadata()
	req.Protocols = append(req.Protocols, protocol)
	resp, err := req.RequestWith(ctx, m.cfg.Client)
	if err != nil {
		return nil, err
	}
	switch err = kerr.ErrorForCode(resp.ErrorCode); {
	case err == nil:
		m.id, m.generation = resp.MemberID, resp.Generation
	case errors.Is(err, kerr.MemberIDRequired):
		m.id = resp.MemberID
	default:
		m.id = ""
	}
	return resp, err
}

func (m *Member) syncGroup(ctx context.Context, joined *kmsg.JoinGroupResponse) (err error) {
	req := kmsg.NewPtrSyncGroupRequest()
	req.Group, req.MemberID, req.Generation = m.cfg.Group, m.id, m.generation
	req.ProtocolType, req.Protocol = kmsg.StringPtr(m.cfg.ProtocolType), kmsg.StringPtr(m.cfg.Protocol)
	leader := joined.LeaderID == m.id
	if leader {
		if req.GroupAssignment, err = m.assign(joined.Members); err != nil {
			return err
		}
	}
	sent := m.cfg.Clock.Mono()
	resp, err := req.RequestWith(ctx, m.cfg.Client)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if errors.Is(err, kerr.UnknownMemberID) {
		m.id = ""
	}
	if err != nil {
		return err
	}
	m.confirm(sent) // first, so that goroutines that Joined wakes find the member active
	if err = m.cfg.Joined(Generation{ID: m.generation, MemberID: m.id, Leader: leader, Assignment: resp.MemberAssignment}); err != nil {
		m.lose() // the previous assignment has ended, and the new one is unusable
	}
	return err
}

// assign computes the assignments, in the order in which the coordinator listed the members.
func (m *Member) assign(members []kmsg.JoinGroupResponseMember) ([]kmsg.SyncGroupRequestGroupAssignment, error) {
	peers := make([]Peer, len(members))
	for i, member := range members {
		peers[i] = Peer{ID: member.MemberID, Metadata: member.ProtocolMetadata}
	}
	byID, err := m.cfg.Assign(m.id, peers)
	if err != nil {
		return nil, err
	}
	out := make([]kmsg.SyncGroupRequestGroupAssignment, len(members))
	for i, member := range members {
		out[i] = kmsg.NewSyncGroupRequestGroupAssignment()
		out[i].MemberID, out[i].MemberAssignment = member.MemberID, byID[member.MemberID]
	}
	return out, nil
}

// heartbeat sends heartbeats until the member has to join again or ctx is canceled.
func (m *Member) heartbeat(ctx context.Context) {
	for m.awaitHeartbeat(ctx) {
		req := kmsg.NewPtrHeartbeatRequest()
		req.Group, req.MemberID, req.Generation = m.cfg.Group, m.id, m.generation
		sent := m.cfg.Clock.Mono()
		resp, err := req.RequestWith(ctx, m.cfg.Client)
		if err == nil {
			err = kerr.ErrorForCode(resp.ErrorCode)
		}
		switch {
		case ctx.Err() != nil, errors.Is(err, kerr.RebalanceInProgress):
			return
		case err == nil:
			m.confirm(sent)
		case errors.Is(err, kerr.UnknownMemberID), errors.Is(err, kerr.IllegalGeneration), errors.Is(err, kerr.FencedInstanceID), !m.Active():
			m.cfg.Logger.Warn("lost the membership in the group; joining again", "group", m.cfg.Group, "error", err)
			m.id = ""
			m.lose()
			return
		}
	}
}

// awaitHeartbeat waits for one heartbeat interval. It returns false if Rejoin is called or ctx is canceled first.
func (m *Member) awaitHeartbeat(ctx context.Context) bool {
	timer := m.cfg.Clock.NewTimer(m.cfg.HeartbeatInterval)
	defer timer.Stop()
	select {
	case <-timer.C():
		return true
	case <-m.rejoin:
	case <-ctx.Done():
	}
	return false
}

func (m *Member) leave(ctx context.Context) {
	if m.id == "" {
		return
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		m.cfg.Clock.Sleep(leaveTimeout, ctx.Done())
		cancel()
	}()
	req := kmsg.NewPtrLeaveGroupRequest()
	req.Group, req.MemberID = m.cfg.Group, m.id
	member := kmsg.NewLeaveGroupRequestMember()
	member.MemberID = m.id
	req.Members = append(req.Members, member)
	if _, err := req.RequestWith(ctx, m.cfg.Client); err != nil {
		m.cfg.Logger.Info("cannot leave the group; the session will time out instead", "group", m.cfg.Group, "error", err)
	}
}

package membership

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/internal/testkit/wait"
)

const (
	sessionTimeout = 2 * time.Minute // never expires unless a test advances the clock
	testTimeout    = time.Minute
)

// skewedClock is the system clock plus an offset, which imitates a paused process.
type skewedClock struct {
	clock.Clock
	offset atomic.Int64
}

func (c *skewedClock) Mono() clock.Mono { return c.Clock.Mono().Add(time.Duration(c.offset.Load())) }

// testMember is a running Member. Its assignment is its own name and the size of the group.
type testMember struct {
	*Member
	clock  *skewedClock
	stop   func()
	last   atomic.Pointer[Generation] // nil after Lost
	losses atomic.Int32
	reject atomic.Bool // Joined fails
}

func newCluster(t *testing.T) *kfake.Cluster {
	t.Helper()
	t.Parallel()
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.BrokerConfigs(map[string]string{"group.initial.rebalance.delay.ms": "0"}))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cluster.Close)
	return cluster
}

func start(t *testing.T, cluster *kfake.Cluster, name string, heartbeat time.Duration) *testMember {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	m := &testMember{clock: &skewedClock{Clock: sysclock.New()}}
	m.Member = New(Config{
		Client: client, Clock: m.clock, Logger: slog.New(slog.DiscardHandler), Group: "group", ProtocolType: "test", Protocol: "v0",
		SessionTimeout: sessionTimeout, HeartbeatInterval: heartbeat, RebalanceTimeout: sessionTimeout,
		Metadata: func() []byte { return []byte(name) },
		Assign: func(_ string, peers []Peer) (map[string][]byte, error) {
			out := map[string][]byte{}
			for _, p := range peers {
				out[p.ID] = fmt.Appendf(nil, "%s of %d", p.Metadata, len(peers))
			}
			return out, nil
		},
		Joined: func(g Generation) error {
			if m.reject.Load() {
				return errors.New("invalid assignment")
			}
			m.last.Store(&g)
			return nil
		},
		Lost: func() {
			m.last.Store(nil)
			m.losses.Add(1)
		},
	})
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { m.Run(ctx) })
	m.stop = func() { cancel(); running.Wait() }
	t.Cleanup(m.stop)
	return m
}

func (m *testMember) await(t *testing.T, assignment string) (g *Generation) {
	t.Helper()
	wait.True(t, testTimeout, "assignment "+assignment, func() bool {
		g = m.last.Load()
		return g != nil && string(g.Assignment) == assignment
	})
	return g
}

// The group has one leader. When the leader leaves, the other member takes over before the session times out.
func TestElectionAndHandover(t *testing.T) {
	cluster := newCluster(t)
	a := start(t, cluster, "a", 20*time.Millisecond)
	a.await(t, "a of 1")
	b := start(t, cluster, "b", 20*time.Millisecond)
	if ga, gb := a.await(t, "a of 2"), b.await(t, "b of 2"); ga.Leader == gb.Leader || ga.ID != gb.ID {
		t.Errorf("got %+v and %+v, want one leader in the same generation", ga, gb)
	}
	a.stop()
	if a.Active() || a.losses.Load() != 1 {
		t.Errorf("after Run: active %v, %d losses; want false, 1", a.Active(), a.losses.Load())
	}
	if g := b.await(t, "b of 1"); !g.Leader || !b.Active() || b.losses.Load() != 0 {
		t.Errorf("got %+v, active %v, %d losses; want an active leader without losses", g, b.Active(), b.losses.Load())
	}
}

// The lease expires without any response from the coordinator, and Rejoin does not wait for a heartbeat.
func TestPausedMemberIsNotActive(t *testing.T) {
	m := start(t, newCluster(t), "a", time.Hour)
	m.await(t, "a of 1")
	m.clock.offset.Add(int64(2 * sessionTimeout))
	if m.Active() {
		t.Error("the member is active after its session timed out")
	}
	m.Rejoin()
	wait.True(t, testTimeout, "a new lease", m.Active)
}

func TestEvictedMemberRejoins(t *testing.T) {
	cluster := newCluster(t)
	m := start(t, cluster, "a", 20*time.Millisecond)
	first := m.await(t, "a of 1")
	client := m.cfg.Client
	leave, member := kmsg.NewPtrLeaveGroupRequest(), kmsg.NewLeaveGroupRequestMember()
	member.MemberID = first.MemberID
	leave.Group, leave.Members = "group", append(leave.Members, member)
	if _, err := leave.RequestWith(t.Context(), client); err != nil {
		t.Fatal(err)
	}
	wait.True(t, testTimeout, "Lost", func() bool { return m.losses.Load() > 0 })
	if g := m.await(t, "a of 1"); g.MemberID == first.MemberID {
		t.Error("the member kept its ID")
	}
}

// Errors that do not evict the member end its membership only after the session timeout.
func TestErrorsOutlastSession(t *testing.T) {
	for _, key := range []kmsg.Key{kmsg.Heartbeat, kmsg.SyncGroup} {
		t.Run(key.Name(), func(t *testing.T) {
			cluster := newCluster(t)
			m := start(t, cluster, "a", 20*time.Millisecond)
			m.await(t, "a of 1")
			var failures atomic.Int32
			cluster.ControlKey(int16(key), func(req kmsg.Request) (kmsg.Response, error, bool) {
				cluster.KeepControl()
				failures.Add(1)
				resp := req.ResponseKind()
				switch resp := resp.(type) {
				case *kmsg.HeartbeatResponse:
					resp.ErrorCode = kerr.UnknownServerError.Code
				case *kmsg.SyncGroupResponse:
					resp.ErrorCode = kerr.UnknownServerError.Code
				}
				return resp, nil, true
			})
			m.Rejoin()
			wait.True(t, testTimeout, "two failures", func() bool { return failures.Load() >= 2 })
			if m.losses.Load() != 0 {
				t.Fatal("Lost was called within the session timeout")
			}
			m.clock.offset.Add(int64(2 * sessionTimeout))
			wait.True(t, testTimeout, "Lost", func() bool { return m.losses.Load() > 0 })
		})
	}
}

func TestRejectedAssignment(t *testing.T) {
	m := start(t, newCluster(t), "a", time.Hour)
	m.await(t, "a of 1")
	m.reject.Store(true)
	m.Rejoin()
	wait.True(t, testTimeout, "Lost", func() bool { return m.losses.Load() > 0 })
	m.reject.Store(false)
	m.await(t, "a of 1")
}

// Package engine runs one instance of the balancer. Every instance samples the cluster and serves
// requests. The leader of the instances' group also starts automatic tasks and executes all tasks.
package engine

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/balancer/internal/policy"
	"github.com/moldau/moldau/balancer/internal/store"
	"github.com/moldau/moldau/internal/base/timeout"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/balance/moves"
	"github.com/moldau/moldau/internal/client/balance/moves/executor"
	"github.com/moldau/moldau/internal/client/kafkaclient/membership"
	"github.com/moldau/moldau/internal/service"
)

// Name is the name of the state topic and of the instances' group.
const Name = "_moldau-balancer"

const (
	// requestTimeout limits one operation on the cluster.
	requestTimeout = 30 * time.Second
	// retryBackoff is the pause after an operation has failed.
	retryBackoff = time.Second
)

// Engine is an instance of the balancer. It is safe for concurrent use.
type Engine struct {
	host    *service.Host
	config  config
	admin   *admin.Client
	store   *store.Store
	member  *membership.Member
	elected atomic.Bool
	monitor monitor
}

// New returns an instance with the host's settings.
func New(h *service.Host) (*Engine, error) {
	c, err := parseConfig(h.Settings)
	if err != nil {
		return nil, err
	}
	e := &Engine{host: h, config: c, monitor: monitor{turn: make(chan struct{}, 1), started: h.Clock.Mono()}}
	client, err := h.Client(kgo.RetryTimeout(requestTimeout / 3))
	if err != nil {
		return nil, err
	}
	e.admin = admin.NewClient(client, requestTimeout)
	if client, err = h.Client(); err != nil { // a pending JoinGroup request blocks its connection
		return nil, err
	}
	e.member = membership.New(membership.Config{
		Client: client, Clock: h.Clock, Logger: h.Logger, Group: Name, ProtocolType: "balancer", Protocol: "v1",
		SessionTimeout: c.session, HeartbeatInterval: c.session / 6, RebalanceTimeout: c.session,
		Metadata: func() []byte { return []byte(h.URL) },
		Assign:   func(string, []membership.Peer) (map[string][]byte, error) { return nil, nil },
		Joined:   func(g membership.Generation) error { e.elected.Store(g.Leader); return nil },
		Lost:     func() { e.elected.Store(false) },
	})
	if e.store, err = store.New(h, Name); err != nil {
		return nil, err
	}
	return e, h.Metrics.Register(newCollector(e))
}

// Run runs the instance until ctx is canceled. It calls serve when it has read the shared state.
func (e *Engine) Run(ctx context.Context, serve func(context.Context) error) error {
	if err := e.untilDone(ctx, "cannot open the topic "+Name, e.prepare); err != nil {
		return err
	}
	var all sync.WaitGroup
	defer all.Wait()
	running, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	all.Go(func() { stop(e.store.Run(running)) })
	err := e.untilDone(running, "cannot read the topic "+Name, e.store.CatchUp)
	if err == nil {
		all.Go(func() { e.member.Run(running) })
		all.Go(func() { e.watch(running) })
		all.Go(func() { e.lead(running) })
		err = serve(running)
	}
	if ctx.Err() == nil && running.Err() != nil {
		return context.Cause(running)
	}
	return err
}

func (e *Engine) prepare(ctx context.Context) error {
	if err := e.host.RequireLevel(ctx, e.admin.Kafka()); err != nil {
		return err
	}
	return e.store.Prepare(ctx)
}

// untilDone repeats a step of the start until it succeeds, and reports its error as the readiness.
func (e *Engine) untilDone(ctx context.Context, what string, step func(context.Context) error) error {
	for reported := ""; ; {
		attempt, cancel := timeout.Context(ctx, e.host.Clock, requestTimeout)
		err := step(attempt)
		if cancel(); err == nil || ctx.Err() != nil {
			return ctx.Err()
		}
		if e.host.Unready(what + ": " + err.Error()); err.Error() != reported {
			reported = err.Error()
			e.host.Logger.Warn(what, "error", err)
		}
		e.host.Clock.Sleep(retryBackoff, ctx.Done())
	}
}

// Leader reports whether this instance is the leader.
func (e *Engine) Leader() bool { return e.elected.Load() && e.member.Active() }

// Policy returns the settings of the policy, which the caller must not modify.
func (e *Engine) Policy() *policy.Config { return &e.config.policy }

// Limits returns the default limits of a task.
func (e *Engine) Limits() policy.Limits { return e.config.limits }

// NowMs returns the wall time.
func (e *Engine) NowMs() int64 { return e.host.Clock.Wall() }

// NewID returns a random UUID.
func (e *Engine) NewID() string {
	var b [16]byte
	e.host.Entropy.Read(b[:])
	b[6], b[8] = b[6]&0x0f|0x40, b[8]&0x3f|0x80
	return uuid.UUID(b).String()
}

// State returns the shared state, including the changes that other instances have acknowledged.
func (e *Engine) State(ctx context.Context) (policy.State, error) {
	ctx, cancel := timeout.Context(ctx, e.host.Clock, requestTimeout)
	defer cancel()
	if err := e.store.CatchUp(ctx); err != nil {
		return policy.State{}, fmt.Errorf("cannot read the topic %s: %w", Name, err)
	}
	state, _ := e.store.State()
	return state, nil
}

// Progress returns the progress of the running task.
func (e *Engine) Progress(t *policy.Task) store.Progress {
	if p, reported := e.store.Progress(t.ID); reported {
		return p
	}
	return store.Progress{Task: t.ID, Progress: moves.Progress{Moves: []moves.Status{}, Pending: t.Moves, BytesTotal: t.Bytes, Throttle: t.Limits.Throttle}}
}

func (e *Engine) update(ctx context.Context, plan []moves.Move, change func(*policy.State) error) error {
	ctx, cancel := timeout.Context(ctx, e.host.Clock, requestTimeout)
	defer cancel()
	return e.store.Update(ctx, plan, change)
}

// Start stores a task and its plan. The leader executes it. Start returns policy.ErrBusy if a task
// is running, or if a task has ended since the state on which the plan is based.
func (e *Engine) Start(ctx context.Context, basis policy.State, t policy.Task, plan []moves.Move) error {
	t.StartMs, t.Moves = e.NowMs(), len(plan)
	for _, m := range plan {
		t.Bytes += m.Bytes * int64(copies(m))
	}
	err := e.update(ctx, plan, func(s *policy.State) error {
		if lastEnded(*s) != lastEnded(basis) {
			return policy.ErrBusy
		}
		return s.Start(t)
	})
	if err == nil {
		e.host.Logger.Info("task started", "task", t.ID, "kind", t.Kind, "reason", t.Reason, "moves", t.Moves, "bytes", t.Bytes)
	}
	return err
}

func lastEnded(s policy.State) string {
	if len(s.History) == 0 {
		return ""
	}
	return s.History[0].ID
}

// Stop cancels the running task and rolls back its running moves. If there is none and external is
// true, it cancels the reassignments of other tools, with t as the task. It does not wait.
func (e *Engine) Stop(ctx context.Context, t policy.Task, external bool) error {
	state, err := e.State(ctx)
	if err != nil {
		return err
	}
	if state.Task != nil {
		err := e.update(ctx, nil, func(s *policy.State) error { return s.RequestStop(state.Task.ID, policy.Cancel, t.Reason) })
		if errors.Is(err, policy.ErrSuperseded) {
			return nil
		}
		return err
	}
	if !external {
		return nil
	}
	active, err := executor.Active(ctx, e.admin)
	if err != nil || len(active) == 0 {
		return err
	}
	t.Stop, t.StopReason = policy.Cancel, t.Reason
	return e.Start(ctx, state, t, active)
}

// Await returns the state when no task is running.
func (e *Engine) Await(ctx context.Context) (policy.State, error) {
	ctx, cancel := timeout.Context(ctx, e.host.Clock, 2*requestTimeout)
	defer cancel()
	for {
		state, changed := e.store.State()
		if state.Task == nil {
			return state, nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return state, fmt.Errorf("the ongoing execution has not stopped: %w", ctx.Err())
		}
	}
}

// pause waits until changed is closed, d has passed or ctx is canceled. It returns false in the last case.
func (e *Engine) pause(ctx context.Context, d time.Duration, changed <-chan struct{}) bool {
	timer := e.host.Clock.NewTimer(d)
	defer timer.Stop()
	select {
	case <-changed:
	case <-timer.C():
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}

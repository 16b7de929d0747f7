package engine

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/moldau/moldau/balancer/internal/policy"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/timeout"
	"github.com/moldau/moldau/internal/client/balance"
	"github.com/moldau/moldau/internal/client/balance/clusterload"
)

// gapSamples limits the time that one gap between samples adds to View.Steady, in sampling
// intervals. A broker may have been in service while this instance could not see it.
const gapSamples = 3

// monitor holds the samples.
type monitor struct {
	turn chan struct{} // holds a token while a sample is being taken, and guards the samples
	// Rates are averages from older to latest. old replaces older after each load window.
	older, old, latest *clusterload.Sample
	started            clock.Mono
	snapshot           atomic.Pointer[Snapshot]
	failure            atomic.Pointer[error]
}

// Snapshot is the result of a sample. It is immutable.
type Snapshot struct {
	policy.View
	AtMs int64
	// Findings returns the problems of the cluster, and Rebalance the plan for all goals. Each
	// computes its result once.
	Findings  func() []policy.Finding
	Rebalance func() balance.Plan
	// State is the shared state from before the sample.
	State policy.State
	at    clock.Mono
}

// Latest returns the latest snapshot, which is nil before the first sample, and the error of the
// latest attempt to take a sample.
func (e *Engine) Latest() (*Snapshot, error) {
	if failure := e.monitor.failure.Load(); failure != nil {
		return e.monitor.snapshot.Load(), *failure
	}
	return e.monitor.snapshot.Load(), nil
}

// Sample reads the cluster and returns the new snapshot.
func (e *Engine) Sample(ctx context.Context) (*Snapshot, error) {
	m := &e.monitor
	select {
	case m.turn <- struct{}{}:
		defer func() { <-m.turn }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	reading, cancel := timeout.Context(ctx, e.host.Clock, requestTimeout)
	defer cancel()
	state, _ := e.store.State()
	sample, err := clusterload.Read(reading, e.admin, e.host.Clock)
	if ctx.Err() == nil {
		m.failure.Store(&err)
	}
	if err != nil {
		return nil, err
	}
	var previous policy.View
	if m.latest == nil {
		m.older, m.old, m.latest = sample, sample, sample
	} else {
		previous = m.snapshot.Load().View
	}
	if sample.Since(m.old) >= e.config.load {
		m.older, m.old = m.old, sample
	}
	view := previous.Next(clusterload.Between(m.older, sample), sample.Reassigning, min(sample.Since(m.latest), gapSamples*e.config.sampleEvery))
	p, nowMs := e.Policy(), e.NowMs()
	s := &Snapshot{
		View: view, AtMs: nowMs, State: state, at: e.host.Clock.Mono(),
		Findings:  sync.OnceValue(func() []policy.Finding { return p.Findings(view, state, nowMs) }),
		Rebalance: sync.OnceValue(func() balance.Plan { return balance.Compute(p.Restricted(view, state, nowMs), p.Planner) }),
	}
	m.latest = sample
	m.snapshot.Store(s)
	return s, nil
}

// watch takes a sample in each interval and after each change of the state.
func (e *Engine) watch(ctx context.Context) {
	for reported := ""; ; {
		_, changed := e.store.State()
		s, err := e.Sample(ctx)
		if err == nil && e.Leader() {
			err = e.decide(ctx, s)
		}
		switch {
		case err == nil || ctx.Err() != nil || errors.Is(err, policy.ErrBusy) || errors.Is(err, policy.ErrSuperseded):
			reported = ""
		case err.Error() != reported:
			reported = err.Error()
			e.host.Logger.Warn("cannot check the cluster", "error", err)
		}
		if !e.pause(ctx, e.config.sampleEvery, changed) {
			return
		}
	}
}

// decide makes at most one change of the state. The change causes the next sample.
func (e *Engine) decide(ctx context.Context, s *Snapshot) error {
	p, state := e.Policy(), s.State
	if !slices.Equal(s.Maintenance(state), state.Maintenance) {
		return e.update(ctx, nil, func(state *policy.State) error {
			state.Maintenance = s.Maintenance(*state)
			return nil
		})
	}
	if state.Task != nil {
		reason := p.Interrupt(s.Findings(), s.View, state, e.NowMs())
		if reason == "" {
			return nil
		}
		return e.update(ctx, nil, func(next *policy.State) error { return next.RequestStop(state.Task.ID, policy.Finish, reason) })
	}
	if f := p.Choose(s.Findings(), s.View, state, e.NowMs()); f != nil {
		t := policy.Task{ID: e.NewID(), Kind: f.Kind, Reason: f.Reason, Brokers: f.Brokers, Automatic: true, Limits: e.Limits()}
		return e.Start(ctx, state, t, f.Moves)
	}
	return nil
}

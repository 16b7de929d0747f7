package engine

import (
	"context"
	"errors"
	"reflect"
	"slices"

	"github.com/moldau/moldau/balancer/internal/policy"
	"github.com/moldau/moldau/balancer/internal/store"
	"github.com/moldau/moldau/internal/base/timeout"
	"github.com/moldau/moldau/internal/client/balance/moves"
	"github.com/moldau/moldau/internal/client/balance/moves/executor"
)

// reportedMovesMax is the number of running and failed moves in a progress report.
const reportedMovesMax = 200

// lead executes the tasks while this instance is the leader.
func (e *Engine) lead(ctx context.Context) {
	for {
		state, changed := e.store.State()
		var err error
		switch {
		case !e.Leader():
		case state.Task != nil:
			err = e.execute(ctx, state.Task)
		case state.Sweeps > 0:
			err = e.sweep(ctx, state.Sweeps)
		}
		if err != nil && ctx.Err() == nil && !errors.Is(err, policy.ErrSuperseded) {
			changed = nil
			e.host.Logger.Warn("cannot execute the task", "error", err)
		}
		if !e.pause(ctx, retryBackoff, changed) {
			return
		}
	}
}

// run is one attempt of one instance to execute a task.
type run struct {
	*Engine
	id, task      string
	detach        context.CancelFunc
	cancel, drain chan struct{}
	reported      store.Progress
}

// execute runs or resumes a task. Claiming the task fences the previous run, and proves that this
// instance has read the latest state.
func (e *Engine) execute(ctx context.Context, t *policy.Task) error {
	running, detach := context.WithCancel(ctx)
	defer detach()
	r := &run{Engine: e, id: e.NewID(), task: t.ID, detach: detach, cancel: make(chan struct{}), drain: make(chan struct{})}
	if err := e.update(ctx, nil, func(s *policy.State) error { return s.Claim(t.ID, r.id) }); err != nil {
		return err
	}
	plan, err := e.store.Plan(t)
	if r.obey(); err == nil {
		limits := moves.Limits{Throttle: t.Limits.Throttle, PerBroker: t.Limits.PerBroker, Total: t.Limits.Total, Leaders: t.Limits.Leaders}
		_, err = executor.Run(running, e.admin, plan, executor.Options{
			Limits: limits, Clock: e.host.Clock, Interval: e.config.checkEvery, Progress: r.report, Cancel: r.cancel, Drain: r.drain, Dead: e.dead,
		})
	}
	if running.Err() == nil {
		if err = r.end(ctx, err); !errors.Is(err, policy.ErrSuperseded) {
			return err
		}
	}
	return e.requestSweep(ctx)
}

// dead returns the brokers whose replicas the balancer is waiting to replace.
func (e *Engine) dead() []int32 {
	if s, _ := e.Latest(); s != nil {
		return e.Policy().Dead(s.View, s.State)
	}
	return nil
}

// obey applies the shared state to the run. The run detaches if it no longer owns the task.
func (r *run) obey() {
	state, _ := r.store.State()
	switch {
	case !state.RunBy(r.id) || !r.Leader():
		r.detach()
	case state.Task.Stop == policy.Cancel:
		closeOnce(r.cancel)
	case state.Task.Stop == policy.Finish:
		closeOnce(r.drain)
	}
}

func closeOnce(c chan struct{}) {
	select {
	case <-c:
	default:
		close(c)
	}
}

func (r *run) report(p moves.Progress) {
	report := store.Progress{Progress: p, Task: r.task, Leadership: map[moves.State]int{}}
	report.Moves = []moves.Status{}
	for _, m := range p.Moves {
		if copies(m.Move) == 0 {
			report.Leadership[m.State]++
		}
		if (m.State == moves.Running || m.State == moves.Failed) && len(report.Moves) < reportedMovesMax {
			report.Moves = append(report.Moves, m)
		}
	}
	if r.obey(); r.Leader() && !reflect.DeepEqual(report, r.reported) {
		r.reported = report
		r.store.Report(report)
	}
}

// copies returns the number of replicas that a move copies.
func copies(m moves.Move) int {
	n := len(m.Dirs)
	for _, id := range m.To {
		if _, counted := m.Dirs[id]; !counted && !slices.Contains(m.From, id) {
			n++
		}
	}
	return n
}

// end records the result of the executor.
func (r *run) end(ctx context.Context, result error) error {
	outcome, message := policy.Completed, ""
	if errors.Is(result, executor.ErrCanceled) {
		outcome = policy.Stopped
	} else if result != nil {
		outcome, message = policy.Failed, result.Error()
	}
	if err := r.update(ctx, nil, func(s *policy.State) error { return s.End(r.id, outcome, message, r.NowMs()) }); err != nil {
		return err
	}
	if outcome == policy.Failed {
		r.host.Logger.Error("task failed", "task", r.task, "error", message)
	} else {
		r.host.Logger.Info("task ended", "task", r.task, "outcome", outcome)
	}
	return nil
}

// requestSweep makes the leader remove the throttles again. A run that was paused may have set a
// throttle after the next leader had removed them.
func (e *Engine) requestSweep(ctx context.Context) error {
	for ctx.Err() == nil && e.update(ctx, nil, func(s *policy.State) error { s.Sweeps++; return nil }) != nil {
		e.host.Clock.Sleep(retryBackoff, ctx.Done())
	}
	return ctx.Err()
}

// sweep removes the throttles as soon as no partition is moving.
func (e *Engine) sweep(ctx context.Context, requests int) error {
	ctx, cancel := timeout.Context(ctx, e.host.Clock, requestTimeout)
	defer cancel()
	if active, err := executor.Active(ctx, e.admin); err != nil || len(active) > 0 {
		return err
	}
	if _, err := executor.Run(ctx, e.admin, nil, executor.Options{Clock: e.host.Clock, Interval: e.config.checkEvery}); err != nil {
		return err
	}
	return e.update(ctx, nil, func(s *policy.State) error {
		s.Sweeps = max(s.Sweeps-requests, 0)
		return nil
	})
}

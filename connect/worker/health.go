package worker

import (
	"context"
	"time"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/base/retry"
)

const (
	// retryTimeout is how long calls to connectors are retried unless a longer time is configured.
	// It is shorter than the time after which a group removes a member that does not poll.
	retryTimeout = 45 * time.Second
	// retryReportTime is how long a call is retried before the task's status shows the error.
	retryReportTime = 5 * time.Second
	// recoveryTime is how long a restarted task must run without records and without errors before
	// it counts as running.
	recoveryTime = 3 * time.Second
)

// report records and publishes the state of the task.
func (r *run) report(state State, trace string) {
	r.statusMu.Lock()
	defer r.statusMu.Unlock()
	r.state.Store(&state)
	r.reason = trace
	r.publishLocked(state)
}

// opened reports that the task has started. A task that restarts after a failure keeps the state
// RESTARTING until it has recovered, because it may fail on the same record again.
func (t *task) opened() {
	t.idleSince = t.Clock.Mono()
	if !t.recovering.Load() {
		t.report(Running, "")
	}
}

// progressed is called after each successful step. delivered is true if the step has written
// records and the destination has confirmed them.
func (t *task) progressed(delivered bool) {
	t.observer.logOmitted(skipLogInterval)
	if t.recovering.Load() && (delivered || t.Clock.Mono().Sub(t.idleSince) >= recoveryTime) {
		t.recovering.Store(false)
		t.report(Running, "")
	}
}

// attempt calls f until it succeeds, returns a non-retriable error, or the retry timeout expires.
func (t *task) attempt(ctx context.Context, least time.Duration, f func() error) error {
	began, err := t.Clock.Mono(), f()
	if err == nil {
		return nil
	}
	limit := max(t.plan.Common.Millis("errors.retry.timeout"), least)
	forever := t.plan.Common.Number("errors.retry.timeout") < 0
	delays := retry.Between(100*time.Millisecond, t.plan.Common.Millis("errors.retry.delay.max.ms"))
	for pause := delays.Next(0); sdk.IsRetriable(err) && ctx.Err() == nil; pause = delays.Next(pause) {
		waited := t.Clock.Mono().Sub(began)
		if !forever && waited+pause > limit {
			break
		}
		t.observer.Retried(err)
		if waited >= retryReportTime && !t.retrying.Swap(true) && !t.recovering.Load() {
			t.report(Running, t.hide(err.Error())+"\nThe task is retrying.")
		}
		if !t.Clock.Sleep(pause, ctx.Done()) {
			err = ctx.Err()
			break
		}
		t.holds.releaseRetriable()
		err = f()
	}
	if t.retrying.Swap(false) && err == nil && !t.recovering.Load() {
		t.report(Running, "")
	}
	return err
}

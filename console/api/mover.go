package api

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/moldau/moldau/internal/base/timeout"
	"github.com/moldau/moldau/internal/client/balance/moves"
	"github.com/moldau/moldau/internal/client/balance/moves/executor"
	"github.com/moldau/moldau/internal/service"
)

const (
	// runsMax is the number of topics that a console reassigns concurrently.
	runsMax = 100
	// closeTimeout is how long a stopping console tries to remove its throttles.
	closeTimeout = 5 * time.Second
)

var errReassigning = httpError{http.StatusConflict, "the topic is being reassigned: wait for the reassignment, or cancel it"}

// mover runs reassignments in the background, with the credentials of the users who start them.
type mover struct {
	mu   sync.Mutex
	runs []*moveRun // the latest run of each topic
}

// moveRun is one call of executor.Run.
type moveRun struct {
	cluster   *Cluster
	first     moves.Key // the first partition of the plan
	throttle  int64
	rollBack  func() // cancels the moves and removes the throttles
	abandon   func() // leaves the cluster as it is
	handOver  func() // submits all remaining moves to the cluster
	canceling atomic.Bool
	status    atomic.Pointer[runStatus]
	done      chan struct{}
	err       error // valid when done is closed
}

// runStatus is the part of the state of a reassignment that only the console knows.
type runStatus struct {
	Active   bool   `json:"active"`
	Pending  int    `json:"pending"`
	Throttle int64  `json:"throttle"`
	Slowed   string `json:"slowed,omitempty"`
	Error    string `json:"error,omitempty"`

	remaining []moves.Move // pending or running
}

func (run *moveRun) finished() bool { return !run.status.Load().Active }

// conflictsWith reports whether a run would replace the rate of another run.
func (run *moveRun) conflictsWith(other *moveRun) bool {
	return other.cluster == run.cluster && !other.finished() && min(run.throttle, other.throttle) > 0 && run.throttle != other.throttle
}

func (run *moveRun) report(p moves.Progress) {
	status := runStatus{Active: true, Pending: p.Pending, Throttle: p.Throttle, Slowed: p.Slowed}
	for _, m := range p.Moves {
		if m.State == moves.Pending || m.State == moves.Running {
			status.remaining = append(status.remaining, m.Move)
		}
	}
	run.status.Store(&status)
}

// submitRemaining starts all remaining moves, so that the cluster completes them without the console.
func (run *moveRun) submitRemaining(ctx context.Context, r *request) error {
	targets := map[moves.Key][]int32{}
	remaining := run.status.Load().remaining
	for _, m := range remaining {
		targets[m.Key()] = m.To
	}
	results, err := r.admin().Reassign(ctx, targets)
	for _, m := range remaining {
		err = cmp.Or(err, results[m.Key()])
	}
	return err
}

// sameTopic reports whether a run reassigns the topic of the request.
func (r *request) sameTopic(run *moveRun) bool {
	return run.cluster == r.cluster && run.first.Topic == r.PathValue("topic")
}

// find returns the latest run for the topic of a request, or nil.
func (m *mover) find(r *request) *moveRun {
	m.mu.Lock()
	defer m.mu.Unlock()
	if i := slices.IndexFunc(m.runs, r.sameTopic); i >= 0 {
		return m.runs[i]
	}
	return nil
}

func (m *mover) add(r *request, run *moveRun) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	full := len(m.runs) >= runsMax
	m.runs = slices.DeleteFunc(m.runs, func(old *moveRun) bool { return old.finished() && (full || r.sameTopic(old)) })
	switch {
	case slices.ContainsFunc(m.runs, r.sameTopic):
		return errReassigning
	case slices.ContainsFunc(m.runs, run.conflictsWith):
		return httpError{http.StatusConflict, "another topic is being reassigned with a different throttle, and a broker has " +
			"only one: use the same throttle, or wait for that reassignment"}
	case len(m.runs) >= runsMax:
		return httpError{http.StatusTooManyRequests, fmt.Sprintf("the console is already reassigning %d topics", runsMax)}
	}
	m.runs = append(m.runs, run)
	return nil
}

// start runs a plan that is not empty. It returns when the cluster has accepted or rejected the first
// requests. If ctx ends before that, the run is canceled.
func (m *mover) start(ctx context.Context, r *request, plan []moves.Move, throttle int64) error {
	runCtx, release := service.CallerOf(ctx).Retain()
	execution, handOver := context.WithCancel(runCtx)
	canceled, started := make(chan struct{}), make(chan struct{})
	run := &moveRun{
		cluster: r.cluster, first: plan[0].Key(), throttle: throttle,
		abandon: release, handOver: handOver, done: make(chan struct{}),
	}
	run.rollBack = func() {
		if !run.canceling.Swap(true) {
			close(canceled)
		}
	}
	run.status.Store(&runStatus{Active: true, remaining: plan})
	if err := m.add(r, run); err != nil {
		release()
		return err
	}
	go func() {
		defer close(run.done)
		defer release()
		_, err := executor.Run(execution, r.admin(), plan, executor.Options{
			Limits: moves.Limits{Throttle: throttle}, Clock: r.api.Clock, Cancel: canceled,
			Started:  func() { close(started) },
			Progress: run.report, KeepOtherThrottles: true,
		})
		if execution.Err() != nil && runCtx.Err() == nil {
			err = run.submitRemaining(runCtx, r)
		}
		run.finish(r, err, started)
	}()
	select {
	case <-started:
		return nil
	case <-run.done:
		return run.err
	case <-ctx.Done():
		run.rollBack()
		return ctx.Err()
	}
}

// finish records the result of a run.
func (run *moveRun) finish(r *request, err error, started <-chan struct{}) {
	if errors.Is(err, context.Canceled) || errors.Is(err, kerr.SaslAuthenticationFailed) {
		err = errors.New("the console has stopped, or the user's credentials are no longer valid: the running moves " +
			`continue with their throttles; run "moldau topic reassign" with --resume or --cancel`)
	}
	run.err = err
	var status runStatus
	select {
	case <-started:
		status.Error = errorText(unlessCanceled(err))
	default: // the response to the request has the error
	}
	if status.Error != "" {
		r.api.activity.add(Change{
			At: r.api.Clock.Wall(), Cluster: r.cluster.Name, Who: callerName(r.Context()),
			Did: "reassigned partitions of topic", What: run.first.Topic, Error: status.Error,
		})
	}
	run.status.Store(&status)
}

// stop cancels the run for the topic of a request, and reports whether there was one.
func (m *mover) stop(ctx context.Context, r *request) (stopped bool, err error) {
	run := m.find(r)
	if run == nil || run.finished() {
		return false, nil
	}
	// The run may have another user's credentials, so the cluster first authorizes this caller.
	results, err := r.admin().Reassign(ctx, map[moves.Key][]int32{run.first: nil})
	if err != nil || errors.Is(results[run.first], kerr.ClusterAuthorizationFailed) {
		return false, cmp.Or(err, results[run.first])
	}
	run.rollBack()
	select {
	case <-run.done:
		return true, unlessCanceled(run.err)
	case <-ctx.Done():
		return true, ctx.Err()
	}
}

// Close stops the reassignments that users have started, and returns an error for each that is
// incomplete. It cancels those with a throttle, which would otherwise stay in the cluster. The cluster
// completes the others. Call Close after the last request.
// It also interrupts the jobs.
func (a *API) Close() error {
	defer a.jobs.interrupt()()
	a.mover.mu.Lock()
	runs := slices.DeleteFunc(slices.Clone(a.mover.runs), (*moveRun).finished)
	a.mover.mu.Unlock()
	ctx, cancel := timeout.Context(context.Background(), a.Clock, closeTimeout)
	defer cancel()
	for _, run := range runs {
		if run.throttle > 0 || run.canceling.Load() {
			run.rollBack()
		} else {
			run.handOver()
		}
	}
	var errs []error
	for _, run := range runs {
		select {
		case <-run.done:
		case <-ctx.Done():
			run.abandon()
			<-run.done
		}
		if run.err != nil {
			errs = append(errs, fmt.Errorf("topic %s: %w", run.first.Topic, run.err))
		}
	}
	return errors.Join(errs...)
}

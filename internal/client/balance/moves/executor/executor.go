// Package executor runs a plan of replica moves on any Kafka cluster. It
// connects the state machine of package moves to package admin.
//
// The executor stores no state outside the cluster. Running a plan again resumes
// it, and every run ends by removing the throttles of the partitions that are no
// longer moving, including those that a crashed run has left (ADR 0048).
package executor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/balance/moves"
)

var (
	// ErrFailed matches the error of a run in which some moves have failed.
	ErrFailed = errors.New("moves failed")
	// ErrCanceled is the error of a run in which some moves were canceled.
	ErrCanceled = errors.New("the moves were canceled")
)

// Options configures Run.
type Options struct {
	moves.Limits
	Clock clock.Clock // required
	// Interval is the pause between two observations of the cluster. The default is 500 ms.
	Interval time.Duration
	// Progress, if set, is called on Run's goroutine after each observation.
	Progress func(moves.Progress)
	// Started, if set, is called once, when the cluster has accepted the first requests.
	Started func()
	// KeepOtherThrottles makes a run that has set no throttle leave all throttles in place.
	KeepOtherThrottles bool
	// Closing Cancel rolls back the running moves and skips the pending moves.
	Cancel <-chan struct{}
	// Closing Drain skips the pending moves and lets the running moves complete.
	Drain <-chan struct{}
	// Dead, if set, returns the brokers that are not expected to return. The moves that wait for
	// these brokers are canceled.
	Dead func() []int32
}

// run is one call of Run.
type run struct {
	client    *admin.Client
	opts      Options
	scheduler *moves.Scheduler
	throttles throttles
}

// Run executes a plan and removes its throttles. It returns nil if all moves are
// done. It retries while the cluster is unavailable.
//
// If ctx ends, Run returns the context's error immediately. The running moves
// then continue with their throttles, and a later Run resumes the plan.
func Run(ctx context.Context, client *admin.Client, plan []moves.Move, opts Options) (moves.Progress, error) {
	if opts.Clock == nil {
		return moves.Progress{}, errors.New("the executor requires a clock")
	}
	scheduler, err := moves.NewScheduler(plan, opts.Limits)
	if err != nil {
		return moves.Progress{}, err
	}
	opts.Interval = cmp.Or(opts.Interval, 500*time.Millisecond)
	r := &run{client, opts, scheduler, newThrottles(client, plan)}
	err = r.repeat(ctx, func() (bool, error) {
		err := r.step(ctx)
		if err == nil && opts.Started != nil {
			opts.Started()
			opts.Started = nil
		}
		return scheduler.Progress().Finished(), err
	})
	if ctx.Err() == nil && (r.throttles.began || !opts.KeepOtherThrottles) {
		if left := r.repeat(ctx, func() (bool, error) { return r.throttles.remove(ctx) }); left != nil && err == nil {
			err = fmt.Errorf("cannot remove the throttles: %w", left)
		}
	}
	progress := scheduler.Progress()
	return progress, cmp.Or(ctx.Err(), err, outcome(progress))
}

// outcome returns the error that describes a finished plan, or nil.
func outcome(p moves.Progress) error {
	if i := slices.IndexFunc(p.Moves, func(m moves.Status) bool { return m.State == moves.Failed }); i >= 0 {
		return fmt.Errorf("%d of %d %w: %s: %s", p.Failed, len(p.Moves), ErrFailed, p.Moves[i].Key(), p.Moves[i].Error)
	}
	if p.Canceled > 0 {
		return ErrCanceled
	}
	return nil
}

// repeat calls step and reports the progress until step is done or fails permanently.
func (r *run) repeat(ctx context.Context, step func() (done bool, err error)) error {
	for {
		began := r.opts.Clock.Mono()
		done, err := step()
		if permanent(err) || ctx.Err() != nil {
			return cmp.Or(ctx.Err(), err)
		}
		if r.opts.Progress != nil {
			progress := r.scheduler.Progress()
			progress.Slowed = cmp.Or(progress.Slowed, r.throttles.yielded)
			if err != nil {
				progress.Slowed = "retrying: " + err.Error()
			}
			r.opts.Progress(progress)
		}
		if done && err == nil {
			return nil
		}
		// Observing a large cluster is expensive, so it takes at most half of the time.
		if !r.opts.Clock.Sleep(max(r.opts.Interval, r.opts.Clock.Mono().Sub(began)), ctx.Done()) {
			return ctx.Err()
		}
	}
}

// permanent reports whether a retry of the request cannot succeed.
func permanent(err error) bool {
	var code *kerr.Error
	if partial := (*admin.PartialError)(nil); errors.As(err, &partial) {
		return slices.ContainsFunc(partial.Failures, func(f admin.Failure) bool { return permanent(f.Err) })
	}
	return errors.As(err, &code) && !code.Retriable || errors.Is(err, errOffline)
}

func closed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// step observes the cluster and sends the scheduler's requests.
func (r *run) step(ctx context.Context) error {
	o, err := observe(ctx, r.client, r.opts.Clock, r.scheduler.Watched())
	if err != nil {
		return err
	}
	o.Impaired = r.client.ImpairedBrokers(ctx, r.scheduler.AwaitedLeaders(o))
	if closed(r.opts.Cancel) {
		r.scheduler.Cancel()
	} else if closed(r.opts.Drain) {
		r.scheduler.Drain()
	}
	if r.opts.Dead != nil {
		r.scheduler.SetDead(r.opts.Dead())
	}
	requests := r.scheduler.Step(o)
	if !closed(r.opts.Cancel) { // a cancellation must not depend on the permission to throttle
		if err := r.throttles.apply(ctx, requests.Throttles, o); err != nil {
			return fmt.Errorf("cannot set the throttle: %w", err)
		}
	}
	r.moveDirs(ctx, requests.Dirs)
	return cmp.Or(r.reassign(ctx, requests.Reassign), r.elect(ctx, requests.Elect))
}

func (r *run) reassign(ctx context.Context, targets map[moves.Key][]int32) error {
	if len(targets) == 0 {
		return nil
	}
	results, err := r.client.Reassign(ctx, targets)
	if err != nil {
		return fmt.Errorf("reassign partitions: %w", err)
	}
	for _, key := range slices.SortedFunc(maps.Keys(results), moves.Key.Compare) {
		if err := results[key]; err == nil {
			r.scheduler.Accepted(key)
		} else if permanent(err) {
			r.scheduler.Rejected(key, err)
		}
	}
	return nil
}

func (r *run) moveDirs(ctx context.Context, requests []moves.DirRequest) {
	for _, req := range requests {
		switch err := r.client.MoveReplicaDir(ctx, req.Broker, req.Key, req.Dir); {
		case err == nil:
			r.scheduler.AcceptedDir(req)
		case permanent(err), errors.Is(err, kerr.KafkaStorageError):
			r.scheduler.Rejected(req.Key, fmt.Errorf("broker %d cannot move the replica to %s: %w", req.Broker, req.Dir, err))
		}
	}
}

// elect runs preferred leader elections. The next step repeats those that fail.
func (r *run) elect(ctx context.Context, keys []moves.Key) error {
	if len(keys) == 0 {
		return nil
	}
	var set kadm.TopicsSet
	for _, key := range keys {
		set.Add(key.Topic, key.Partition)
	}
	ctx, cancel := r.client.Bound(ctx)
	defer cancel()
	elections, err := r.client.ElectLeaders(ctx, set, admin.ElectionOptions{})
	if err != nil && (!admin.IsPartial(err) || errors.Is(err, kerr.ClusterAuthorizationFailed)) {
		return err
	}
	return r.acceptPinned(ctx, slices.DeleteFunc(elections, func(e admin.Election) bool { return e.Elected || e.Error != "" }))
}

// acceptPinned examines elections that were not needed. If the topic has leader racks, the controller may
// prefer another replica than the first, and the move must not wait for the first.
func (r *run) acceptPinned(ctx context.Context, needless []admin.Election) error {
	var topics []string
	for _, e := range needless {
		topics = append(topics, e.Topic)
	}
	racks, err := r.client.LeaderRacks(ctx, slices.Compact(topics))
	for _, e := range needless {
		if len(racks[e.Topic]) > 0 {
			r.scheduler.Pinned(moves.Key{Topic: e.Topic, Partition: e.Partition})
		}
	}
	return err
}

package mm2

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/moldau/moldau/internal/base/retry"
	"github.com/moldau/moldau/internal/client/mirroring/mirrorinfo"
	"github.com/moldau/moldau/internal/service"
	"github.com/moldau/moldau/mirror/internal/mm2/config"
	"github.com/moldau/moldau/mirror/internal/mm2/state"
)

const (
	// stopTimeout is how long a stopping flow may take to commit and to report.
	stopTimeout = 5 * time.Second
	// sessionBackoffMin and sessionBackoffMax limit the delay after a failed session.
	sessionBackoffMin = 100 * time.Millisecond
	sessionBackoffMax = 2 * time.Second
	// jobRetry is the longest delay after a periodic job has failed.
	jobRetry = 10 * time.Second
)

// flow copies from one cluster to another.
type flow struct {
	*config.Flow
	all            *config.Config
	host           *service.Host
	logger         *slog.Logger
	source, target cluster
	journal        *journal
	board          *board

	elected                atomic.Bool
	records, bytes, losses atomic.Int64 // committed by this process
	untranslated           atomic.Int64 // group offsets without a checkpoint in the last round

	reverts mirrorinfo.Reverts[string]
	configs atomic.Pointer[[]string] // the properties that the flow copies; nil before it has compared any

	// partitions is owned by the current session. It outlives sessions to keep the backoffs.
	partitions map[state.Partition]*partition
}

func newFlow(h *service.Host, all *config.Config, c *config.Flow, source, target cluster) *flow {
	logger := h.Logger.With("flow", c.Name())
	return &flow{
		Flow: c, all: all, host: h, logger: logger, source: source, target: target,
		journal: &journal{flow: c, store: state.NewStore(c.Source)}, board: newBoard(logger), partitions: map[state.Partition]*partition{},
		reverts: mirrorinfo.Reverts[string]{Slow: true},
	}
}

// run takes part in the flow's election, and works while this instance is elected.
func (f *flow) run(ctx context.Context) {
	for _, c := range []cluster{f.target, f.source} {
		awaitEndOfDrill(ctx, f.host, c, func(err error) { f.board.report(copyJob, err) })
	}
	client := f.target.Client()
	defer client.Close()
	changed := make(chan struct{}, 1)
	elect := func(elected bool) {
		if f.elected.Swap(elected) != elected {
			select {
			case changed <- struct{}{}:
			default:
			}
		}
	}
	member := newCandidate(f, client, elect)
	identified := member.identify(ctx)
	joined, leave := context.WithCancel(f.host.Life) // the instance leaves only after its last commit
	var all sync.WaitGroup
	defer all.Wait()
	defer leave()
	all.Go(func() { member.Run(joined) })
	if !identified {
		all.Go(func() { member.identifyLater(ctx) })
	}
	all.Go(func() { f.every(ctx, lagJob, f.Status, f.measure) })
	for ctx.Err() == nil {
		term, end := context.WithCancel(ctx)
		var working sync.WaitGroup
		if f.elected.Load() {
			working.Go(func() { f.work(term, member.Active) })
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
		end()
		working.Wait()
	}
}

// work runs sessions and the periodic jobs until ctx is canceled.
func (f *flow) work(ctx context.Context, active func() bool) {
	f.logger.Info("this instance runs the flow")
	grace, cancel := outlive(ctx, f.host, stopTimeout)
	defer cancel()
	var jobs sync.WaitGroup
	jobs.Go(func() { f.every(ctx, "checkpoints", f.Checkpoints, f.unlessDrill(newCheckpointer(f).emit)) })
	jobs.Go(func() { f.every(ctx, "group offsets", f.SyncGroups, f.unlessDrill(newCheckpointer(f).syncGroups)) })
	jobs.Go(func() { f.every(ctx, "configurations", f.SyncConfigs, f.syncConfigs) })
	jobs.Go(func() { f.every(ctx, "ACLs", f.SyncACLs, f.syncACLs) })
	jobs.Go(func() { f.every(ctx, "status", f.Status, f.publish) })
	for backoff := sessionBackoffMin; ctx.Err() == nil; backoff = retry.Between(sessionBackoffMin, sessionBackoffMax).Next(backoff) {
		if active() {
			s := newSession(f)
			err := checkDrill(ctx, f.target, f.source)
			if err == nil {
				err = s.run(ctx, grace)
			}
			if ctx.Err() == nil {
				f.board.report(copyJob, err)
			}
			if s.commits > 0 {
				backoff = sessionBackoffMin
			}
		}
		f.host.Clock.Sleep(backoff, ctx.Done())
	}
	jobs.Wait()
	if active() {
		_ = f.writeReport(grace, true) // without this report, the previous one becomes stale
	}
}

// errNotReady makes a job wait for the session without reporting a problem.
var errNotReady = errors.New("the flow has not started yet")

// every runs a job periodically until ctx is canceled. A zero interval disables the job.
func (f *flow) every(ctx context.Context, name string, interval time.Duration, job func(context.Context) error) {
	for delay := time.Duration(0); interval > 0 && f.host.Clock.Sleep(delay, ctx.Done()); {
		switch err := job(ctx); {
		case ctx.Err() != nil:
			return
		case errors.Is(err, errNotReady):
			delay = min(interval, time.Second)
		default:
			if delay = interval; err != nil {
				delay = min(interval, jobRetry)
			}
			f.board.report(name, err)
		}
	}
}

func (f *flow) remote(topic string) string { return f.Policy.Remote(f.Source, topic) }

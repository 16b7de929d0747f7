package worker

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"runtime/debug"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/connect/internal/journal"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/base/budget"
	"github.com/moldau/moldau/internal/base/longlock"
	"github.com/moldau/moldau/internal/base/profilelabel"
	"github.com/moldau/moldau/internal/base/retry"
	"github.com/moldau/moldau/internal/base/timeout"
	"github.com/moldau/moldau/internal/client/kafkaclient/fetchlimit"
	"github.com/moldau/moldau/internal/security/identity"
)

// State is the state of a connector or task, named as in Kafka Connect.
type State string

// The states of connectors and tasks.
const (
	Unassigned State = "UNASSIGNED"
	Running    State = "RUNNING"
	Paused     State = "PAUSED"
	Failed     State = "FAILED"
	Restarting State = "RESTARTING"
	Stopped    State = "STOPPED"
)

// TaskID identifies a task.
type TaskID struct {
	Connector string
	Task      int
}

func (id TaskID) String() string { return fmt.Sprintf("%s-%d", id.Connector, id.Task) }

// Edges holds the external dependencies of a worker. All fields except GaveUp and Configs are required.
type Edges struct {
	// Life is the lifetime context of the process. It stays active during a graceful stop, so that
	// tasks can store their offsets.
	Life        context.Context
	Client      func(opts ...kgo.Opt) (*kgo.Client, error)
	CloseClient func(*kgo.Client)
	HTTP        *http.Client
	Clock       clock.Clock
	Logger      *slog.Logger
	Secrets     *Secrets
	Offsets     *Offsets
	// CertifiedHTTP presents the worker's certificate, unlike HTTP. It may be nil.
	CertifiedHTTP *http.Client
	// Registry serves the converters that name no registry. It may be nil.
	Registry *http.Client
	// LagClient replaces the client that SinkLag receives. It may be nil.
	LagClient *kgo.Client
	// Memory and Decompressor limit the records that a task fetches without its consumer.
	Memory       *budget.Budget
	Decompressor *fetchlimit.Decompressor
	// OffsetLog is the journal to which source offsets are written.
	OffsetLog *journal.Journal
	// Report is called whenever a task changes state. trace is the reason for a failure.
	Report func(id TaskID, state State, trace string)
	// GaveUp is called after Report if a failed task will not be restarted.
	GaveUp func(id TaskID, trace string)
	// Topic is called for each topic that a task uses.
	Topic func(id TaskID, topic string)
	// UsedTopics returns the topics that were passed to Topic for a connector, on any worker. It may be nil.
	UsedTopics func(connector string) []string
	// Configs returns the configurations of all connectors by their names. It is nil if this worker runs all tasks.
	Configs func() map[string]map[string]string
	// Moved is called with the number of records that a task has read from its source or delivered
	// to its sink.
	Moved func(id TaskID, records int)
}

// Config configures a worker.
type Config struct {
	Connectors    Connectors
	Converters    map[string]string // defaults of connectors, such as key.converter and consumer.session.timeout.ms
	Group         string            // prefix of the transactional IDs
	User          string            // the worker's user in messages; empty if it is unknown
	ConfigTopic   string            // no source may write to it; empty for a standalone worker
	FlushInterval time.Duration
	StopTime      time.Duration // time allowed for a task to stop gracefully
	ExactlyOnce   bool          // applies to sources
	UntilEnd      bool          // AtEnd will be called, so query the sources for their end
	Standalone    bool          // see sdk.Task.Standalone

	// Only the tables of topics need these fields.
	ClusterID        string
	HasAccessControl bool // the worker authenticates its callers
}

// Worker runs tasks.
type Worker struct {
	Config
	Edges
	// Tables has the connector and the identity for the tables of topics. It may be nil. See For.
	Tables *Worker

	mu      sync.Mutex
	running map[TaskID]*run
}

// New returns a worker with no running tasks.
func New(c Config, e Edges) *Worker { return &Worker{Config: c, Edges: e, running: map[TaskID]*run{}} }

// run is a task that is running or waiting to restart.
type run struct {
	*Worker
	id     TaskID
	config map[string]string
	stop   context.CancelFunc
	ended  chan struct{}
	reads  atomic.Pointer[sourceRun] // the current run; the connector's kind determines which field is set
	writes atomic.Pointer[sinkRun]
	redactor
	log      *slog.Logger
	rejected bool // the cluster rejected a record of the last run, so the next run must find that record
	batch    int  // the number of records for the next Put; 0 before the first run

	rejoins      atomic.Int32  // the number of rejoins since the sink last made progress
	statusMu     longlock.Lock // orders the reports of the state
	reason       string        // the trace of the last report, without the problems; guarded by statusMu
	state        atomic.Pointer[State]
	recovering   atomic.Bool // the task has failed and has not made progress since
	retrying     atomic.Bool // the status shows the error of a call that is being retried
	stalled      atomic.Bool // the cluster has not acknowledged a write for retryReportTime
	counters     counters
	lastObserver atomic.Pointer[observer]
}

// Running returns the running tasks and their configurations.
func (w *Worker) Running() map[TaskID]map[string]string {
	w.mu.Lock()
	defer w.mu.Unlock()
	out := map[TaskID]map[string]string{}
	for id, r := range w.running { //det:ok the result is a map
		out[id] = r.config
	}
	return out
}

// Start starts a task that is not running. It returns immediately.
func (w *Worker) Start(id TaskID, config map[string]string) {
	ctx, stop := context.WithCancel(w.Life)
	r := &run{Worker: w.For(config), id: id, config: config, stop: stop, ended: make(chan struct{})}
	r.log = w.Logger.With("connector", id.Connector, "task", id.Task)
	w.mu.Lock()
	w.running[id] = r
	w.mu.Unlock()
	go func() {
		defer close(r.ended)
		profilelabel.Do(ctx, profilelabel.Connector, id.Connector, func() { r.supervise(ctx) })
	}()
}

// Stop stops tasks concurrently and returns when they have stored their offsets.
func (w *Worker) Stop(ids ...TaskID) {
	var all []*run
	w.mu.Lock()
	for _, id := range ids {
		if r := w.running[id]; r != nil {
			all = append(all, r)
		}
	}
	w.mu.Unlock()
	for _, r := range all {
		r.stop()
	}
	for _, r := range all {
		<-r.ended
		w.mu.Lock()
		if w.running[r.id] == r { // the task stays registered until here so that it is not started twice
			delete(w.running, r.id)
		}
		w.mu.Unlock()
	}
}

// StopAll stops all tasks.
func (w *Worker) StopAll() {
	var ids []TaskID
	for id := range w.Running() { //det:ok the tasks stop concurrently
		ids = append(ids, id)
	}
	w.Stop(ids...)
}

const (
	restartDelayMin = time.Second
	// rejoinDelay is how long a sink task waits after its group has removed it.
	rejoinDelay = 200 * time.Millisecond
	// steadyTime is how long a task must run before its restart count is reset.
	steadyTime = 10 * time.Minute
)

// supervise runs a task and restarts it when it fails.
func (r *run) supervise(ctx context.Context) {
	delay := time.Duration(0)
	for restarts := int64(0); ; restarts++ {
		began := r.Clock.Mono()
		plan, err := r.once(ctx)
		for (errors.Is(err, errEvicted) || errors.Is(err, errTooSlow)) && ctx.Err() == nil { // not a failure, so restart.max does not apply
			r.rejoins.Add(1)
			r.log.Warn("the task rejoins its group", "error", r.hide(err.Error()))
			if r.Clock.Sleep(rejoinDelay, ctx.Done()) {
				plan, err = r.once(ctx)
			}
		}
		if ctx.Err() != nil {
			if err != nil {
				r.log.Warn("the task did not stop cleanly", "error", r.hide(err.Error()))
			}
			return
		}
		if r.Clock.Mono().Sub(began) > steadyTime {
			restarts, delay = 0, 0
		}
		restartsMax, delayMax := int64(-1), 5*time.Minute
		if plan != nil {
			restartsMax, delayMax = plan.Common.Number("restart.max"), plan.Common.Millis("restart.delay.max.ms")
		}
		trace := r.hide(err.Error())
		r.counters.failures.Add(1)
		r.recovering.Store(true)
		if restartsMax >= 0 && restarts >= restartsMax {
			r.log.Error("the task failed and will not be restarted", "error", trace)
			r.report(Failed, trace)
			if r.GaveUp != nil {
				r.GaveUp(r.id, trace)
			}
			<-ctx.Done()
			return
		}
		delay = retry.Between(restartDelayMin, delayMax).Next(delay)
		r.log.Warn("the task failed and will be restarted", "in", delay, "error", trace)
		r.report(Failed, fmt.Sprintf("%s.\nThe task restarts in %s.", strings.TrimSuffix(trace, "."), delay))
		if !r.Clock.Sleep(delay, ctx.Done()) {
			return
		}
		r.report(Restarting, trace+"\nThe task was restarted and has not accepted a record since.")
	}
}

// once runs a task until ctx is canceled or the task fails. A panic is treated as a failure.
func (r *run) once(ctx context.Context) (plan *Plan, err error) {
	defer func() {
		if p := recover(); p != nil {
			r.log.Error("a task panicked", "panic", fmt.Sprint(p), "stack", string(debug.Stack()))
			err = fmt.Errorf("the task panicked: %v", p)
		}
	}()
	resolved, secrets, err := r.Secrets.Resolve(r.config)
	if err != nil {
		return nil, err
	}
	plan, wrong := r.plan(resolved)
	r.redactor = newRedactor(plan, resolved, secrets)
	if len(wrong) > 0 {
		return plan, fmt.Errorf("%s: %s", wrong[0].Key, wrong[0].Text)
	}
	t, err := r.newTask(plan)
	if err != nil {
		return plan, err
	}
	defer t.observer.close()
	defer t.observer.logOmitted(0)
	defer t.watchWrites(ctx)()
	ctx, release := identity.WithOwner(ctx, "connector:"+r.id.Connector)
	defer release()
	if plan.Connector.Kind == sdk.Source {
		return plan, r.source(ctx, t)
	}
	return plan, r.sink(ctx, t)
}

// within returns a context that is canceled after d, independently of the task's context.
func (w *Worker) within(d time.Duration) (context.Context, context.CancelFunc) {
	return timeout.Context(w.Life, w.Clock, d)
}

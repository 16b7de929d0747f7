package api

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/client/job"
	"github.com/moldau/moldau/internal/service"
)

const (
	activeJobsMax = 32  // in one console
	recentJobsMax = 200 // runs that a console keeps in memory
)

var (
	errConsoleStopped = fmt.Errorf("%w, because the console has stopped", job.ErrInterrupted)
	errRevoked        = fmt.Errorf("%w, because your sign-in has expired or was revoked", job.ErrInterrupted)
)

// jobKey identifies a job. A user can address only their own jobs, because the owner never comes from a parameter.
type jobKey struct {
	cluster *Cluster
	owner   string
	job.Key
}

func (r *request) jobKey(topic, id string) jobKey {
	return jobKey{r.cluster, service.CallerOf(r.Context()).Identity(), job.Key{Topic: topic, ID: id}}
}

// jobRun is one run of a job in this console.
type jobRun struct {
	key      jobKey
	isStored bool
	stop     context.CancelCauseFunc
	record   atomic.Pointer[job.Record]
	changed  chan struct{}
	done     chan struct{}
	err      error // valid when done is closed
}

func (run *jobRun) isActive() bool { return run.record.Load().State.IsActive() }

func (run *jobRun) view() jobView { return viewOf(*run.record.Load(), run.isStored) }

func (run *jobRun) report(r job.Record) {
	run.record.Store(&r)
	select {
	case run.changed <- struct{}{}:
	default:
	}
}

// await calls report with the states of a run until it ends. If ctx ends first, it stops the run.
func (run *jobRun) await(ctx context.Context, report func(job.Record) error) (job.Record, error) {
	for {
		var err error
		select {
		case <-run.done:
			return *run.record.Load(), cmp.Or(run.err, report(*run.record.Load()))
		case <-run.changed:
			now := *run.record.Load()
			if now.State.IsActive() {
				err = report(now)
			}
		case <-ctx.Done():
			err = ctx.Err()
		}
		if err != nil {
			run.stop(job.ErrStopped)
			return *run.record.Load(), err
		}
	}
}

// jobTable holds the latest run of each job that this console has run.
type jobTable struct {
	mu   sync.Mutex
	runs []*jobRun
}

func (t *jobTable) all() []*jobRun {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Clone(t.runs)
}

func (t *jobTable) find(key jobKey) *jobRun {
	for _, run := range t.all() {
		if run.key == key {
			return run
		}
	}
	return nil
}

func (t *jobTable) remove(key jobKey) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.runs = slices.DeleteFunc(t.runs, func(run *jobRun) bool { return run.key == key && !run.isActive() })
}

// add adds a run and returns it. It returns the earlier run of the same job instead, if that one is active or
// cannot be continued.
func (t *jobTable) add(run *jobRun) (*jobRun, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	active := 0
	for _, other := range t.runs {
		if other.key == run.key && (other.isActive() || !other.isStored) {
			return other, nil
		}
		if other.isActive() {
			active++
		}
	}
	if active >= activeJobsMax {
		const format = "this console is already running %d jobs: wait for one of them, or use another console"
		return nil, httpError{http.StatusTooManyRequests, fmt.Sprintf(format, active)}
	}
	excess := len(t.runs) + 1 - recentJobsMax
	t.runs = slices.DeleteFunc(t.runs, func(other *jobRun) bool {
		if other.isActive() {
			return false
		}
		excess--
		return excess >= 0 || other.key == run.key
	})
	t.runs = append(t.runs, run)
	return run, nil
}

// interrupt makes all jobs end after their current step. The result waits for that.
func (t *jobTable) interrupt() (wait func()) {
	runs := t.all()
	for _, run := range runs {
		run.stop(errConsoleStopped)
	}
	return func() {
		for _, run := range runs {
			<-run.done
		}
	}
}

// jobRequest is a request that starts a job. Its context and its client last as long as the job.
//
// With the parameter job, the response is immediate, and the job continues in the background. The value is the job's
// ID, which the client chooses, so a repeated request never starts a second job. It continues the first one, and
// with the parameter continue it fails if that job is gone. Without job, the response waits for the job's end, and a
// client that disconnects stops the job.
type jobRequest struct {
	*request
	id    string
	waits bool
	stop  context.CancelCauseFunc
	// unlink keeps the end of the HTTP request from ending the context.
	unlink  func() bool
	release func() // nil after start has passed it to the job
}

func (r *request) forJob() (*jobRequest, error) {
	j := &jobRequest{id: r.URL.Query().Get("job")}
	if j.id == "" {
		var nonce [4]byte
		r.api.Entropy.Read(nonce[:])
		j.id, j.waits = fmt.Sprintf("%d-%x", r.api.Clock.Wall(), nonce), true
	}
	if !regexp.MustCompile(`^[\w-]{1,64}$`).MatchString(j.id) {
		return nil, badRequest("a job ID has up to 64 letters, digits, hyphens and underscores")
	}
	valid, releaseCaller := service.CallerOf(r.Context()).Retain()
	ctx, stop := context.WithCancelCause(context.WithoutCancel(r.Context()))
	context.AfterFunc(valid, func() { stop(errRevoked) })
	detached := *r
	detached.Request = r.WithContext(ctx)
	j.request, j.stop = &detached, stop
	j.unlink = context.AfterFunc(r.Context(), func() { stop(job.ErrStopped) })
	j.release = func() {
		stop(nil)
		releaseCaller()
	}
	return j, nil
}

// abandon releases the request, unless it has started its job.
func (r *jobRequest) abandon() {
	if r.release != nil {
		r.release()
	}
}

func (r *jobRequest) key() jobKey { return r.jobKey(r.PathValue("topic"), r.id) }

func (r *jobRequest) group() string { return job.Group(r.PathValue("topic"), r.key().owner, r.id) }

// start runs a job in the background. The caller sets the job's own parts of the configuration.
func (r *jobRequest) start(c job.Config, work func(context.Context, *job.Session) error) (*jobRun, error) {
	a, caller, params := r.api, service.CallerOf(r.Context()), r.URL.Query()
	continues := params.Has("continue")
	c.MustExist = continues && c.Kind == importKind // a redrive has its own memory
	params.Del("continue")
	params.Set("job", r.id)
	c.Query, c.State = params.Encode(), job.Running
	run := &jobRun{
		key: r.key(), isStored: c.Group != "", stop: r.stop, changed: make(chan struct{}, 1), done: make(chan struct{}),
	}
	if continues {
		earlier, err := r.findJob(run.key)
		if err != nil || !run.isStored {
			return nil, cmp.Or[error](err, errNoJob)
		}
		c.Started, c.Sent, c.To = earlier.Started, earlier.Sent, earlier.Clone().To // until the job has its lock
	}
	run.report(c.Clone())
	c.Client, c.Clock, c.Entropy, c.Report, c.Describe = r.client, a.Clock, a.Entropy, run.report, errorText
	c.Dial = func(opts ...kgo.Opt) (*kgo.Client, func(), error) { return r.cluster.Dial(caller, opts...) }
	if !r.unlink() {
		return nil, context.Canceled
	}
	added, err := a.jobs.add(run)
	if added != run {
		return added, err
	}
	release, releaseMemory := r.release, service.KeepMemory(r.Context())
	r.release = nil
	go a.WatchCaller(r.Context(), caller)
	go func() {
		defer close(run.done)
		defer release()
		defer releaseMemory()
		run.err = job.Run(r.Context(), c, work)
		r.logEnd(*run.record.Load(), run.err)
	}()
	return run, nil
}

func (r *jobRequest) logEnd(record job.Record, err error) {
	did := "imported messages into"
	if record.Kind != importKind {
		did = "redrove messages from"
	}
	if errors.Is(err, job.ErrStopped) {
		err = nil
	}
	r.api.activity.add(Change{
		At: r.api.Clock.Wall(), Cluster: r.cluster.Name, Who: callerName(r.Context()), Did: did,
		What: fmt.Sprintf("%s (%s)", record.Topic, plural(record.Sent, "message")), Error: errorText(err),
	})
}

package harness

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/moldau/moldau/clock/simclock"
	"github.com/moldau/moldau/internal/base/invariant"
	"github.com/moldau/moldau/internal/simhook/guard"
	"github.com/moldau/moldau/internal/simhook/simcore"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/internal/aim"
	"github.com/moldau/moldau/sim/internal/bounds"
	"github.com/moldau/moldau/sim/internal/causes"
	"github.com/moldau/moldau/sim/internal/draws"
	"github.com/moldau/moldau/sim/internal/fault"
	"github.com/moldau/moldau/sim/internal/replay"
	"github.com/moldau/moldau/sim/internal/schedule"
	"github.com/moldau/moldau/sim/internal/secrets"
	"github.com/moldau/moldau/sim/internal/setup"
	"github.com/moldau/moldau/sim/internal/snapshots"
	"github.com/moldau/moldau/sim/internal/trial"
	"github.com/moldau/moldau/sim/internal/truth"
	"github.com/moldau/moldau/sim/internal/world"
)

// Limits of the phases of a run, in virtual time.
const (
	startMax    = 30 * time.Second // until all nodes are ready, without faults
	createMax   = 30 * time.Second // until the topics are created
	ProgressMax = 30 * time.Second // until each client has made progress after the heal
	returnMax   = 60 * time.Second // until the clients have stopped
	quietFor    = 4 * time.Second  // before the final reads; long enough for followers to detect a dead connection
	finalMax    = 60 * time.Second // for the final reads
	stopMax     = 30 * time.Second // for a clean stop
	settleFor   = time.Second      // before leftovers are counted
	adminName   = "admin"
)

// retentionDefault is Kafka's default log.retention.hours. No scenario changes it or sets a default
// size limit.
const retentionDefault = 7 * 24 * time.Hour

// Options configures a run.
type Options struct {
	Seed     uint64
	Scenario Scenario
	Duration time.Duration
	// EventsMax and ReadsMax limit the numbers of events and clock reads. Zero means no limit.
	EventsMax, ReadsMax int64
	// Abort ends the process, or the test, when a limit is exceeded.
	Abort func(reason string)
	// Out receives the history and the trace.
	Out io.Writer
	// Rounds, if not nil, receives the journal of the faults, in concurrent writes of whole lines.
	Rounds io.Writer
	// Faults changes the swarm. A name adds a fault, a name with a leading '-' removes it, and
	// "none" removes all faults that were drawn.
	Faults []string
	// Aim selects the mechanisms that aim faults. If it is nil, the seed selects them.
	Aim *aim.Set
	// Without is the set of replication rules that are disabled on the nodes. It requires the build
	// tag explore.
	Without guard.Set
	// Bounds overrides the bounds and counters that the seed chooses.
	Bounds bounds.Option
	// Schedule is the goroutine scheduling policy, if the runtime supports one. If it is zero, the
	// seed determines the policy.
	Schedule schedule.Policy
	// Reduction removes faults, clients and nodes from the run.
	Reduction replay.Reduction
	Timebase  simcore.Timebase
	// Checks controls the checks of beliefs and the clients that sleep.
	Checks Checks
	// Goroutines returns the number of goroutines. If it is nil, the runtime's count is used.
	Goroutines func() int
}

// Done holds the statistics of a completed run.
type Done struct {
	VirtualNs int64            `json:"virtual"`
	Nodes     int              `json:"nodes"` // number of nodes
	Events    int64            `json:"events"`
	Faults    int64            `json:"faults"`
	Requests  int64            `json:"requests"`
	Ops       int64            `json:"ops"`
	Acked     int64            `json:"acked"`
	Marks     map[string]int64 `json:"marks"`
	Reads     int64            `json:"reads"`
	Setup     setup.Summary    `json:"setup"`
	// Record describes the parts of the run that shrinking can remove. The guest writes it on a
	// separate line.
	Record replay.Record `json:"-"`
}

// ErrBroken is wrapped by every error from Run. A broken run is inconclusive.
var ErrBroken = errors.New("broken run")

func broken(format string, args ...any) error {
	return fmt.Errorf("%w: %w", ErrBroken, fmt.Errorf(format, args...))
}

// run is a run in progress.
type run struct {
	o        Options
	plan     Plan
	watch    *world.Stopwatch // wraps Options.Timebase
	origin   time.Time        // the start of the history
	schedule *replay.Schedule
	record   replay.Record
	meter    *world.Meter
	streams  simcore.Streams
	recorder *actor.Recorder
	world    *world.World
	losses   *losses
	leads    *leadership
	doubts   *doubts
	ledger   *truth.Ledger
	keys     secrets.Keys
	metadata *snapshots.Watcher // nil if beliefs are off
	backups  *world.Store       // nil unless planBackups has added backups
	trials   *trial.Trials      // nil if they are off
	aimer    *aim.Aimer
	causes   *causes.Log // nil if the checker is off
	surveyor *surveyor
	scanner  *actor.Scanner
	raft     *actor.RaftScanner
	states   *actor.StateScanner
	scanned  atomic.Int64    // the offset of the metadata log up to which states has all states
	tiers    *tierAudit      // nil without a store
	strays   map[string]bool // directories of former replicas at the end, by host and path
	topics   []*actor.Topic
	marks    hits // of rare states; only a guest has them, and it has one thread
	events   hits // of the nodes' events, by kind
	eventsMu sync.Mutex

	actors []actor.Actor
	hosts  []string
	calm   chan struct{}
	stop   chan struct{}
	// endCalm and endStop close calm and stop. They may be called more than once.
	endCalm, endStop func()
	wg               sync.WaitGroup

	drewFaults  bool               // the scenario's own plan has random faults
	scratch     bool               // the run has the scratch topic
	inspections int                // of the disks by Plan.Secrets
	promised    int64              // end of the latest guarantee that was announced to the checkers
	dead        []*world.Node      // nodes that were left dead during the heal, or nil
	goroutines  int                // count before anything was started
	leftovers   []history.Leftover // found by the script
	expected    []expectation
}

// Run executes one run. Any error wraps ErrBroken.
func Run(o Options) (Done, error) {
	r := &run{o: o, streams: simcore.NewStreams(o.Seed), calm: make(chan struct{}), stop: make(chan struct{})}
	r.endCalm = sync.OnceFunc(func() { close(r.calm) })
	r.endStop = sync.OnceFunc(func() { close(r.stop) })
	if r.o.Goroutines == nil {
		r.o.Goroutines = runtime.NumGoroutine
	}
	r.goroutines = r.o.Goroutines()
	r.o.Reduction.Ending = o.Reduction.Ending.Resolve(r.streams.Stream("ending"))
	if o.Checks.NoAudits || o.Without != 0 { // audits assume all replication rules
		invariant.DisableAudits()
	}
	if err := r.build(); err != nil {
		return Done{}, err
	}
	err := inOrder(r.start, r.create, r.work, r.end, r.recordLogs, r.checkCauses)
	if err != nil {
		r.abandon()
	}
	if closeErr := r.recorder.Close(); err == nil && closeErr != nil {
		err = broken("%w", closeErr)
	}
	if err == nil {
		r.record.Rounds = r.schedule.Rounds()
		err = r.checkFailures()
	}
	return r.done(), err
}

// abandon stops a run that cannot continue. It traces what each goroutine was waiting for.
func (r *run) abandon() {
	r.traceWaiting("stuck")
	r.endCalm()
	r.endStop()
	for _, n := range r.world.Nodes() {
		n.Kill()
	}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		r.wg.Wait()
	}()
	r.world.Await(ended, returnMax)
	r.world.Sleep(settleFor, nil)
}

// build draws the plan and creates its nodes.
func (r *run) build() (err error) {
	d := &Draw{Rand: r.streams.Stream("plan"), Streams: r.streams.Sub("plan"), Duration: r.o.Duration, Features: r.o.Checks.features}
	r.plan = r.o.Scenario.Plan(d)
	r.drewFaults, r.ledger = len(r.plan.Faults.Faults) > 0, r.newLedger()
	if r.plan.Faults, err = changed(r.plan.Faults, r.o.Faults, r.plan.CopiesLostMax); err != nil {
		return broken("%w", err)
	}
	r.planAim()
	if err := r.reduce(); err != nil {
		return broken("%w", err)
	}
	r.watch = &world.Stopwatch{Timebase: r.o.Timebase}
	r.meter = &world.Meter{Base: r.watch, ReadsMax: r.o.ReadsMax, EventsMax: r.o.EventsMax, Over: r.over}
	r.recorder, err = actor.NewRecorder(r.o.Out, r.watch, history.Header{
		Seed: r.o.Seed, Scenario: r.o.Scenario.Name, EpochMs: r.o.Timebase.Now().UnixMilli(), SkewMaxMs: fault.ClockStepMax.Milliseconds(), HeededMaxMs: r.plan.HeededMax.Milliseconds(), Elections: true,
		RetentionMs: retentionDefault.Milliseconds(), RetentionBytes: -1,
	})
	if err != nil {
		return broken("%w", err)
	}
	r.origin = r.watch.Latest()
	r.causes = r.newCauses()
	r.promiseRecords()
	r.setSchedule()
	r.setBounds()
	r.losses, r.leads, r.doubts = newLosses(), newLeadership(), &doubts{}
	r.scanner, r.raft, r.states = actor.NewScanner(r.recorder), actor.NewRaftScanner(r.recorder), actor.NewStateScanner(r.recorder)
	r.world = world.New(world.Config{
		Timebase: r.meter, Streams: r.streams.Sub("world"), Trace: r.trace, Event: r.event, CopiesLostMax: r.plan.CopiesLostMax, Out: r.o.Without,
		DiskStruck: r.onDiskFault, DirectoryGone: r.directoryGone, Elected: r.elected, Unsound: r.unsound, Leads: r.led, Controls: r.controls, Granted: r.granted,
		Observe: r.observeReplicas, DiskMarked: r.onDiskMark,
	})
	r.world.Fabric.SetNormal(r.plan.Net)
	r.world.Marks.Spans = r.causes.Span
	r.attachAim()
	r.attachTrials()
	r.world.WatchDisks(cleanings{r.ledger})
	if r.plan.Driller != nil {
		r.attachDriller(r.plan.Driller)
	}
	if !r.o.Checks.NoBeliefs {
		r.metadata = snapshots.Watch(r.world, r.ledger.IsCorrupt, r.falseBelief)
	}
	r.shortenLag()
	r.planScratch()
	r.planBackups()
	r.planDeadlines()
	speeds := r.streams.Stream("disk-speed")
	if r.plan.Store != nil {
		r.tiers = newTierAudit(r)
	}
	for _, n := range r.plan.Nodes {
		if r.plan.Store != nil {
			n.Store = r.plan.Store.Open
		}
		n.SyncLatency = draws.SyncTime(speeds)
		n.CreatesWait = r.drewFaults && !r.measuresTime() // otherwise no job is overtaken before its first sync
		r.world.AddNode(n)
	}
	return nil
}

// measuresTime reports whether the scenario guarantees how long a response or a failover takes.
func (r *run) measuresTime() bool {
	return r.o.Scenario.Resumes > 0 || r.o.Scenario.Strikes > 0 || r.plan.Prompt > 0
}

// over aborts a run that exceeded a limit.
func (r *run) over(what string, count int64) {
	r.o.Abort(fmt.Sprintf("more than %d %s after %v of virtual time", count-1, what, time.Duration(r.recorder.Now())))
}

func (r *run) trace(lane, what string) {
	r.meter.Event()
	r.recorder.Trace(lane, what)
	r.causes.Trace(lane, what)
	if c := r.plan.Generated; c != nil {
		c.observe(what)
	}
}

// env returns the environment for an actor that runs on its own host until stop is closed.
func (r *run) env(name string, stop <-chan struct{}) *actor.Env {
	var bootstrap []string
	for _, n := range r.world.Nodes() {
		if n.Broker() {
			bootstrap = append(bootstrap, n.Address())
		}
	}
	return &actor.Env{
		Network: r.world.Fabric.Join(name, nil), Clock: simclock.New(r.meter, nil).Boot(nil),
		Rand: r.streams.Stream("client/" + name), Recorder: r.recorder, Bootstrap: bootstrap, Name: name,
		Calm: r.calm, Stop: stop, Clings: r.clings(name), Causes: r.causes, Limited: r.fetchLimited, Earliest: r.plan.Faults.Earliest,
	}
}

// inOrder executes phases of a run until one fails.
func inOrder(phases ...func() error) error {
	for _, phase := range phases {
		if err := phase(); err != nil {
			return err
		}
	}
	return nil
}

// checkFailures returns an error for failures that the history cannot express.
func (r *run) checkFailures() error {
	if failures := r.recorder.Failures(); len(failures) > 0 {
		return broken("%d failures, the first: %s", r.recorder.Counts().Failures, failures[0])
	}
	return nil
}

func (r *run) done() Done {
	counts := r.recorder.Counts()
	d := Done{
		VirtualNs: r.recorder.Now(), Nodes: len(r.world.Nodes()), Events: r.meter.Events(), Faults: r.world.Struck(), Requests: counts.Requests, Ops: counts.Ops, Acked: counts.OK,
		Marks: map[string]int64{}, Reads: r.meter.Reads(), Setup: r.summary(), Record: r.record,
	}
	r.ledger.Checks(d.Marks)
	r.metadata.Checks(d.Marks)
	maps.Copy(d.Marks, r.surveyor.required)
	for _, m := range r.world.Marks.All() {
		d.Marks[m.Name] = m.Fired
	}
	r.addReached(&d)
	return d
}

package scenario

import (
	"errors"
	"fmt"
	"io"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/moldau/moldau/clock/simclock"
	"github.com/moldau/moldau/internal/guard"
	"github.com/moldau/moldau/internal/simcore"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/fault"
	"github.com/moldau/moldau/sim/internal/aim"
	"github.com/moldau/moldau/sim/internal/bounds"
	"github.com/moldau/moldau/sim/internal/replay"
	"github.com/moldau/moldau/sim/internal/trial"
	"github.com/moldau/moldau/sim/internal/truth"
	"github.com/moldau/moldau/sim/schedule"
	"github.com/moldau/moldau/sim/workload"
	"github.com/moldau/moldau/sim/world"
)

// Limits of the phases of a run, in virtual time.
const (
	startMax    = 30 * time.Second // until all nodes are ready, without faults
	createMax   = 30 * time.Second // until the topics are created
	progressMax = 30 * time.Second // until each client has made progress after the heal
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
	recorder *workload.Recorder
	world    *world.World
	losses   *losses
	leads    *leadership
	doubts   *doubts
	ledger   *truth.Ledger
	trials   *trial.Trials // nil if they are off
	aimer    *aim.Aimer
	scanner  *workload.Scanner
	raft     *workload.RaftScanner
	states   *workload.StateScanner
	tiers    *tierAudit      // nil without a store
	strays   map[string]bool // directories of former replicas at the end, by host and path
	topics   []*workload.Topic
	reached  map[string]int64 // hits of rare states

	actors []workload.Actor
	hosts  []string
	calm   chan struct{}
	stop   chan struct{}
	// endCalm and endStop close calm and stop. They may be called more than once.
	endCalm, endStop func()
	wg               sync.WaitGroup

	drewFaults  bool               // the scenario's own plan has random faults
	inspections int                // of the disks by Plan.Secrets
	promised    int64              // end of the latest guarantee that was announced to the checkers
	dead        []*world.Node      // nodes that were left dead during the heal, or nil
	goroutines  int                // count before anything was started
	leftovers   []history.Leftover // found by the script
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
	if err := r.build(); err != nil {
		return Done{}, err
	}
	err := r.runPhases()
	if err != nil {
		r.abandon()
	}
	if closeErr := r.recorder.Close(); err == nil && closeErr != nil {
		err = broken("%w", closeErr)
	}
	if err == nil {
		r.record.Rounds, r.record.Clients = r.schedule.Rounds(), r.running()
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
	d := &Draw{Rand: r.streams.Stream("plan"), Streams: r.streams.Sub("plan"), Duration: r.o.Duration}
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
	r.recorder, err = workload.NewRecorder(r.o.Out, r.watch, history.Header{
		Seed: r.o.Seed, Scenario: r.o.Scenario.Name, EpochMs: r.o.Timebase.Now().UnixMilli(), SkewMaxMs: fault.ClockStepMax.Milliseconds(), HeededMaxMs: r.plan.HeededMax.Milliseconds(), Elections: true,
		RetentionMs: retentionDefault.Milliseconds(), RetentionBytes: -1,
	})
	if err != nil {
		return broken("%w", err)
	}
	r.origin = r.watch.Latest()
	r.promiseRecords()
	r.setSchedule()
	r.setBounds()
	r.losses, r.leads, r.doubts = newLosses(), newLeadership(), newDoubts()
	r.scanner, r.raft, r.states = workload.NewScanner(r.recorder), workload.NewRaftScanner(r.recorder), workload.NewStateScanner(r.recorder)
	r.world = world.New(world.Config{
		Timebase: r.meter, Streams: r.streams.Sub("world"), Trace: r.trace, Event: r.event, CopiesLostMax: r.plan.CopiesLostMax, Out: r.o.Without,
		DiskStruck: r.onDiskFault, DirectoryGone: r.directoryGone, Elected: r.elected, Unsound: r.unsound, Leads: r.led, Controls: r.controls, Granted: r.granted,
		LogCut: r.doubts.cutAt, Leaderless: r.doubts.withoutLeader, Observe: r.observe,
	})
	r.world.Fabric.SetNormal(r.plan.Net)
	r.attachAim()
	r.attachTrials()
	r.shortenLag()
	speeds := r.streams.Stream("disk-speed")
	if r.plan.Store != nil {
		r.tiers = newTierAudit(r)
	}
	for _, n := range r.plan.Nodes {
		if r.plan.Store != nil {
			n.Store = r.plan.Store.Open
		}
		n.SyncLatency = syncTime(speeds)
		r.world.AddNode(n)
	}
	return nil
}

// over aborts a run that exceeded a limit.
func (r *run) over(what string, count int64) {
	r.o.Abort(fmt.Sprintf("more than %d %s after %v of virtual time", count-1, what, time.Duration(r.recorder.Now())))
}

func (r *run) trace(lane, what string) {
	r.meter.Event()
	r.recorder.Trace(lane, what)
}

// env returns the environment for an actor that runs on its own host until stop is closed.
func (r *run) env(name string, stop <-chan struct{}) *workload.Env {
	var bootstrap []string
	for _, n := range r.world.Nodes() {
		if n.Broker() {
			bootstrap = append(bootstrap, n.Address())
		}
	}
	return &workload.Env{
		Network: r.world.Fabric.Join(name, nil), Clock: simclock.New(r.meter, nil).Boot(nil),
		Rand: r.streams.Stream("client/" + name), Recorder: r.recorder, Bootstrap: bootstrap, Name: name,
		Calm: r.calm, Stop: stop, Clings: r.clings(name),
	}
}

// runPhases executes the phases of the run in order.
func (r *run) runPhases() error {
	for _, phase := range []func() error{r.start, r.create, r.work, r.heal, r.progress, r.rejoin, r.quiet, r.repaired, r.finish} {
		if err := phase(); err != nil {
			return err
		}
	}
	return nil
}

// start starts the nodes.
func (r *run) start() error {
	r.trace("run", "faults: "+fmt.Sprint(r.plan.Faults.Names()))
	first := r.world.Nodes()[:len(r.plan.Nodes)-r.plan.Later]
	for _, n := range first {
		if err := n.Start(); err != nil {
			return broken("%w", err)
		}
	}
	for _, n := range first {
		if !r.world.Await(n.Ready(), startMax) {
			return broken("%s is not ready after %v", n.Host, startMax)
		}
	}
	return nil
}

// create creates the topics.
func (r *run) create() (err error) {
	if r.topics, err = workload.CreateTopics(r.env(adminName, nil), r.plan.Topics, createMax); err != nil {
		return broken("create topics: %w", err)
	}
	return nil
}

// work runs the clients and injects faults for the run's duration.
func (r *run) work() error {
	if r.plan.Clients != nil {
		r.actors = r.plan.Clients(r.topics)
		r.addRaces()
		r.actors = append(r.actors, r.sleepers()...)
		r.actors = append(r.actors, r.trimmers()...)
	}
	for i := range r.actors {
		r.hosts = append(r.hosts, fmt.Sprintf("c%d", i+1))
	}
	if err := r.checkIdle(); err != nil {
		return err
	}
	r.promiseSessions()
	actors, hosts := slices.Clone(r.actors), slices.Clone(r.hosts)
	if r.plan.Unrecorded != nil {
		for i, actor := range r.plan.Unrecorded(r.topics) {
			actors, hosts = append(actors, actor), append(hosts, fmt.Sprintf("u%d", i+1))
		}
	}
	for i, actor := range actors {
		env := r.env(hosts[i], r.stop)
		if r.idle(hosts[i]) {
			continue // the host remains, so that faults draw the same peers
		}
		r.wg.Add(1)
		go func() {
			defer r.wg.Done()
			actor.Run(env)
		}()
	}
	if r.plan.Prompt > 0 {
		r.recorder.Event(history.Event{Kind: history.EventPrompt, At: r.recorder.Now(), Node: history.Unknown, DeadlineNs: int64(r.plan.Prompt)})
	}
	stop := make(chan struct{})
	alarm := r.o.Timebase.AfterFunc(r.o.Duration, func() { close(stop) })
	defer alarm.Stop()
	r.startSchedule(stop)
	injector := fault.New(fault.Config{
		World: r.world, Swarm: r.plan.Faults, Clients: hosts, Link: r.plan.Net, Resettle: r.plan.Resettle, Stop: stop,
		Renewed: r.electUnclean, Schedule: r.schedule,
	})
	var faults sync.WaitGroup
	r.wg.Go(func() { r.checkFilesWhile(r.stop) })
	r.wg.Go(func() { r.trials.Run(r.stop) })
	if len(r.world.Nodes()) > 1 {
		r.wg.Add(1)
		go func() {
			defer r.wg.Done()
			r.pollMetadata(r.stop)
		}()
		faults.Add(1)
		go func() {
			defer faults.Done()
			r.scanWhile(stop)
		}()
	}
	faults.Add(1)
	go func() {
		defer faults.Done()
		injector.Run()
	}()
	if r.tiers != nil {
		r.wg.Go(func() { r.tiers.poll(r.stop) })
		faults.Go(r.stage(injector, stop).spawn("store", func(s *Stage) { s.disruptStore(r.plan.Store) }))
	}
	if r.plan.Script != nil {
		r.plan.Script(r.stage(injector, stop))
	}
	<-stop
	faults.Wait()
	return nil
}

// stage returns the Stage for a script.
func (r *run) stage(injector *fault.Injector, stop <-chan struct{}) *Stage {
	s := &Stage{
		World: r.world, Topics: r.topics, Clients: r.hosts, Stop: stop, Injector: injector,
		DurableEnds: r.recordDurableEnds, rotted: r.rotted, schedule: r.schedule,
		Leave: func(l history.Leftover) { r.leftovers = append(r.leftovers, l) },
		Leader: func(t *workload.Topic, partition int32) *world.Node {
			return r.world.Node(r.leads.leader(partitionKey{t.Spec.Name, partition}))
		},
		Discard: func(n *world.Node, t *workload.Topic, partition int32) error {
			return r.discard(n, partitionKey{t.Spec.Name, partition})
		},
		Controller: func() *world.Node { return r.world.Node(r.leads.controller()) },
		InOffice:   r.leads.isActive,
		Env:        func(name string) *workload.Env { return r.env(name, stop) },
		Kept: func(why string, within time.Duration, topics ...*workload.Topic) {
			r.promise(within)
			mark := history.Event{Kind: history.EventKept, Node: history.Unknown, Name: why, DeadlineNs: int64(within)}
			r.recorder.Event(mark)
			for _, t := range topics {
				for mark.Topic, mark.Partition = t.Text(), 0; mark.Partition < t.Spec.Partitions; mark.Partition++ {
					r.recorder.Event(mark)
				}
			}
		},
		Available: func(t *workload.Topic, partition int32, why string, within time.Duration) {
			r.promise(within)
			r.recorder.Event(history.Event{
				Kind: history.EventAvailable, Node: history.Unknown, Topic: t.Text(), Partition: partition, Name: why, DeadlineNs: int64(within),
			})
		},
	}
	return s.play(replay.Script, r.streams.Stream)
}

// promise records that a guarantee announced to the checkers is in effect for the given time.
func (r *run) promise(within time.Duration) {
	r.promised = max(r.promised, r.recorder.Now()+int64(within))
}

// heal ends all faults and restarts the nodes, sometimes except for a minority. Like an operator,
// it requests unclean elections for partitions without an intact replica. A leaderless partition
// that has an intact replica is left to the cluster and to the liveness checker.
func (r *run) heal() error {
	r.doubts.forget()
	r.dead = r.leaveDead()
	fault.Heal(r.world)
	r.world.Fabric.SetNormal(r.plan.Net)
	r.revive()
	for _, n := range r.living() {
		if n.Broker() {
			r.electUnclean(n, nil)
		}
	}
	r.doubts.noteMarked(r.newestImage())
	if f, any := r.doubts.holdUp(r.unsynced()); any && len(r.dead) > 0 {
		r.trace("run", "restarting the dead nodes, because the others may be missing records of "+f.name())
		if err := r.rejoin(); err != nil {
			return err
		}
	}
	r.endCalm()
	r.trace("run", "healed")
	return nil
}

// living returns the nodes that are not left dead.
func (r *run) living() (nodes []*world.Node) {
	for _, n := range r.world.Nodes() {
		if !slices.Contains(r.dead, n) {
			nodes = append(nodes, n)
		}
	}
	return nodes
}

// revive waits until the living nodes are ready, and restarts any whose process exits. A node that
// was starting when the faults ended may still have been affected. revive starts all nodes before
// it waits, because a node may need the others to become ready.
func (r *run) revive() {
	waiting := r.living()
	for until := r.recorder.Now() + int64(startMax); len(waiting) > 0 && r.recorder.Now() < until; {
		for _, n := range waiting {
			fault.Renew(r.world, n)
		}
		var not []*world.Node
		for _, n := range waiting {
			if !r.world.Await(n.Ready(), reviveEvery) {
				not = append(not, n)
			}
		}
		waiting = not
	}
	for _, n := range waiting {
		r.trace("run", fmt.Sprintf("%s is not ready %v after all was healed", n.Host, startMax))
	}
}

// reviveEvery is the interval at which revive checks for exited processes.
const reviveEvery = time.Second

// progress waits until each client has made progress.
func (r *run) progress() error {
	healed, hosts := r.recorder.Now(), r.running()
	r.recorder.Event(history.Event{Kind: history.EventHealed, At: healed, Node: history.Unknown, Clients: hosts, DeadlineNs: int64(progressMax)})
	for r.recorder.Now()-healed <= int64(progressMax) {
		all := true
		for _, host := range hosts {
			all = all && r.recorder.Progressed(host, healed)
		}
		if all && !r.plan.Settle {
			return nil
		}
		r.world.Sleep(progressEvery, nil)
		r.tend()
	}
	return nil // the checkers report the clients without progress
}

// tend performs an operator's ongoing repairs in scenarios where corruption may be detected at any
// time. It deletes a replica that clients or followers report as corrupt if other replicas exist,
// restarts a node that detects corruption, and requests unclean elections for damaged partitions.
func (r *run) tend() {
	if r.plan.CopiesLostMax == 0 {
		return
	}
	r.replaceReported()
	for _, n := range r.world.Nodes() {
		select {
		case <-n.Lacking():
			fault.Renew(r.world, n)
			if r.world.Await(n.Ready(), startMax) {
				r.electUnclean(n, nil)
			}
		default:
		}
	}
}

// progressEvery is the interval at which the runner checks the clients' progress.
const progressEvery = 100 * time.Millisecond

// quiet stops the clients.
func (r *run) quiet() error {
	r.recorder.Event(history.Event{Kind: history.EventClientsEnd, Node: history.Unknown})
	r.endStop()
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		r.wg.Wait()
	}()
	if !r.world.Await(ended, returnMax) {
		return broken("clients did not stop within %v", returnMax)
	}
	if r.plan.Violations != nil {
		r.leftovers = append(r.leftovers, r.plan.Violations()...)
	}
	r.ledger.Rest()
	r.world.Sleep(quietFor, nil)
	r.ledger.CheckRested()
	return nil
}

// finish reads all partitions, stops the nodes and counts leaked resources.
func (r *run) finish() error {
	workload.FinalReads(r.env(adminName, nil), nil, finalMax, r.replaceReported)
	var homes map[replicaKey]bool
	if len(r.world.Nodes()) > 1 {
		homes = r.assignments()
		r.findStrays()
		r.images()
	}
	if r.tiers != nil {
		r.tiers.finish(homes)
	}
	if err := r.stopAll(); err != nil {
		return broken("clean stop: %w", err)
	}
	r.trials.Finish(r.losses.none(true))
	if homes != nil {
		r.reportReplicas(homes)
		r.scan(homes)
	}
	r.world.Sleep(settleFor, nil)
	if int64(r.o.Goroutines()) > int64(r.goroutines)+r.world.Spared() {
		r.traceWaiting("left")
	}
	for _, n := range r.world.Nodes() {
		r.recorder.Event(history.Event{Kind: history.EventCleanStop, Node: n.ID, Left: r.left(n)})
	}
	return nil
}

// stopAll stops all nodes concurrently and waits for them. If they stopped sequentially, the last
// node would find no controller.
func (r *run) stopAll() error {
	nodes := r.world.Nodes()
	errs := make([]error, len(nodes))
	var wg sync.WaitGroup
	for i, n := range nodes {
		wg.Add(1)
		go func() {
			defer wg.Done()
			errs[i] = n.Stop(stopMax)
		}()
	}
	wg.Wait()
	return errors.Join(errs...)
}

// traceWaiting writes to a lane of the trace where each goroutine is waiting.
func (r *run) traceWaiting(lane string) {
	for _, name := range waiting() {
		r.trace(lane, name)
	}
}

// left counts the resources that should have been released after all nodes stopped.
func (r *run) left(n *world.Node) []history.Leftover {
	return append([]history.Leftover{
		{What: "goroutines", Count: int64(r.o.Goroutines()), Allowed: int64(r.goroutines) + r.world.Spared()},
		{What: "connections", Count: int64(r.world.Fabric.Open())},
		{What: "files", Count: int64(n.Disk.LeftOpen())},
	}, r.leftovers...)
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
		Marks: map[string]int64{}, Reads: r.meter.Reads(), Record: r.record,
	}
	r.ledger.Checks(d.Marks)
	for _, m := range r.world.Marks.All() {
		d.Marks[m.Name] = m.Fired
	}
	r.addReached(d.Marks)
	return d
}

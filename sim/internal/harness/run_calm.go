package harness

import (
	"fmt"
	"slices"
	"time"

	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/due"
	"github.com/moldau/moldau/sim/internal/fault"
	"github.com/moldau/moldau/sim/internal/world"
)

// This file has the phases without faults, in which the cluster must do all work that is due.

// calmScenarios lists the scenarios whose faults are interrupted by calm phases. All runs end with such phases.
var calmScenarios = [...]string{
	"everything", "compacted-transactions", "cluster", "transactions", "id-expiry", "retention", "records-deleted", "reconfigure-and-reassign", "topic-deletion",
	"compaction", "compacted-replicas", "tiered", "tiered-transactions", "tiered-unclean",
	"groups", "consumer-groups", "group-migration", "group-lifecycles", "streams-groups", "shares",
	"ordered-shares",
}

const (
	// The faults between two calm phases last from stormLeast to stormMost.
	stormLeast, stormMost = 10 * time.Second, 20 * time.Second
	roundsEndMax          = 15 * time.Second // until the rounds in progress have ended
	surveyEvery           = 500 * time.Millisecond

	// A phase requires the work that the settings may postpone by at most its horizon. One run in
	// longHorizonOneIn ends with a horizon that covers the default session timeouts and file deletion delay.
	calmHorizon, finalHorizon, longHorizon = 7 * time.Second, 14 * time.Second, 70 * time.Second
	longHorizonOneIn                       = 16

	// stepMax is the time for one step of any work, after a request that a fault has lost has timed out.
	stepMax        = 30 * time.Second
	lostRequestMax = time.Minute
	// drainMax is the time in which a cluster without clients must finish all work.
	drainMax = 5 * time.Minute
	// gradualFor limits the waits for work that may take thousands of steps under tiny bounds: for
	// compaction, and for replication while the clients run.
	gradualFor = 5 * time.Second
	// idleFor is the time in which the cleaner removes the tombstones of expired state.
	idleFor = 4 * time.Second
)

// planDeadlines decides whether the run requires the due work.
func (r *run) planDeadlines() {
	// The model needs the costly observers of the beliefs. The final audit of a store needs finished uploads.
	r.plan.deadlines = !r.o.Checks.NoBeliefs || r.plan.Store != nil
	if option := r.o.Checks.Deadlines; option != "" {
		r.plan.deadlines = option == "all"
	}
	r.surveyor = newSurveyor(r)
}

// calmWhile interrupts the faults with calm phases until stop is closed.
func (r *run) calmWhile(stop <-chan struct{}) {
	if !slices.Contains(calmScenarios[:], r.o.Scenario.Name) && r.o.Checks.Deadlines != "all" {
		return
	}
	draw := r.streams.Stream("calm")
	for r.world.Sleep(stormLeast+time.Duration(draw.Int64N(int64(stormMost-stormLeast))), stop) {
		r.schedule.Suspended.Store(true)
		if r.awaitRounds(stop) {
			r.calmPhase()
		}
		r.schedule.Suspended.Store(false)
	}
}

// awaitRounds waits until no round is in progress, and reports whether a calm phase can start.
func (r *run) awaitRounds(stop <-chan struct{}) bool {
	for waited := time.Duration(0); r.world.Sleep(progressEvery, stop); waited += progressEvery {
		if r.schedule.Idle() {
			return !slices.ContainsFunc(r.world.Nodes(), func(n *world.Node) bool { return n.Fence() == nil }) // see Plan.Later
		}
		if waited >= roundsEndMax {
			r.trace("run", "no calm phase, because a round does not end")
			break
		}
	}
	return false
}

// calmPhase heals the cluster, and requires the next step of all due work while the clients continue.
func (r *run) calmPhase() {
	r.restore()
	if r.plan.Undo != nil {
		r.plan.Undo(r.env("restorer", nil))
	}
	r.trace("run", "calm")
	r.recorder.Event(history.Event{Kind: history.EventCalm, Node: history.Unknown})
	r.requireStep()
	r.recorder.Event(history.Event{Kind: history.EventCalmEnd, Node: history.Unknown})
	r.trace("run", "faults resume")
}

// restore ends all faults, and starts the nodes that are not left dead.
func (r *run) restore() {
	fault.Heal(r.world)
	r.world.Fabric.SetNormal(r.plan.Net)
	r.revive()
	for _, n := range r.living() {
		if n.Broker() {
			r.electUnclean(n, nil)
		}
	}
}

// served requires progress for all partitions of all consumers and groups, before the clients stop.
func (r *run) served() error {
	if r.plan.deadlines {
		r.requireStep(due.Assignment, due.Delivery, due.Redelivery)
	}
	return nil
}

// requireStep waits for the tasks that are due now. If kinds are given, it ignores the other tasks.
func (r *run) requireStep(kinds ...due.Kind) {
	for waited := time.Duration(0); waited < gradualFor && !allInSync(r.newestImage()); waited += progressEvery {
		r.world.Sleep(progressEvery, nil)
	}
	r.require(calmHorizon, false, func(kind due.Kind, waited time.Duration) bool {
		return waited == 0 && (len(kinds) == 0 || slices.Contains(kinds, kind))
	})
}

// drain waits until a cluster without clients has no due work.
func (r *run) drain() {
	if !r.plan.deadlines {
		return
	}
	horizon := finalHorizon
	if r.streams.Stream("horizon").IntN(longHorizonOneIn) == 0 {
		horizon = longHorizon
	}
	r.require(horizon, true, func(kind due.Kind, waited time.Duration) bool {
		return waited < gradualFor || kind != due.Compaction
	})
}

// restartIdle restarts one node after another, so that coordinators load logs that only expiry and compaction
// have changed since the last request. While clients run, a log always ends with a recent record.
func (r *run) restartIdle() error {
	r.world.Sleep(idleFor, nil)
	for _, n := range r.living() {
		err := n.Stop(stopMax)
		if err != nil {
			return broken("clean stop: %w", err)
		}
		r.revive()
	}
	r.drain()
	return nil
}

// require waits for the tasks that admit accepts, and reports the first that misses its deadline. It judges
// all timestamps by the time of its start, so that the work is finite.
func (r *run) require(horizon time.Duration, idle bool, admit func(kind due.Kind, waited time.Duration) bool) {
	s := r.surveyor
	clock := due.Clock{NowMs: float64(r.o.Timebase.Now().UnixMilli()), Idle: idle}
	if r.world.Marks.Fired("clock.jump") > 0 {
		clock.AheadMs = inMs(fault.SkewMax)
	}
	agenda := due.Agenda{HorizonMs: inMs(horizon), SlackMs: inMs(stepMax) + min(inMs(lostRequestMax), s.longest("request.timeout.ms"))}
	for waited := time.Duration(0); !s.overdue; waited += surveyEvery {
		agenda.Update(inMs(waited), s.survey(clock), func(kind due.Kind) bool {
			if !admit(kind, waited) {
				return false
			}
			s.required["checked.due."+string(kind)]++
			return true
		})
		task, pending := agenda.Pending()
		if !pending {
			return
		}
		if late, missed := agenda.Overdue(inMs(waited)); missed {
			r.reportOverdue(late, waited)
		} else if waited >= drainMax {
			r.reportOverdue(task, waited)
		}
		r.trace("due", task.Text)
		r.world.Sleep(surveyEvery, nil)
		r.tend()
	}
}

func (r *run) reportOverdue(task due.Task, waited time.Duration) {
	r.surveyor.overdue = true
	text := fmt.Sprintf("%s: after %v without faults, %s; the settings allow a wait of %.0f ms", task.Kind, waited, task.Text, task.WaitMs)
	r.trace("due", text)
	r.recorder.Event(history.Event{Kind: history.EventOverdue, Node: history.Unknown, Name: text})
}

func inMs(d time.Duration) float64 { return float64(d.Milliseconds()) }

package main

import (
	"context"
	"io"
	"time"

	"github.com/moldau/moldau/sim/internal/engine"
	"github.com/moldau/moldau/sim/internal/scenario"
)

// Continuous integration spreads its seeds over all scenarios on the default engine and repeats
// some on the wasm engine, unless -engine names one. It runs the first seed of each scenario twice,
// because nondeterminism shows in any seed that reaches its source. "sim determinism" is the more
// thorough check.
const (
	ciSeeds     = 619
	ciWasmSeeds = 8
	// ciDuration is the mean duration of these runs.
	ciDuration = 30 * time.Second
)

// ciDurations returns the durations that each scenario gets. The duration determines the state in
// which the heal finds the cluster, and the timers that expire before it.
func ciDurations() []time.Duration {
	return []time.Duration{ciDuration, ciDuration / 3, ciDuration * 2, ciDuration * 2 / 3}
}

// runCI implements `make sim-ci`.
func runCI(ctx context.Context, o *options, out io.Writer) (int, error) {
	if err := o.rejectScenario(); err != nil {
		return exitBroken, err
	}
	o.spread, o.scenarios = true, scenario.All()
	o.seeds = o.seedsOr(seedsFrom(1, ciSeeds))
	first, err := guestConfig(o.engine, out)
	if err != nil {
		return exitBroken, err
	}
	o.durations = ciDurations()
	jobs := firstAgain(o.jobsOf())
	status, err := runOn(ctx, o, first.Engine.String(), jobs, out)
	if err != nil || status != exitOK || first.Engine == engine.Wasm || o.engine != "" {
		return status, err
	}
	var again []job
	for _, j := range jobs[:min(ciWasmSeeds, len(jobs))] {
		j.again = false // sim/internal/selftest tests the determinism of this engine
		again = append(again, j)
	}
	return runOn(ctx, o, engine.Wasm.String(), again, out)
}

// runOn runs jobs on one engine.
func runOn(ctx context.Context, o *options, engine string, jobs []job, out io.Writer) (int, error) {
	own := *o
	own.scenarios = scenariosOf(jobs)
	r, err := newRunner(ctx, &own, engine, out)
	if err != nil {
		return exitBroken, err
	}
	defer r.close()
	return r.batch(ctx, jobs, o.keepGoing, out)
}

// firstAgain marks the first job of each scenario to be run twice.
func firstAgain(jobs []job) []job {
	seen := map[string]bool{}
	for i := range jobs {
		jobs[i].again, seen[jobs[i].scenario] = !seen[jobs[i].scenario], true
	}
	return jobs
}

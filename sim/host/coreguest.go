package main

import (
	"context"
	"slices"

	"github.com/moldau/moldau/sim/internal/engine"
	"github.com/moldau/moldau/sim/internal/harness"
	"github.com/moldau/moldau/sim/internal/scenario"
)

// The core guest omits the scenarios with libraries, so that its first build is shorter. The two
// guests initialize different packages, and a seed may take different paths in them. The choice of
// a guest must therefore depend only on what a replay repeats, and never on the other jobs.

// buildGuests builds the guests that the scenarios need. The result core is nil if none of them
// runs in the core guest, and is also the result guest if all do.
func buildGuests(ctx context.Context, c engine.Config, scenarios []harness.Scenario) (guest, core *engine.Guest, err error) {
	if hasCoreGuest(c) && slices.ContainsFunc(scenarios, runsInCore) {
		small := c
		small.Tags = []string{harness.CoreTag}
		core, err = engine.Build(ctx, small)
		needsFull := slices.ContainsFunc(scenarios, func(s harness.Scenario) bool { return !runsInCore(s) })
		if err != nil || !needsFull {
			return core, core, err
		}
	}
	guest, err = engine.Build(ctx, c)
	return guest, core, err
}

// hasCoreGuest reports whether a build is split into two guests. The other builds mostly serve all
// scenarios, so a second guest would only add to their time.
func hasCoreGuest(c engine.Config) bool {
	return c.Engine == engine.Native && len(c.Tags) == 0 && len(c.Replace) == 0
}

func runsInCore(s harness.Scenario) bool { return !s.Libraries }

// guestOf returns the guest that runs a job.
func (r *runner) guestOf(j job) *engine.Guest {
	s, err := scenario.Find(j.scenario)
	if err == nil && r.core != nil && runsInCore(s) {
		return r.core
	}
	return r.guest
}

// scenariosOf returns the scenarios that the jobs run.
func scenariosOf(jobs []job) []harness.Scenario {
	return slices.DeleteFunc(scenario.All(), func(s harness.Scenario) bool {
		return !slices.ContainsFunc(jobs, func(j job) bool { return j.scenario == s.Name })
	})
}

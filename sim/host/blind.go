package main

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/moldau/moldau/sim/internal/replay"
	"github.com/moldau/moldau/sim/internal/scenario"
	"github.com/moldau/moldau/sim/plant"
)

const (
	// blindBudgetDefault is the CPU time that a blind search may use for one bug.
	blindBudgetDefault = 3 * time.Minute
	// blindDurationDefault is the duration of a run in a blind search.
	blindDurationDefault = 10 * time.Second
	// blindSeeds is the number of seeds that a blind search has. They last for hours of CPU time.
	blindSeeds = 20_000
	// blindSeedMax is the upper bound of the first seed.
	blindSeedMax = 1_000_000_000
)

// blindSweep searches for planted bugs as if they were unknown. It runs the same spread sweep for
// each bug, and ignores the bug's scenario and expected checkers.
type blindSweep struct {
	o      options
	plants []plant.Plant
}

// splitBlind returns the sweep of the plants that need a blind search, and the other plants.
func splitBlind(o *options, plants []plant.Plant) (s *blindSweep, known []plant.Plant) {
	s = &blindSweep{o: *o}
	for _, p := range plants {
		if o.blind || p.Scenario == "" {
			s.plants = append(s.plants, p)
		} else {
			known = append(known, p)
		}
	}
	s.o.blind, s.o.spread, s.o.duration = true, true, o.durationOr(blindDurationDefault)
	if !o.named {
		s.o.scenarios = scenario.All()
	}
	s.o.seeds = o.seedsOr(randomSeeds(blindSeeds))
	if !strings.Contains(o.guest, "ending=") {
		s.o.guest = strings.TrimSpace(o.guest + " " + replay.Reduction{Ending: replay.Mixed}.String())
	}
	return s, known
}

// randomSeeds returns n consecutive seeds.
func randomSeeds(n int) []uint64 { return seedsFrom(1+rand.Uint64N(blindSeedMax), n) }

// run searches for each bug, prints the results and returns the number of bugs that it missed.
func (s *blindSweep) run(ctx context.Context, sound *runner, out io.Writer) (missed int, err error) {
	if len(s.plants) == 0 {
		return 0, nil
	}
	fmt.Fprintf(out, "blind search: %d scenarios, seeds %s, duration %s, %s of CPU per bug\n",
		len(s.o.scenarios), formatSeeds(slices.Sorted(slices.Values(s.o.seeds))), s.o.duration, s.o.budget)
	jobs := heaviestFirst(s.o.jobsOf(), s.o.scenarios)
	var total time.Duration
	for _, p := range s.plants {
		r, err := sound.runnerOf(ctx, s.o.withPlant(p.Name), out)
		if err != nil {
			return missed, err
		}
		h := blindHunt{plant: p, without: sound.run, options: s.o.guest, budget: s.o.budget, cpuMeter: newCPUMeter()}
		err = h.run(ctx, r, jobs)
		r.close()
		if err != nil {
			return missed, err
		}
		fmt.Fprintf(out, "plant=%s %s\n", p.Name, h.text())
		if total += h.spent; h.found == nil {
			missed++
		} else {
			fmt.Fprintln(out, indent(r.replay(h.found)))
		}
	}
	fmt.Fprintf(out, "blind search: found %d of %d bugs, cpu=%.0fs\n", len(s.plants)-missed, len(s.plants), total.Seconds())
	return missed, nil
}

// blindHunt is the blind search for one bug. A run finds the bug if it fails in any way, and the
// same run passes without the bug. A bug also changes the schedule, and can thus expose an unrelated violation.
// The search therefore continues after a failure of a checker that the plant does not name.
type blindHunt struct {
	plant     plant.Plant
	without   runFunc // runs the guest without the bug
	options   string  // guest options
	budget    time.Duration
	*cpuMeter // includes the runs that also fail without the bug

	runs   int
	found  *outcome
	others []string // earlier results of found, whose checkers the plant does not name
	before []string // runs that also fail without the bug
}

// run runs jobs until one finds the bug or the budget is spent.
func (h *blindHunt) run(ctx context.Context, r *runner, jobs []job) error {
	jobs = slices.Clone(jobs)
	for i := range jobs {
		jobs[i].options = h.plant.Options(h.options)
	}
	return r.each(ctx, jobs, func(x *outcome) (bool, error) {
		err := h.take(ctx, x)
		return !h.expected() && h.spent < h.budget, err
	})
}

// take evaluates a run with the planted bug. A run that exceeds the budget does not count.
func (h *blindHunt) take(ctx context.Context, x *outcome) error {
	h.runs++
	if h.charge(x); x.status() == exitOK || h.spent > h.budget {
		return nil
	}
	control := x.job
	control.options = h.options
	without, err := h.without(ctx, control)
	switch {
	case err != nil:
		return err
	case h.expected(): // a concurrent run
	case without.status() == exitOK:
		if h.found != nil {
			h.others = append(h.others, fmt.Sprintf("%s-%d", h.found.job.scenario, h.found.job.seed))
		}
		h.found = x
	default:
		h.charge(without)
		h.before = append(h.before, fmt.Sprintf("%s-%d", control.scenario, control.seed))
	}
	return nil
}

// expected reports whether the bug was found by a checker that the plant names. A plant may name none.
func (h *blindHunt) expected() bool {
	if h.found == nil || len(h.plant.By) == 0 {
		return h.found != nil
	}
	return h.found.broken == "" && slices.Contains(h.plant.By, h.found.report.Verdict().Checker)
}

// text summarizes the search.
func (h *blindHunt) text() string {
	cost := fmt.Sprintf("runs=%d cpu=%.0fs", h.runs, h.spent.Seconds())
	text := "NOT FOUND " + cost
	if x := h.found; x != nil {
		checker := "broken"
		if x.broken == "" {
			checker = x.report.Verdict().Checker
		}
		text = fmt.Sprintf("found scenario=%s seed=%d checker=%s %s: %s", x.job.scenario, x.job.seed, checker, cost, firstLine(x))
	}
	if h.found != nil && !h.expected() {
		text += "; the plant does not name that checker, so the violation may be unrelated"
	}
	if len(h.others) > 0 {
		text += fmt.Sprintf("; other checkers failed in %v", h.others)
	}
	if len(h.before) > 0 {
		text += fmt.Sprintf("; not ok without the plant either: %v", h.before)
	}
	return text
}

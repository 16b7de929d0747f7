package main

import (
	"context"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/moldau/moldau/linearizability"
	"github.com/moldau/moldau/sim/internal/replay"
	"github.com/moldau/moldau/sim/plant"
)

// plantSeeds is the number of seeds that are tried for each planted bug.
const plantSeeds = 500

// plantDuration returns the default duration of a seed. The first seeds are short, because most
// bugs appear in a short run, which costs much less.
func plantDuration(seed uint64) time.Duration {
	switch {
	case seed <= 10:
		return 10 * time.Second
	case seed <= 40:
		return 20 * time.Second
	}
	return durationDefault
}

// runPlants searches the scenario of each planted bug for a seed that finds the bug. A bug that no
// seed finds indicates a gap in the checkers, the faults or the workload.
func runPlants(ctx context.Context, o *options, out io.Writer) (int, error) {
	if err := o.rejectScenario(); err != nil && !o.blind {
		return exitBroken, err
	}
	plants := plant.All()
	if o.only != "" {
		plants = nil
		for _, name := range strings.Split(o.only, ",") {
			p, err := plant.Find(name)
			if err != nil {
				return exitBroken, err
			}
			plants = append(plants, p)
		}
	}
	if o.names {
		for _, p := range plants {
			fmt.Fprintln(out, p.Name)
		}
		return exitOK, nil
	}
	blind, plants := splitBlind(o, plants)
	if o.store && len(blind.plants) > 0 {
		return exitBroken, fmt.Errorf("-store: plant %s needs a scenario, and a search that is not blind", blind.plants[0].Name)
	}
	o.seeds = o.seedsOr(seedsFrom(1, plantSeeds))
	sound, err := newRunner(ctx, o.withPlant(plant.None), o.engine, out)
	if err != nil {
		return exitBroken, err
	}
	defer sound.close()
	missed, err := blind.run(ctx, sound, out)
	if err != nil {
		return exitBroken, err
	}
	var all []shrunk
	for _, p := range plants {
		h := plantHunt{plant: p, without: sound.run, options: strings.TrimSpace(p.Conditions + " " + o.guest)}
		r, err := sound.runnerOf(ctx, o.withPlant(p.Name), out)
		if err != nil {
			return exitBroken, err
		}
		ok, err := h.search(ctx, r, out)
		if ok && o.store {
			ok, err = h.store(ctx, r, out)
		} else if ok && o.shrink {
			all, err = h.shrink(ctx, r, all, out)
		}
		r.close()
		if err != nil {
			return exitBroken, err
		}
		if !ok {
			missed++
		}
	}
	if len(all) > 0 {
		fmt.Fprintln(out, shrinkSummary(all))
	}
	total := len(plants) + len(blind.plants)
	fmt.Fprintf(out, "found %d of %d planted bugs\n", total-missed, total)
	if missed > 0 {
		return exitViolation, nil
	}
	return exitOK, nil
}

// plantHunt searches for a seed that finds a planted bug: a checker reports a violation with the
// bug and none without it. A guest that merely crashes with the bug is reported but does not count.
// If the bug has no expected checkers, any failure counts, as in a blind search.
type plantHunt struct {
	plant   plant.Plant
	without runFunc // runs the guest without the bug
	options string  // guest options, with or without the bug

	runs   int
	found  *outcome
	ended  *outcome // the first broken run, if any
	before []uint64 // seeds that also fail without the bug
	others []uint64 // seeds for which only other checkers report violations
}

// search runs the seeds, prints the result, and reports whether a seed found the bug.
func (h *plantHunt) search(ctx context.Context, r *runner, out io.Writer) (found bool, err error) {
	cpu := newCPUMeter()
	if err := h.run(ctx, r, cpu); err != nil {
		return false, err
	}
	fmt.Fprintf(out, "plant=%s scenario=%s: %s, cpu=%.0fs\n", h.plant.Name, h.plant.Scenario, h.text(), cpu.spent.Seconds())
	if h.found != nil {
		fmt.Fprintln(out, indent(r.replay(h.found)))
	}
	return h.found != nil, nil
}

// run tries the seeds until one finds the bug, or the CPU time exceeds the value of -budget.
func (h *plantHunt) run(ctx context.Context, r *runner, cpu *cpuMeter) error {
	o := r.o
	jobs := make([]job, 0, len(o.seeds))
	for _, seed := range o.seeds {
		duration := o.durationOr(max(plantDuration(seed), h.plant.Duration))
		jobs = append(jobs, job{seed: seed, scenario: h.plant.Scenario, duration: duration, options: h.plant.Options(h.options)})
	}
	return r.each(ctx, jobs, func(x *outcome) (bool, error) {
		err := h.take(ctx, x)
		cpu.charge(x)
		return h.found == nil && cpu.spent < o.budgetOr(math.MaxInt64), err
	})
}

// shrink shrinks the run that found the bug, and appends the result to all. It omits a result that
// also fails without the bug, because that result does not show the bug.
func (h *plantHunt) shrink(ctx context.Context, r *runner, all []shrunk, out io.Writer) ([]shrunk, error) {
	result, err := r.shrink(ctx, h.found, out)
	if err != nil {
		return all, err
	}
	reduction, _, err := replay.Split(result.job.options)
	if err != nil {
		return all, err
	}
	control := result.job
	control.options, control.suffix = strings.TrimSpace(h.options+" "+reduction.String()), ""
	without, err := h.without(ctx, control)
	if err != nil {
		return all, err
	}
	if without.status() != exitOK {
		fmt.Fprintf(out, "NOT COUNTED: the shrunk run is not ok without the plant either: %s\n", firstLine(without))
		return all, nil
	}
	return append(all, result), nil
}

// take evaluates a run with the planted bug.
func (h *plantHunt) take(ctx context.Context, x *outcome) error {
	h.runs++
	switch {
	case x.status() == exitOK || x.broken != "" && h.ended != nil:
		return nil
	case x.broken == "" && len(h.plant.By) > 0 && !h.seen(x):
		h.others = append(h.others, x.job.seed)
		return nil
	}
	job := x.job
	job.options = h.options
	without, err := h.without(ctx, job)
	switch {
	case err != nil:
		return err
	case without.status() != exitOK:
		h.before = append(h.before, x.job.seed)
	case x.broken != "" && len(h.plant.By) > 0:
		h.ended = x
	default:
		h.found = x
	}
	return nil
}

// seen reports whether one of the bug's expected checkers reported a violation.
func (h *plantHunt) seen(x *outcome) bool {
	return slices.ContainsFunc(x.report.Verdicts, func(v linearizability.Verdict) bool { return slices.Contains(h.plant.By, v.Checker) })
}

// text summarizes the search.
func (h *plantHunt) text() string {
	text := fmt.Sprintf("NOT FOUND in %d runs", h.runs)
	switch {
	case h.found != nil:
		text = fmt.Sprintf("found by seed %d after %d runs: %s", h.found.job.seed, h.runs, firstLine(h.found))
	case h.ended != nil:
		text += fmt.Sprintf("; the run of seed %d is broken: %s", h.ended.job.seed, firstLine(h.ended))
	}
	if len(h.others) > 0 {
		slices.Sort(h.others)
		text += "; other violations: seeds " + formatSeeds(h.others)
	}
	if len(h.before) > 0 {
		slices.Sort(h.before)
		text += "; not ok without the plant either: seeds " + formatSeeds(h.before)
	}
	return text
}

// firstLine summarizes the failure of a run in one line.
func firstLine(o *outcome) string {
	text := o.report.Verdict().String()
	if o.broken != "" {
		words, _, _ := strings.Cut(o.result.Stderr, "\n")
		text = "broken: " + o.broken + ": " + words
	}
	text, _, _ = strings.Cut(text, "\n")
	return clip(text)
}

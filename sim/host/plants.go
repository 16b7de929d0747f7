package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/moldau/moldau/linearizability"
	"github.com/moldau/moldau/sim/engine"
	"github.com/moldau/moldau/sim/internal/replay"
	"github.com/moldau/moldau/sim/plant"
)

// plantSeeds is the number of seeds that are tried for each planted bug.
const plantSeeds = 500

// runPlants builds a guest for each planted bug and searches the bug's scenario for a seed that
// finds it. A bug that no seed finds indicates a gap in the checkers, the faults or the workload.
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
	if len(o.seeds) == 0 {
		for seed := range uint64(plantSeeds) {
			o.seeds = append(o.seeds, seed+1)
		}
	}
	kind, note, err := engine.Choose(o.engine)
	if err != nil {
		return exitBroken, err
	}
	if note != "" {
		fmt.Fprintln(out, note)
	}
	sound, err := newRunner(ctx, o, kind.String(), out)
	if err != nil {
		return exitBroken, err
	}
	defer sound.close()
	missed, err := blind.run(ctx, kind, sound, out)
	if err != nil {
		return exitBroken, err
	}
	var all []shrunk
	for _, p := range plants {
		h := plantHunt{plant: p, without: sound.run, options: o.guest}
		began := time.Now()
		r, err := h.build(ctx, o, kind)
		if err != nil {
			return exitBroken, err
		}
		err = h.run(ctx, r)
		if err == nil {
			fmt.Fprintf(out, "plant=%s scenario=%s: %s, %s\n", p.Name, p.Scenario, h.text(), time.Since(began).Round(time.Second))
		}
		if err == nil && h.found != nil && o.shrink {
			all, err = h.shrink(ctx, r, all, out)
		}
		r.close()
		if err != nil {
			return exitBroken, err
		}
		if h.found == nil {
			missed++
		}
	}
	if len(all) > 0 {
		fmt.Fprintln(out, shrinkSummary(all))
	}
	if missed > 0 {
		return exitViolation, nil
	}
	return exitOK, nil
}

// plantHunt searches for a seed that finds a planted bug: a checker reports a violation with the
// bug and none without it. A guest that merely crashes with the bug is reported but does not count.
type plantHunt struct {
	plant   plant.Plant
	without func(context.Context, job) (*outcome, error) // runs the unmodified guest
	options string                                       // guest options

	runs   int
	found  *outcome
	ended  *outcome // the first broken run, if any
	before []uint64 // seeds that also fail without the bug
	others []uint64 // seeds for which only other checkers report violations
}

// build returns a runner whose guest has the bug.
func (h *plantHunt) build(ctx context.Context, o *options, kind engine.Kind) (*runner, error) {
	files, err := h.plant.Files(".")
	if err != nil {
		return nil, err
	}
	own := *o
	own.out, own.plant = filepath.Join(o.out, "plants", h.plant.Name), h.plant.Name
	r, err := withGuest(&own, nil)
	if err != nil {
		return nil, err
	}
	// The guests of all plants would fill a disk, so each one is removed with its runner.
	r.guest, err = engine.Build(ctx, engine.Config{Engine: kind, Package: guestPackage, Dir: ".", Out: r.work, Replace: files, Tags: h.plant.Tags()})
	if err != nil {
		return nil, fmt.Errorf("plant %s: %w", h.plant.Name, errors.Join(err, os.RemoveAll(r.work)))
	}
	return r, nil
}

// run tries the seeds until one finds the bug.
func (h *plantHunt) run(ctx context.Context, r *runner) error {
	o := r.o
	jobs := make([]job, 0, len(o.seeds))
	for _, seed := range o.seeds {
		jobs = append(jobs, job{seed: seed, scenario: h.plant.Scenario, duration: o.duration, options: h.plant.Options(o.guest)})
	}
	var failed error
	err := r.each(ctx, jobs, func(x *outcome) bool {
		failed = h.take(ctx, x)
		return failed == nil && h.found == nil
	})
	if failed != nil {
		return failed
	}
	if h.found != nil && errors.Is(err, context.Canceled) {
		err = nil
	}
	return err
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
	case x.broken == "" && !h.seen(x):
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
	case x.broken != "":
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

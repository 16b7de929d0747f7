package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/moldau/moldau/sim/internal/replay"
	"github.com/moldau/moldau/sim/plant"
)

const (
	// regressionsDir has a scenario file for each stored regression. The file has the name of the planted bug.
	regressionsDir = "sim/corpus"
	// regressionSchedules is the number of schedules in which a regression may show its bug.
	regressionSchedules = 16
	// A new regression must show its bug in storeShowsMin of storeSchedules schedules. One that fails in three
	// of eight schedules misses all of regressionSchedules once in 1,800 edits.
	storeShowsMin, storeSchedules = 3, 8
	// storeAttempts is the number of failures that are shrunk until one is reliable enough.
	storeAttempts = 3
)

// regression is a shrunk run that fails with a planted bug.
type regression struct {
	plant plant.Plant
	job   job // without the options that the plant adds
}

// readRegression reads the file of a stored regression.
func readRegression(path string) (g regression, err error) {
	saved, err := readScenario(path)
	if err != nil {
		return g, err
	}
	g.plant, err = plant.Find(saved.Plant)
	if err != nil {
		return g, fmt.Errorf("%s: %w", path, err)
	}
	g.job = job{seed: saved.Seed, scenario: saved.Scenario, options: optionsWithout(g.plant, saved.Options)}
	g.job.duration, err = time.ParseDuration(saved.Duration)
	if err != nil {
		return g, fmt.Errorf("%s: %w", path, err)
	}
	return g, nil
}

// selectRegressions returns the files that -only names, or all. With -sample, it returns only so many. The
// first seed selects them, and consecutive seeds rotate through all.
func (o *options) selectRegressions(dir string) (paths []string, err error) {
	if o.only != "" {
		for name := range strings.SplitSeq(o.only, ",") {
			paths = append(paths, regressionPath(dir, name))
		}
		return paths, nil
	}
	all, err := filepath.Glob(regressionPath(dir, "*"))
	if err != nil || len(all) == 0 {
		return nil, errors.Join(err, fmt.Errorf("%s has no regressions", dir))
	}
	if !o.sampled {
		return all, nil
	}
	if o.mutants.sample < 1 || len(o.seeds) != 1 {
		return nil, errors.New("-sample must be positive, and needs one seed: make regressions SAMPLE=5 SEED=1")
	}
	first := int(o.seeds[0]%uint64(len(all))) * o.mutants.sample
	for i := range min(o.mutants.sample, len(all)) {
		paths = append(paths, all[(first+i)%len(all)])
	}
	return paths, nil
}

func regressionPath(dir, name string) string { return filepath.Join(dir, name+".json") }

// runRegressions implements `make regressions`. It checks that each stored run fails with its planted bug in
// some schedule, and passes without the bug in that schedule.
func runRegressions(ctx context.Context, o *options, out io.Writer) (int, error) {
	paths, err := o.selectRegressions(regressionsDir)
	err = errors.Join(err, o.rejectScenario())
	if err != nil {
		return exitBroken, err
	}
	edit, options, err := replay.Split(o.guest)
	if err != nil {
		return exitBroken, err
	}
	if o.timed || edit.String() != (replay.Reduction{Nudge: edit.Nudge}).String() {
		return exitBroken, errors.New("a stored regression has its own duration, ending, branches, rounds, clients and nodes: only nudge can vary it")
	}
	var all []regression
	for _, path := range paths {
		g, err := readRegression(path)
		if err != nil {
			return exitBroken, err
		}
		g.job.options = strings.TrimSpace(g.job.options + " " + options)
		all = append(all, g)
	}
	sound, err := newRunner(ctx, o.withPlant(plant.None), o.engine, out)
	if err != nil {
		return exitBroken, err
	}
	defer sound.close()
	shown := 0
	for _, g := range all {
		r, err := sound.runnerOf(ctx, o.withPlant(g.plant.Name), out)
		if err != nil {
			return exitBroken, err
		}
		ok, err := g.check(ctx, sound, r, edit.Nudge*regressionSchedules, out)
		r.close()
		if err != nil {
			return exitBroken, err
		}
		if ok {
			shown++
		}
	}
	fmt.Fprintf(out, "%d of %d regressions fail with their bug and pass without it\n", shown, len(all))
	if shown < len(all) {
		return exitViolation, nil
	}
	return exitOK, nil
}

// check runs the schedules from first on until one shows the bug, and prints the result.
func (g *regression) check(ctx context.Context, sound, r *runner, first int, out io.Writer) (ok bool, err error) {
	for i := range regressionSchedules {
		h, err := g.try(ctx, sound.run, r.run, first+i)
		switch {
		case err != nil:
			return false, err
		case len(h.before) > 0:
			fmt.Fprintf(out, "regression=%s FAILS WITHOUT ITS BUG: see %s\n", g.plant.Name, sound.failureDir(&outcome{job: g.job}))
			return false, nil
		case h.found != nil:
			fmt.Fprintf(out, "regression=%s fails in schedule %d: %s\n%s\n", g.plant.Name, i+1, firstLine(h.found), indent(r.replay(h.found)))
			return true, nil
		}
	}
	fmt.Fprintf(out, "regression=%s NOT SHOWN in %d schedules; store it again with: make plants PLANTS=%[1]s STORE=1\n", g.plant.Name, regressionSchedules)
	return false, nil
}

// runFunc runs a job and checks its history.
type runFunc func(context.Context, job) (*outcome, error)

// try runs one schedule with the bug. If the run fails, try repeats it without the bug.
func (g *regression) try(ctx context.Context, without, with runFunc, schedule int) (*plantHunt, error) {
	j := nudged(g.job, schedule)
	h := &plantHunt{plant: g.plant, without: without, options: j.options}
	j.options = g.plant.Options(j.options)
	x, err := with(ctx, j)
	if err != nil {
		return nil, err
	}
	return h, h.take(ctx, x)
}

// nudged returns a job with another goroutine schedule. Schedule 0 is the job's own.
func nudged(j job, schedule int) job {
	if schedule > 0 { // the last value of an option applies
		j.options = strings.TrimSpace(j.options + " " + replay.Reduction{Nudge: 1 + (schedule-1)%replay.NudgeMax}.String())
	}
	return j
}

// store shrinks the failure that h has found, and saves it as a regression if it also fails in other
// schedules. Otherwise it searches the following seeds for another failure.
func (h *plantHunt) store(ctx context.Context, r *runner, out io.Writer) (stored bool, err error) {
	for attempt := 1; h.found != nil; attempt++ {
		stored, err = h.storeFound(ctx, r, out)
		if stored || err != nil {
			return stored, err
		}
		if attempt == storeAttempts {
			break
		}
		r.o.seeds = r.o.seeds[slices.Index(r.o.seeds, h.found.job.seed)+1:]
		h.found = nil
		err = h.run(ctx, r, newCPUMeter())
		if err != nil {
			return false, err
		}
	}
	fmt.Fprintf(out, "NOT STORED: plant %s needs conditions or a duration with which its bug appears more often\n", h.plant.Name)
	return false, nil
}

// storeFound stores one failure if it is reliable enough. It stores a run that cannot be shrunk as it is.
func (h *plantHunt) storeFound(ctx context.Context, r *runner, out io.Writer) (stored bool, err error) {
	result := shrunk{job: h.found.job}
	if h.found.shrinkable() {
		result, err = r.shrink(ctx, h.found, out)
		if err != nil {
			return false, err
		}
	}
	g := regression{plant: h.plant, job: result.job}
	g.job.options, g.job.suffix = optionsWithout(h.plant, g.job.options), ""
	shows, err := g.count(ctx, h.without, r.run)
	if err != nil {
		return false, err
	}
	if shows < storeShowsMin {
		fmt.Fprintf(out, "the run shows the bug in only %d of %d other schedules\n", shows, storeSchedules)
		return false, nil
	}
	path := regressionPath(regressionsDir, h.plant.Name)
	fmt.Fprintf(out, "stored %s\n", path)
	return true, r.writeScenario(path, result.job)
}

// count returns the number of other schedules that show the bug, up to storeShowsMin.
func (g *regression) count(ctx context.Context, without, with runFunc) (shows int, err error) {
	for i := 1; i <= storeSchedules && shows < storeShowsMin; i++ {
		h, err := g.try(ctx, without, with, i)
		if err != nil || len(h.before) > 0 {
			return 0, err
		}
		if h.found != nil {
			shows++
		}
	}
	return shows, nil
}

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/moldau/moldau/sim/internal/harness"
	"github.com/moldau/moldau/sim/internal/inventory"
	"github.com/moldau/moldau/sim/internal/scenario"
	"github.com/moldau/moldau/sim/internal/search"
)

// compareBudgetDefault is the CPU time of each compared sweep.
const compareBudgetDefault = 30 * time.Minute

// comparison measures how often a blind and a guided sweep reach the rarest marks. A third sweep
// of half the length selects those marks, so that the selection depends on neither.
type comparison struct {
	r      *runner
	out    io.Writer
	budget time.Duration
	status int
}

// runCompare implements `make hunt-compare`. Only failed runs affect the exit status.
func runCompare(ctx context.Context, o *options, out io.Writer) (int, error) {
	if len(o.seeds) > 0 {
		return exitBroken, errors.New("-seeds is not supported: this command chooses its own seeds")
	}
	source, err := inventory.Read(".")
	if err != nil {
		return exitBroken, err
	}
	r, err := newSweepRunner(ctx, o, out)
	if err != nil {
		return exitBroken, err
	}
	defer r.close()
	c := &comparison{r: r, out: out, budget: o.budgetOr(compareBudgetDefault)}
	sample, err := c.blind(ctx, "sample", c.budget/2)
	if err != nil {
		return exitBroken, err
	}
	blind, err := c.blind(ctx, "blind", c.budget)
	if err != nil {
		return exitBroken, err
	}
	guided, err := c.guided(ctx)
	if err != nil {
		return exitBroken, err
	}
	var marks []string
	for _, m := range source.Marks {
		marks = append(marks, harness.StatePrefix+m.Name)
	}
	slices.Sort(marks)
	writeComparison(out, slices.Compact(marks), sample, blind, guided)
	return c.status, nil
}

// blind returns the tally of a blind sweep. It reuses the tally of an earlier comparison of the same
// broker, so that a comparison can be repeated cheaply after a change of the search.
func (c *comparison) blind(ctx context.Context, name string, budget time.Duration) (*search.Tally, error) {
	o, t, broker := *c.r.o, &search.Tally{}, brokerCommit()
	path := filepath.Join(o.out, fmt.Sprintf("compare-%s-%s-%s.json", broker, budget, strings.TrimSuffix(name+"-"+o.plant, "-")))
	reusable := !strings.HasSuffix(broker, changedMark) && !o.timed && o.guest == "" && o.engine == "" && len(o.scenarios) == len(scenario.All())
	if reusable {
		err := readJSON(path, t)
		if !errors.Is(err, os.ErrNotExist) {
			fmt.Fprintf(c.out, "%s: reusing %s\n", name, path)
			return t, err
		}
	}
	// The order is random, because a budget may end before the sweep has run each scenario with each duration.
	o.spread, o.durations = true, huntDurations()
	var jobs []job
	w := newSweep(c.r, budget, c.out)
	err := w.run(ctx, func() job {
		if len(jobs) == 0 {
			o.seeds = randomSeeds(len(o.durations) * len(rotation(o.scenarios)))
			jobs = o.jobsOf()
			rand.Shuffle(len(jobs), func(i, k int) { jobs[i], jobs[k] = jobs[k], jobs[i] })
		}
		j := jobs[0]
		jobs = jobs[1:]
		return j
	}, func(_ job, result search.Result) error {
		t.Add(result.CPU.Seconds(), slices.Collect(maps.Keys(result.States)))
		return nil
	})
	c.finish(name, w)
	if err == nil && reusable {
		err = writeJSON(path, t)
	}
	return t, err
}

// guided returns the tally of a guided sweep that starts with an empty corpus.
func (c *comparison) guided(ctx context.Context) (*search.Tally, error) {
	t, w := &search.Tally{}, newSweep(c.r, c.budget, c.out)
	err := w.guide(ctx, &search.Corpus{}, func(p search.Proposal, result search.Result, _ search.Lesson) error {
		t.Add(result.CPU.Seconds(), p.Reached(result))
		return nil
	})
	c.finish("guided", w)
	return t, err
}

func (c *comparison) finish(name string, w *sweep) {
	fmt.Fprintf(c.out, "%s:\n", name)
	w.report()
	c.status = max(c.status, w.status)
}

// writeComparison writes a row for each sweep, and for each of the rarest marks.
func writeComparison(out io.Writer, marks []string, sample, blind, guided *search.Tally) {
	rarest, unreached := sample.RarestTenth(marks)
	fmt.Fprintf(out, "the sample reached %d of %d marks; the rarest tenth has %d, including ties\n", len(marks)-len(unreached), len(marks), len(rarest))
	row := func(name string, t *search.Tally) {
		times, distinct := t.Count(rarest)
		otherTimes, others := t.Count(unreached)
		fmt.Fprintf(out, "%-6s runs=%d cpu=%.0fs rarest tenth: %d marks %d times; missed by the sample: %d marks %d times\n",
			name, t.Runs, t.CPUSeconds, distinct, times, others, otherTimes)
	}
	row("blind", blind)
	row("guided", guided)
	for _, name := range rarest {
		fmt.Fprintf(out, "  %s: blind %d, guided %d\n", strings.TrimPrefix(name, harness.StatePrefix), blind.Reached[name], guided.Reached[name])
	}
	blindTimes, _ := blind.Count(rarest)
	guidedTimes, _ := guided.Count(rarest)
	if blindTimes > 0 {
		ratio := float64(guidedTimes) / guided.CPUSeconds / (float64(blindTimes) / blind.CPUSeconds)
		fmt.Fprintf(out, "per CPU minute, the guided sweep reached the rarest tenth %.1f times as often\n", ratio)
	}
}

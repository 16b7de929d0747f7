package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"maps"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/moldau/moldau/sim/internal/scenario"
	"github.com/moldau/moldau/sim/internal/search"
)

const (
	// corpusName is the name of the file in -out that has what the guided sweeps have learned.
	corpusName = "corpus.json"
	// corpusSaveRuns is the number of runs after which the corpus is saved.
	corpusSaveRuns = 100
)

// runGuided implements `make hunt` without seeds. It continues after violations, until it has spent
// its budget or is interrupted.
func runGuided(ctx context.Context, o *options, out io.Writer) (int, error) {
	path, corpus := o.corpusPath(), &search.Corpus{}
	err := readJSON(path, corpus)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return exitBroken, fmt.Errorf("%w; delete the file to start with an empty corpus", err)
	}
	r, err := newSweepRunner(ctx, o, out)
	if err != nil {
		return exitBroken, err
	}
	defer r.close()
	corpus.Update(r.guest.Hash, isValidPlan)
	fmt.Fprintf(out, "guided search on commit %s: %d kept plans in %s\n", commit(), len(corpus.Entries), path)
	w := newSweep(r, o.budgetOr(math.MaxInt64), out)
	err = w.guide(ctx, corpus, func(p search.Proposal, _ search.Result, l search.Lesson) error {
		if len(l.States) > 0 && p.Step != search.Rotate {
			fmt.Fprintf(out, "run %d (%s, %s) first reached %s\n", w.runs, p.Scenario, p.Step, strings.Join(l.States, ", "))
		}
		if w.runs%corpusSaveRuns > 0 {
			return nil
		}
		return writeJSON(path, corpus)
	})
	if ctx.Err() != nil {
		err = nil // interrupted
	}
	w.reportMarks(out, ".")
	w.pairs.report(out)
	w.report()
	fmt.Fprintf(out, "corpus: %d states, %d pairs of rare states, %d kept plans\n", len(corpus.Total.Reached), len(corpus.Pairs), len(corpus.Entries))
	return w.status, errors.Join(err, writeJSON(path, corpus))
}

// newSweepRunner returns a runner for the scenarios of -scenario, or for all scenarios.
func newSweepRunner(ctx context.Context, o *options, out io.Writer) (*runner, error) {
	if !o.named {
		o.scenarios = scenario.All()
	}
	return newRunner(ctx, o, o.engine, out)
}

// corpusPath returns the file of the corpus. A planted bug or an option changes all runs, so it gets its own file.
func (o *options) corpusPath() string {
	if o.plant == "" && o.guest == "" {
		return filepath.Join(o.out, corpusName)
	}
	return filepath.Join(o.out, fmt.Sprintf("%08x-%s", crc32.ChecksumIEEE([]byte(o.plant+" "+o.guest)), corpusName))
}

// isValidPlan reports whether a scenario and a feature of an earlier sweep still exist.
func isValidPlan(name, feature string) bool {
	_, err := scenario.Find(name)
	if err == nil && feature != "" {
		_, err = scenario.ParseOptions("features=" + feature)
	}
	return err == nil
}

// sweep makes runs until it has spent a budget of CPU time, and reports their failures.
type sweep struct {
	*tally
	r        *runner
	out      io.Writer
	budget   time.Duration
	meter    *cpuMeter
	failures []string
	steps    map[search.Step]stepGain
}

// stepGain sums up the lessons of one step of a guided search.
type stepGain struct {
	cpu                       time.Duration
	runs, states, rare, pairs int
}

func newSweep(r *runner, budget time.Duration, out io.Writer) *sweep {
	return &sweep{tally: newTally(), r: r, out: out, budget: budget, meter: newCPUMeter(), steps: map[search.Step]stepGain{}}
}

// run passes the result of each job from next to take. It never calls both concurrently.
func (w *sweep) run(ctx context.Context, next func() job, take func(job, search.Result) error) error {
	return w.r.draw(ctx, func() (job, bool) { return next(), true }, func(x *outcome) (bool, error) {
		before := w.meter.spent
		w.meter.charge(x)
		w.add(x)
		if x.status() != exitOK {
			fmt.Fprintln(w.out, w.r.explain(x))
			w.failures = append(w.failures, w.r.notOK(x))
		}
		return w.meter.spent < w.budget, take(x.job, resultOf(x, w.meter.spent-before))
	})
}

// guide runs the plans that a search proposes, and calls learned after each.
func (w *sweep) guide(ctx context.Context, corpus *search.Corpus, learned func(search.Proposal, search.Result, search.Lesson) error) error {
	o := w.r.o
	cfg := search.Config{Duration: o.durationOr(0), Rand: rand.New(rand.NewPCG(rand.Uint64(), 0))}
	for _, s := range rotation(o.scenarios) {
		cfg.Rotation = append(cfg.Rotation, s.Name)
	}
	s, running := search.New(cfg, corpus), map[job]search.Proposal{}
	return w.run(ctx, func() job {
		p := s.Next()
		j := job{seed: p.Seed, scenario: p.Scenario, duration: p.Duration, options: strings.TrimSpace(p.Options() + " " + o.guest)}
		j.suffix = fmt.Sprintf("-%08x", crc32.ChecksumIEEE([]byte(j.options))) // variations share their seed
		running[j] = p
		return j
	}, func(j job, result search.Result) error {
		p := running[j]
		delete(running, j)
		l, g := s.Learn(p, result), w.steps[p.Step]
		w.steps[p.Step] = stepGain{g.cpu + result.CPU, g.runs + 1, g.states + len(l.States), g.rare + l.Rare, g.pairs + l.Pairs}
		return learned(p, result, l)
	})
}

// report prints the gain of each step, the failures and the summary.
func (w *sweep) report() {
	for _, step := range slices.Sorted(maps.Keys(w.steps)) {
		g := w.steps[step]
		fmt.Fprintf(w.out, "step %s: %d runs in %.0fs of CPU reached %d new states, %d new pairs, and rare states %d times\n", step, g.runs, g.cpu.Seconds(), g.states, g.pairs, g.rare)
	}
	for _, line := range w.failures {
		fmt.Fprintln(w.out, line)
	}
	fmt.Fprintln(w.out, w.summary(w.r.o.jobs))
}

// resultOf returns what a run has reached: the marks in the broker, and the kinds of the nodes' events.
func resultOf(x *outcome, cpu time.Duration) search.Result {
	result := search.Result{CPU: cpu, Failed: x.status() != exitOK}
	if x.output.done == nil {
		return result
	}
	result.States = x.output.record.States
	setup := &x.output.done.Setup
	if len(setup.Offered) > 0 {
		result.Features = setup.Features
	}
	return result
}

func readJSON(path string, value any) error {
	text, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	err = json.Unmarshal(text, value)
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	return nil
}

// writeJSON replaces a file atomically.
func writeJSON(path string, value any) error {
	text, err := json.Marshal(value)
	if err != nil {
		return err
	}
	staged := fmt.Sprintf("%s.%d", path, os.Getpid())
	err = os.WriteFile(staged, text, 0o644)
	if err != nil {
		return err
	}
	return os.Rename(staged, path)
}

package main

import (
	"context"
	"crypto/sha256"
	"errors"
	"flag"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/moldau/moldau/internal/codec/textfile"
	"github.com/moldau/moldau/sim/internal/engine"
	"github.com/moldau/moldau/sim/internal/mutant"
	"github.com/moldau/moldau/sim/internal/scenario"
)

// mutantDuration is the default duration of a run. Many short runs catch more than a few long ones.
const mutantDuration = 20 * time.Second

// checkersDir contains the checkers. They decide a result, but they are not part of the guest.
const checkersDir = "linearizability"

// mutantOptions holds the flags of the command mutants.
type mutantOptions struct {
	sample, baseline, together int
	tests                      string
	list                       bool
}

func (m *mutantOptions) register(f *flag.FlagSet) {
	f.IntVar(&m.sample, "sample", 100, "mutants, regressions: how many to run; -seeds chooses them")
	f.IntVar(&m.baseline, "baseline", 3, "mutants: number of runs of each scenario that find the mutants that it reaches")
	f.IntVar(&m.together, "together", 10, "mutants: maximum number of surviving mutants that share a run")
	f.StringVar(&m.tests, "tests", "broker", "mutants: the package tests to run: none; own (those of the mutated package, for the simulator's survivors); broker (also those of package broker); or all (also the own tests of caught mutants)")
	f.BoolVar(&m.list, "list", false, "mutants: only list the mutants, in the format that -only @FILE reads")
}

func (m *mutantOptions) validate() error {
	switch {
	case m.sample < 1 || m.sample > mutant.SampleMax:
		return fmt.Errorf("-sample %d: must be from 1 to %d", m.sample, mutant.SampleMax)
	case m.baseline < 0:
		return errors.New("-baseline must not be negative")
	case m.together < 1:
		return fmt.Errorf("-together %d: must be at least 1", m.together)
	case !slices.Contains([]string{"none", "own", "broker", "all"}, m.tests):
		return fmt.Errorf("-tests %s: must be none, own, broker or all", m.tests)
	}
	return nil
}

// runMutants implements `make mutants`. Survivors are results, so they do not affect the exit status.
func runMutants(ctx context.Context, o *options, out io.Writer) (int, error) {
	mutants, err := chooseMutants(ctx, o, out)
	if err != nil {
		return exitBroken, err
	}
	if o.mutants.list {
		for _, m := range mutants {
			fmt.Fprintf(out, "%s # %s\n", m.ID, m)
		}
		return exitOK, nil
	}
	c, err := guestConfig(o.engine, out)
	if err != nil {
		return exitBroken, err
	}
	c.Replace, err = mutant.Rewrite(".", mutants)
	if err != nil {
		return exitBroken, err
	}
	r, err := buildRunner(ctx, o, c)
	if err != nil {
		return exitBroken, err
	}
	defer r.close()
	return exitOK, (&mutantRunner{runner: r, mutants: mutants}).measure(ctx, c.Replace, out)
}

// chooseMutants returns the mutants that -only names, or else a sample.
func chooseMutants(ctx context.Context, o *options, out io.Writer) ([]mutant.Mutant, error) {
	if err := o.mutants.validate(); err != nil {
		return nil, err
	}
	if len(o.seeds) > 1 {
		return nil, errors.New("-seeds: must be one seed, which chooses the sample")
	}
	ids, err := mutantIDs(o.only)
	if err != nil {
		return nil, err
	}
	all, err := mutant.Load(ctx, ".", mutant.Population)
	if err != nil {
		return nil, err
	}
	if o.only == "" {
		seed := append(o.seeds, 1)[0]
		fmt.Fprintf(out, "# seed %d chooses %d of %d mutants\n", seed, o.mutants.sample, len(all))
		return mutant.Sample(all, seed, o.mutants.sample), nil
	}
	mutants, missing := mutant.Select(all, ids)
	for _, id := range missing {
		fmt.Fprintf(out, "# NOT MEASURED: %s does not exist in this version of the code\n", id)
	}
	if len(mutants) == 0 {
		return nil, errors.New("-only names no existing mutant; -list prints valid IDs")
	}
	return mutants, nil
}

// mutantIDs parses a comma-separated list of IDs, or reads the file that follows an @. In a file, #
// starts a comment.
func mutantIDs(only string) (ids []string, err error) {
	if name, ok := strings.CutPrefix(only, "@"); ok {
		text, err := os.ReadFile(name)
		if err != nil {
			return nil, err
		}
		only, err = textfile.Decode(text)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
	}
	for line := range strings.Lines(only) {
		line, _, _ = strings.Cut(line, "#")
		ids = append(ids, strings.Fields(strings.ReplaceAll(line, ",", " "))...)
	}
	return ids, nil
}

// mutantRunner executes runs with a guest that contains mutants.
type mutantRunner struct {
	*runner
	mutants []mutant.Mutant
	charged atomic.Int64 // the host's CPU time that runs have been charged with
}

// measure runs the simulator and the tests. It reports the results even after an interruption.
func (r *mutantRunner) measure(ctx context.Context, files map[string][]byte, out io.Writer) error {
	o := r.o
	path, err := r.journalPath()
	if err != nil {
		return err
	}
	journal, err := mutant.OpenJournal(path, r.mutants)
	if err != nil {
		return err
	}
	fmt.Fprintln(out, "results:", path)
	search := mutant.Search{
		Journal: journal, Scenarios: scenario.Names(), Baseline: o.mutants.baseline, Budget: o.budgetOr(time.Minute),
		Together: o.mutants.together, Workers: o.jobs, Run: r.runMutants, Log: out, Weights: make(map[string]int),
	}
	for _, s := range scenario.All() {
		search.Weights[s.Name] = s.Weight
	}
	if o.named {
		search.Scenarios = nil
		for _, s := range o.scenarios {
			search.Scenarios = append(search.Scenarios, s.Name)
		}
	}
	r.charged.Store(int64(ownCPU()))
	if err = search.Do(ctx); err == nil && o.mutants.tests != "none" {
		tests := mutant.Tests{
			Journal: journal, Root: ".", Files: files, Work: r.work,
			Broker: o.mutants.tests != "own", Caught: o.mutants.tests == "all", Workers: o.jobs, Log: out,
		}
		err = tests.Do(ctx)
	}
	if ctx.Err() != nil {
		err = errors.New("interrupted: the report is incomplete; run the same command to resume")
	}
	return errors.Join(err, journal.Report(out), journal.Close())
}

// journalPath returns a path that depends on everything that determines the result of a run.
func (r *mutantRunner) journalPath() (string, error) {
	sum := sha256.New()
	fmt.Fprintln(sum, r.guest.Hash, r.o.durationOr(mutantDuration), r.o.guest, r.o.events, r.o.reads)
	for _, s := range r.o.scenarios {
		fmt.Fprintln(sum, r.o.named, s.Name)
	}
	err := filepath.WalkDir(checkersDir, func(path string, _ fs.DirEntry, err error) error {
		if err != nil || filepath.Ext(path) != ".go" || strings.HasSuffix(path, "_test.go") {
			return err
		}
		text, err := os.ReadFile(path)
		_, _ = sum.Write(text)
		return err
	})
	return filepath.Join(r.o.out, fmt.Sprintf("mutants-%.8x.jsonl", sum.Sum(nil))), err
}

// runMutants implements mutant.Search.Run.
func (r *mutantRunner) runMutants(ctx context.Context, worker int, j mutant.Job, active []int, limit time.Duration) (*mutant.Run, error) {
	x, err := r.once(ctx, job{
		seed: j.Seed, scenario: j.Scenario, duration: r.o.durationOr(mutantDuration),
		options: mutant.Selection(len(r.mutants), active) + " " + r.o.guest, cpuLimit: limit,
	}, worker)
	if err != nil {
		return nil, err
	}
	crashed := x.broken != ""
	r.check(x)
	if len(active) == 0 && x.status() != exitOK { // no mutant is to blame, so this is a finding
		if err := r.saveFailure(x); err != nil {
			return nil, err
		}
	}
	// The host cannot tell which of the concurrent checks used its CPU time. The sum is exact.
	now := int64(ownCPU())
	run := &mutant.Run{Job: j, Active: active, CPU: x.result.CPU + time.Duration(max(0, now-r.charged.Swap(now)))}
	run.Infected, x.result.Stderr = mutant.SplitOutput(x.result.Stderr)
	if x.status() != exitOK {
		run.Text = firstLine(x)
	}
	switch {
	case x.status() == exitViolation:
		run.By = x.report.Verdict().Checker
	case !crashed: // ok, or a checker was inconclusive
	case x.result.Ending != engine.Exited:
		run.By = "hang"
	case x.result.Exit == 2:
		run.By = "panic"
	default:
		run.By = "abort"
	}
	return run, os.Remove(x.result.Stdout)
}

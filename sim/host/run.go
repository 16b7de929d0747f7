package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"path/filepath"
	"slices"
	"time"
)

// runSeeds implements `make sim`.
func runSeeds(ctx context.Context, o *options, out io.Writer) (int, error) {
	if len(o.seeds) == 0 {
		return exitBroken, errors.New("no seed: make sim SEED=7, or SEEDS=1-500")
	}
	r, err := newRunner(ctx, o, o.engine, out)
	if err != nil {
		return exitBroken, err
	}
	defer r.close()
	return r.batch(ctx, o.jobsOf(), o.keepGoing, out)
}

// batch runs jobs and prints a line for each, followed by a summary.
func (r *runner) batch(ctx context.Context, jobs []job, keepGoing bool, out io.Writer) (int, error) {
	t := newTally()
	var failures []string     // repeated before the summary, because the reports are long
	var violations []*outcome // to shrink
	err := r.each(ctx, jobs, func(o *outcome) (bool, error) {
		if len(jobs) == 1 {
			r.introduce(out, o)
		}
		fmt.Fprintln(out, o.line())
		t.add(o)
		if o.status() != exitOK {
			if r.o.shrink && o.shrinkable() { // the story replaces the long report
				violations = append(violations, o)
				fmt.Fprintln(out, "saved in", r.failureDir(o))
			} else {
				fmt.Fprintln(out, r.explain(o))
			}
			failures = append(failures, r.notOK(o))
		} else if r.o.timeline {
			fmt.Fprintln(out, "timeline:", filepath.Join(r.failureDir(o), timelineFile))
		}
		return keepGoing || o.status() == exitOK, nil
	})
	if len(jobs) > 1 {
		t.reportMarks(out, ".")
		t.pairs.report(out)
		t.reportOutages(out)
		for _, line := range failures {
			fmt.Fprintln(out, line)
		}
		fmt.Fprintln(out, t.summary(r.o.jobs))
	}
	for _, o := range violations {
		if err == nil {
			_, err = r.shrink(ctx, o, out)
		}
	}
	if r.o.shrink && len(violations) == 0 {
		fmt.Fprintln(out, "no violation to shrink")
	}
	return t.status, err
}

// notOK returns the line that repeats a failure before a summary.
func (r *runner) notOK(o *outcome) string {
	return fmt.Sprintf("not ok: %s: %s", r.replay(o), firstLine(o))
}

// reportOutages prints the virtual time until appends resumed in each scenario, and whether it is
// within the scenarios' guarantees.
func (t *tally) reportOutages(out io.Writer) {
	for _, name := range slices.Sorted(maps.Keys(t.outages)) {
		of := slices.Sorted(slices.Values(t.outages[name]))
		at := func(q float64) time.Duration { return quantile(of, q).Round(time.Millisecond) }
		fmt.Fprintf(out, "%s: %d faults interrupted appends; appends resumed after %s p50, %s p99, %s max\n", name, len(of), at(0.5), at(0.99), at(1))
	}
	lines, late := t.resumed()
	for _, line := range lines {
		fmt.Fprintln(out, line)
	}
	if late {
		t.status = max(t.status, exitViolation)
	}
}

// tally accumulates the statistics of runs.
type tally struct {
	began         time.Time
	beganCPU      time.Duration
	status        int
	runs, bad     int
	events, acked int64
	faults, ops   int64
	requests      int64 // client requests
	virtual       time.Duration
	cpu           time.Duration // CPU time of the guests
	start         time.Duration // total startup time of the guests, if known
	marks         map[string]int64
	pairs         pairs
	outages       map[string][]time.Duration // by scenario
}

func newTally() *tally {
	return &tally{began: time.Now(), beganCPU: ownCPU(), marks: map[string]int64{}, outages: map[string][]time.Duration{}}
}

func (t *tally) add(o *outcome) {
	t.runs++
	t.cpu += o.result.CPU
	t.start += o.result.Start
	if o.status() != exitOK {
		t.bad++
		t.status = max(t.status, o.status())
	}
	if len(o.report.Outages) > 0 {
		t.outages[o.job.scenario] = append(t.outages[o.job.scenario], o.report.Outages...)
	}
	d := o.output.done
	if d == nil {
		return
	}
	t.events, t.faults, t.ops, t.acked = t.events+d.Events, t.faults+d.Faults, t.ops+d.Ops, t.acked+d.Acked
	t.pairs.add(&d.Setup)
	t.requests += d.Requests
	t.virtual += time.Duration(d.VirtualNs)
	for name, n := range d.Marks {
		t.marks[name] += n
	}
}

// summary returns the last line of a batch.
func (t *tally) summary(jobs int) string {
	wall := time.Since(t.began)
	cpu := max(t.cpu.Seconds(), 1e-3)
	started := ""
	if t.start > 0 {
		started = fmt.Sprintf(", guest startup %s", (t.start / time.Duration(t.runs)).Round(time.Millisecond))
	}
	return fmt.Sprintf("%d runs in %s (%d in parallel), %d not ok: %.0f runs per minute per core (including checks), %.0f virtual seconds and %.0f events per guest CPU second, %.0f client requests, %.0f ops (%.0f acked) and %.0f faults per run",
		t.runs, wall.Round(time.Second), jobs, t.bad,
		float64(t.runs)/max((t.cpu+ownCPU()-t.beganCPU).Minutes(), 1e-6), t.virtual.Seconds()/cpu, float64(t.events)/cpu,
		share(t.requests, t.runs), share(t.ops, t.runs), share(t.acked, t.runs), share(t.faults, t.runs)) + started
}

func share(sum int64, n int) float64 { return float64(sum) / float64(max(n, 1)) }

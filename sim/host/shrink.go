package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode"

	"github.com/moldau/moldau/linearizability"
	"github.com/moldau/moldau/sim/internal/engine"
	"github.com/moldau/moldau/sim/internal/replay"
	"github.com/moldau/moldau/sim/internal/shrink"
)

// shrinkLimitDefault is the default time limit of the search. It leaves time to save the result
// within two minutes.
const shrinkLimitDefault = 110 * time.Second

// shrunkSuffix ends the name of the directory of a shrunk run.
const shrunkSuffix = "-shrunk"

// livenessChecker is the checker whose guarantees depend on the number of nodes.
const livenessChecker = "liveness"

// shrinker runs the cases that package shrink proposes for one failed run.
type shrinker struct {
	r       *runner
	failed  *outcome
	options string // the guest options that are not part of a case
	runs    int
	cpu     time.Duration // CPU time of the guests
	err     error         // ends the search
	// confirmations counts the calls of confirms, each of which uses another schedule.
	confirmations int
}

// shrunk is the result of shrinking.
type shrunk struct {
	job    job
	faults int
	took   time.Duration
}

// removableParts returns the parts of a run whose removal cannot itself cause a violation like v.
func removableParts(v linearizability.Verdict, record replay.Record) shrink.Failure {
	f := shrink.Failure{Record: record}
	if v.Checker != livenessChecker { // a smaller cluster may legitimately be unavailable
		f.Nodes = record.Nodes
	}
	if v.Anomaly == "unavailable" { // no request succeeds without its client
		f.Record.Clients = nil
	}
	return f
}

// shrink searches for a smaller run with the same violation, saves it and prints its story.
func (r *runner) shrink(ctx context.Context, failed *outcome, out io.Writer) (shrunk, error) {
	began, beganCPU := time.Now(), ownCPU()
	reduction, options, err := replay.Split(failed.job.options)
	if err != nil {
		return shrunk{}, err
	}
	s := &shrinker{r: r, failed: failed, options: options}
	f := removableParts(failed.report.Verdict(), failed.output.record)
	f.Case = shrink.Case{Duration: failed.job.duration, Reduction: reduction}
	fmt.Fprintf(out, "shrinking seed %d of %s\n", failed.job.seed, failed.job.scenario)
	limit := cmp.Or(r.o.limit, shrinkLimitDefault)
	limited, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	best := shrink.Search(f, func(cases []shrink.Case) int { return s.first(limited, cases) })
	if errors.Is(s.err, context.DeadlineExceeded) {
		fmt.Fprintf(out, "the search reached its time limit of %s; shrink the saved scenario to continue\n", limit)
	} else if s.err != nil {
		return shrunk{}, s.err
	}
	result := shrunk{job: s.jobOf(best)}
	if result.faults, err = s.save(ctx, result.job, out); err != nil {
		return shrunk{}, err
	}
	result.took = time.Since(began)
	fmt.Fprintf(out, "%d runs in %s (%s of CPU time)\n", s.runs, result.took.Round(time.Second), (s.cpu + ownCPU() - beganCPU).Round(time.Second))
	return result, nil
}

// jobOf returns the job that runs a case.
func (s *shrinker) jobOf(c shrink.Case) job {
	j := s.failed.job
	j.duration, j.options, j.again, j.suffix = c.Duration, strings.TrimSpace(s.options+" "+c.Reduction.String()), false, shrunkSuffix
	return j
}

// first implements shrink.Oracle. The result does not depend on the number of parallel runs.
func (s *shrinker) first(ctx context.Context, cases []shrink.Case) int {
	for from := 0; from < len(cases) && s.err == nil; from += s.r.o.jobs {
		batch := cases[from:min(from+s.r.o.jobs, len(cases))]
		outcomes, errs := make([]*outcome, len(batch)), make([]error, len(batch))
		var wg sync.WaitGroup
		for i, c := range batch {
			if j := s.jobOf(c); len(s.r.guestOptions(nudged(j, replay.NudgeMax))) <= engine.OptionsBytesMax { // a guest cannot receive a longer schedule
				wg.Go(func() { outcomes[i], errs[i] = s.r.checked(ctx, j, i+1) })
			}
		}
		wg.Wait()
		s.err = errors.Join(errs...)
		for _, o := range outcomes {
			if o != nil {
				s.runs, s.cpu = s.runs+1, s.cpu+o.result.CPU
				_ = os.Remove(o.result.Stdout)
			}
		}
		i := slices.IndexFunc(outcomes, func(o *outcome) bool { return o != nil && s.violationIn(o) >= 0 && s.confirms(ctx, o.job) })
		if i >= 0 {
			return from + i
		}
	}
	return -1
}

// confirms reports whether a failed case is good enough. A case that will be stored must also fail in
// another schedule. Otherwise the search would cut it down to what only one schedule needs.
func (s *shrinker) confirms(ctx context.Context, j job) bool {
	if !s.r.o.store {
		return true
	}
	s.confirmations++
	o, err := s.r.checked(ctx, nudged(j, storeSchedules+s.confirmations), 1)
	if err != nil {
		s.err = err
		return false
	}
	s.runs, s.cpu = s.runs+1, s.cpu+o.result.CPU
	_ = os.Remove(o.result.Stdout)
	return s.violationIn(o) >= 0
}

// checked runs a job once and checks its history. The caller removes the output file.
func (r *runner) checked(ctx context.Context, j job, attempt int) (*outcome, error) {
	o, err := r.once(ctx, j, attempt)
	if err == nil {
		r.check(o)
	}
	return o, err
}

// violationIn returns the index of the verdict that has the violation of the failed run, or -1.
func (s *shrinker) violationIn(o *outcome) int {
	want := signature(s.failed.report.Verdict())
	return slices.IndexFunc(o.report.Verdicts, func(v linearizability.Verdict) bool {
		return v.Status == linearizability.StatusViolation && signature(v) == want
	})
}

// signature identifies a violation across runs. Scenarios report unrelated failures as leftovers,
// which differ only in their text, so the signature of such a verdict includes the words of the text.
func signature(v linearizability.Verdict) string {
	if v.Checker != livenessChecker || len(v.Ops) > 0 {
		return v.Checker + " " + v.Anomaly
	}
	words := strings.Fields(v.Checker + " " + v.Anomaly + " " + v.Text)
	return strings.Join(slices.DeleteFunc(words, func(w string) bool { return strings.ContainsFunc(w, unicode.IsDigit) }), " ")
}

// save repeats the shrunk run, saves its files and prints its story. It returns the number of faults.
func (s *shrinker) save(ctx context.Context, j job, out io.Writer) (faults int, err error) {
	o, err := s.r.checked(ctx, j, 1)
	if err != nil {
		return 0, err
	}
	defer os.Remove(o.result.Stdout)
	at := s.violationIn(o)
	if at < 0 {
		return 0, fmt.Errorf("the shrunk run did not repeat its violation: %s", o.line())
	}
	verdicts := o.report.Verdicts
	verdicts[0], verdicts[at] = verdicts[at], verdicts[0] // the story explains the first verdict
	if err := s.r.saveFailure(o); err != nil {
		return 0, err
	}
	t, err := readTrace(o.result.Stdout)
	if err != nil {
		return 0, err
	}
	run, dir, before := s.r.timelineOf(o, t), s.r.failureDir(o), s.failed.output
	story := run.Story()
	if err := errors.Join(os.WriteFile(filepath.Join(dir, storyFile), []byte(story), 0o644), s.r.writeScenario(filepath.Join(dir, scenarioFile), j)); err != nil {
		return 0, err
	}
	fmt.Fprintf(out, "%sfaults %d → %d, operations %d → %d, clients %d → %d, nodes %d → %d, duration %s → %s\n", story,
		s.failed.faults, o.faults, before.ops, o.output.ops, len(before.record.Clients), len(o.output.record.Clients),
		before.record.Nodes, o.output.record.Nodes, s.failed.job.duration, j.duration)
	fmt.Fprintf(out, "timeline: %s\nreplay: %s\n", filepath.Join(dir, timelineFile), run.Replay)
	return o.faults, nil
}

// shrinkSummary returns the medians over the shrunk failures. Of two middle values, it takes the
// larger.
func shrinkSummary(all []shrunk) string {
	var faults []int
	var took []time.Duration
	for _, s := range all {
		faults, took = append(faults, s.faults), append(took, s.took.Round(time.Second))
	}
	slices.Sort(faults)
	slices.Sort(took)
	n := len(all)
	return fmt.Sprintf("%d failures shrunk: faults %d median, %d max; time %s median, %s max", n, faults[n/2], faults[n-1], took[n/2], took[n-1])
}

package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/moldau/moldau/linearizability"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/engine"
)

// guestPackage is the main package of the guest.
const guestPackage = "./sim/guest"

// job describes one run.
type job struct {
	seed     uint64
	scenario string
	duration time.Duration
	options  string
	cpuLimit time.Duration // 0 for the default
	again    bool          // run twice and compare, regardless of the options
	suffix   string        // ends the name of the directory in which the run is saved
}

// outcome is the result of a job.
type outcome struct {
	job    job
	guest  *engine.Guest
	result engine.Result
	output *output // not nil
	report linearizability.Report
	broken string // why the run is inconclusive, or ""
	// differs is true if a second run of the seed produced different output.
	differs bool
	// faults is the number of injected faults. It is set when the run is saved.
	faults int
}

// status returns the exit status for the run.
func (r *outcome) status() int {
	switch {
	case r.broken != "":
		return exitBroken
	case r.report.Verdict().Status == linearizability.StatusViolation:
		return exitViolation
	}
	return exitOK
}

// shrinkable reports whether the run has a violation or a panic that a smaller run can repeat.
func (r *outcome) shrinkable() bool {
	return r.status() == exitViolation || r.report.Verdict().Checker == panicChecker
}

// verdict returns the verdict field of the run's summary line.
func (r *outcome) verdict() string {
	if r.broken != "" {
		return "broken"
	}
	if v := r.report.Verdict(); v.Status == linearizability.StatusViolation {
		return "violation:" + v.Checker
	}
	return "ok"
}

// line returns the run's summary line.
func (r *outcome) line() string {
	var virtual time.Duration
	var events, faults, ops, acked int64
	if d := r.output.done; d != nil {
		virtual, events, faults, ops, acked = time.Duration(d.VirtualNs), d.Events, d.Faults, d.Ops, d.Acked
	}
	return fmt.Sprintf("seed=%d scenario=%s virtual=%s events=%d faults=%d ops=%d acked=%d trace=%s verdict=%s",
		r.job.seed, r.job.scenario, virtual.Round(time.Second), events, faults, ops, acked, r.output.hash, r.verdict())
}

// runner executes runs.
type runner struct {
	o     *options
	guest *engine.Guest
	// core, if not nil, runs the scenarios without libraries. If there are no others, it is also guest.
	core *engine.Guest
	work string // directory for the output of runs in progress
	// selections holds the options that select the planted bugs, if the guest combines them.
	selections map[string]string
}

// newRunner builds the guests for the scenarios of o, and writes any notes to out.
func newRunner(ctx context.Context, o *options, kind string, out io.Writer) (*runner, error) {
	c, err := guestConfig(kind, out)
	if err != nil {
		return nil, err
	}
	if strings.Contains(o.guest, "without=") {
		c.Tags = []string{"explore"}
	}
	var selections map[string]string
	if o.plant != "" {
		selections, err = configurePlant(&c, o.plant, out)
		if err != nil {
			return nil, err
		}
	}
	finish := showProgress(os.Stderr, "building the simulated cluster, which takes minutes the first time")
	guest, core, err := buildGuests(ctx, c, o.scenarios)
	finish()
	if err != nil {
		return nil, err
	}
	r, err := withGuest(o, guest)
	if err != nil {
		return nil, err
	}
	r.core = core
	r.selections = selections
	return r, nil
}

// guestConfig returns the plain build of the guest for the named engine, and writes any note to out.
func guestConfig(kind string, out io.Writer) (engine.Config, error) {
	k, note, err := engine.Choose(kind)
	if note != "" {
		fmt.Fprintln(out, note)
	}
	return engine.Config{Engine: k, Package: guestPackage, Dir: "."}, err
}

// buildRunner returns a runner for one special build of the guest.
func buildRunner(ctx context.Context, o *options, c engine.Config) (*runner, error) {
	guest, err := engine.Build(ctx, c)
	if err != nil {
		return nil, err
	}
	return withGuest(o, guest)
}

func withGuest(o *options, guest *engine.Guest) (*runner, error) {
	if err := os.MkdirAll(o.out, 0o755); err != nil {
		return nil, err
	}
	work, err := os.MkdirTemp(o.out, ".work-")
	if err != nil {
		return nil, err
	}
	return &runner{o: o, guest: guest, work: work}, nil
}

func (r *runner) close() {
	_ = r.guest.Close()
	_ = os.RemoveAll(r.work)
}

// stdout returns the path of a job's output file.
func (r *runner) stdout(j job, attempt int) string {
	return filepath.Join(r.work, fmt.Sprintf("%s-%d%s-%d.jsonl", j.scenario, j.seed, j.suffix, attempt))
}

// params returns the engine parameters for a job.
func (r *runner) params(j job) engine.Params {
	return engine.Params{Seed: j.seed, Scenario: j.scenario, Duration: j.duration, Events: r.o.events, Reads: r.o.reads, Options: r.guestOptions(j)}
}

// guestOptions returns the options of a job, after the selection of the planted bug if there is one.
func (r *runner) guestOptions(j job) string {
	if r.selections == nil {
		return j.options
	}
	return r.selections[r.o.plant] + " " + j.options
}

// varyEnvironment gives each attempt different values for what a guest must not observe: the
// working directory, the temporary directory and the size of the environment. A wasm guest sees
// none of these. Its attempts differ in what the same worker ran before.
func (r *runner) varyEnvironment(p *engine.Params, attempt int) (err error) {
	if r.guest.Engine == engine.Wasm {
		attempt %= workersPerJob
	}
	if p.Dir, err = filepath.Abs(filepath.Join(r.work, "attempt-"+strconv.Itoa(attempt))); err != nil {
		return err
	}
	p.Beside = []string{"TMPDIR=" + p.Dir, "MOLDAU_NOISE=" + strings.Repeat("x", noiseBytes*attempt)}
	return os.MkdirAll(p.Dir, 0o755)
}

// workersPerJob is the number of workers among which the attempts of a job rotate.
const workersPerJob = 4

// noiseBytes is the number of bytes by which the environment grows with each attempt.
const noiseBytes = 37

// once runs the guest and parses its output without checking it.
func (r *runner) once(ctx context.Context, j job, attempt int) (*outcome, error) {
	out := &outcome{job: j, guest: r.guestOf(j)}
	p := r.params(j)
	p.Stdout, p.CPULimit = r.stdout(j, attempt), j.cpuLimit
	if err := r.varyEnvironment(&p, attempt); err != nil {
		return nil, err
	}
	res, err := out.guest.Run(ctx, p)
	if err != nil {
		return nil, err
	}
	out.result = res
	output, err := readOutput(res.Stdout)
	out.output = output
	switch {
	case res.Broken() != "":
		out.broken = res.Broken()
	case err != nil:
		out.broken = err.Error()
	case output.done == nil:
		out.broken = "the guest's last line is missing"
	}
	return out, nil
}

// run runs a job and checks its history. It runs the job twice if the job or the options require
// that.
func (r *runner) run(ctx context.Context, j job) (*outcome, error) {
	out, err := r.once(ctx, j, 1)
	if err != nil {
		return nil, err
	}
	if r.o.twice || j.again {
		second, err := r.once(ctx, j, 2+int(j.seed%2))
		if err != nil {
			return nil, err
		}
		if out, err = both(out, second); err != nil {
			return nil, err
		}
	}
	r.check(out)
	if out.status() != exitOK {
		err = r.saveFailure(out)
	} else if r.o.timeline {
		err = r.saveTimeline(out)
	}
	if err != nil {
		return nil, err
	}
	_ = os.Remove(out.result.Stdout)
	return out, nil
}

// both merges two runs of a job into one outcome. It keeps the more informative run, adds any
// difference, and removes the output of the other run.
func both(out, second *outcome) (*outcome, error) {
	if out.broken == "" && second.broken != "" {
		out, second = second, out
	}
	if second.output.hash != out.output.hash {
		difference, err := firstDifference(out.result.Stdout, second.result.Stdout)
		if err != nil {
			return nil, err
		}
		if out.broken != "" {
			out.broken += "; "
		}
		out.broken, out.differs = out.broken+"two runs of the seed differ in "+difference, true
	}
	_ = os.Remove(second.result.Stdout)
	return out, nil
}

// check runs the checkers on a run, unless the run is broken. A panic is the verdict of its run.
func (r *runner) check(out *outcome) {
	if out.broken != "" {
		if v, ok := panicVerdict(out.result.Stderr); ok && !out.differs {
			out.report.Verdicts = []linearizability.Verdict{v}
		}
		return
	}
	h, err := history.Load(bytes.NewReader(out.output.history), history.Limits{})
	if err != nil {
		out.broken = err.Error()
		return
	}
	out.report = linearizability.Check(h, linearizability.Options{})
	if v := out.report.Verdict(); v.Status == linearizability.StatusBroken {
		out.broken = v.Text
	}
	out.output.history = nil
}

// takeFunc receives an outcome, and reports whether the runs continue. An error also ends them.
type takeFunc func(*outcome) (more bool, err error)

// each runs jobs in parallel and passes the outcomes to take sequentially, in order of completion.
func (r *runner) each(ctx context.Context, jobs []job, take takeFunc) error {
	return r.draw(ctx, func() (j job, ok bool) {
		if len(jobs) == 0 {
			return j, false
		}
		j, jobs = jobs[0], jobs[1:]
		return j, true
	}, take)
}

// draw is like each, but gets the jobs from next until that returns false. It never calls next and
// take concurrently.
func (r *runner) draw(ctx context.Context, next func() (job, bool), take takeFunc) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var (
		wg    sync.WaitGroup
		mu    sync.Mutex
		ended bool
		first error
	)
	for range min(r.o.jobs, runtime.NumCPU()*4) {
		wg.Go(func() {
			for {
				mu.Lock()
				j, ok := job{}, false
				if !ended {
					j, ok = next()
				}
				mu.Unlock()
				if !ok {
					return
				}
				out, err := r.run(ctx, j)
				mu.Lock()
				if !ended {
					more := false
					if err == nil {
						more, err = take(out)
					}
					first, ended = err, err != nil || !more
				}
				if ended {
					cancel()
				}
				mu.Unlock()
			}
		})
	}
	wg.Wait()
	return first
}

// jobsOf returns the jobs that the options select, without duplicates.
func (o *options) jobsOf() (jobs []job) {
	asked := map[job]bool{}
	scenarios := o.scenarios
	if o.spread {
		scenarios = rotation(scenarios)
	}
	for i, seed := range o.seeds {
		for k, s := range scenarios {
			if o.spread && (i+k)%len(scenarios) != 0 {
				continue
			}
			j := job{seed: seed, scenario: s.Name, duration: o.durationOf(i, len(scenarios)), options: o.guest}
			if o.file != "" {
				j.suffix = replaySuffix
			}
			if !asked[j] {
				asked[j] = true
				jobs = append(jobs, j)
			}
		}
	}
	return jobs
}

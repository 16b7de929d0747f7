package mutant

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"math"
	"slices"
	"time"

	"github.com/moldau/moldau/sim/internal/pool"
)

const (
	// aloneTime is the part of its budget that a mutant spends alone, on runs of the baseline. Most
	// catches happen there.
	aloneTime = 2 * time.Second
	// overdraft limits the time for which a mutant accompanies others in one scenario, as a multiple
	// of the scenario's share of its budget.
	overdraft = 3
	// A run hangs if it takes hangBase plus hangFactor times the scenario's slowest baseline run.
	hangBase   = 4 * time.Second
	hangFactor = 4
)

// Search runs the simulator until each mutant is caught or has used its budget.
type Search struct {
	Journal   *Journal
	Scenarios []string
	// Weights holds the scenarios' weights in a sweep. The default is 1. A heavier scenario has more
	// kinds of runs, so it gets more baseline runs and more of each budget.
	Weights  map[string]int
	Baseline int           // number of runs without active mutants of a scenario with weight 1
	Budget   time.Duration // CPU time per mutant
	Together int           // maximum number of mutants that are active in one run
	Workers  int
	// Run runs and checks a job. A limit of zero selects the default CPU limit. Calls with different
	// workers are concurrent.
	Run func(ctx context.Context, worker int, job Job, active []int, limit time.Duration) (*Run, error)
	Log io.Writer
}

// trial is a job with its active mutants.
type trial struct {
	job    Job
	active []int
	known  bool // the job is ok without mutants
	limit  time.Duration
}

// Do runs the part of the search that the journal does not have yet.
func (s *Search) Do(ctx context.Context) error {
	if err := s.runBaseline(ctx); err != nil {
		return err
	}
	busy := make([]bool, len(s.Journal.states)) // guarded by the journal's mutex
	// A worker stops when the others hold all remaining mutants. Their runs may infect further
	// mutants, so the last worker continues until nothing remains.
	return pool.Each(ctx, s.Workers, s.Workers, func(ctx context.Context, worker, _ int) error {
		for t := s.next(busy, nil); t != nil; t = s.next(busy, t) {
			if err := s.try(ctx, worker, t); err != nil {
				return err
			}
		}
		return nil
	})
}

func (s *Search) runBaseline(ctx context.Context) error {
	var names []string
	for range s.Baseline {
		names = append(names, s.Scenarios...)
	}
	for _, name := range s.Scenarios {
		names = append(names, slices.Repeat([]string{name}, int(float64(s.Baseline)*s.emphasis(name))-s.Baseline)...)
	}
	var jobs []Job
	for i, name := range names {
		job := Job{Scenario: name, Seed: uint64(i + 1)}
		if !slices.ContainsFunc(s.Journal.baseline, func(r *Run) bool { return r.Job == job }) {
			jobs = append(jobs, job)
		}
	}
	fmt.Fprintf(s.Log, "baseline: %d runs remain\n", len(jobs))
	return pool.Each(ctx, s.Workers, len(jobs), func(ctx context.Context, worker, i int) error {
		_, err := s.control(ctx, worker, jobs[i])
		return err
	})
}

// emphasis returns the factor by which the search prefers a scenario. It is the square root of the
// weight, so that the few heavy scenarios do not displace all others.
func (s *Search) emphasis(scenario string) float64 {
	return math.Sqrt(float64(max(1, s.Weights[scenario])))
}

// control runs a job without mutants, and adds the run to the baseline.
func (s *Search) control(ctx context.Context, worker int, job Job) (*Run, error) {
	r, err := s.Run(ctx, worker, job, nil, 0)
	if err != nil {
		return nil, err
	}
	return r, s.Journal.record(entry{Baseline: r})
}

// try runs a trial and records the result. A failure counts as a catch only if the job is ok without
// mutants and fails with one mutant alone.
func (s *Search) try(ctx context.Context, worker int, t *trial) error {
	r, err := s.Run(ctx, worker, t.job, t.active, t.limit)
	if err != nil {
		return err
	}
	if r.By == "" {
		return s.Journal.record(entry{Survived: r})
	}
	if !t.known {
		control, err := s.control(ctx, worker, t.job)
		if err != nil {
			return err
		}
		// A seed that is slow without mutants does not show a hang.
		if !control.ok() || r.By == "hang" && 2*control.CPU > t.limit {
			return s.Journal.record(entry{Survived: r})
		}
	}
	suspects := r.Infected.among(t.active)
	if len(suspects) == 0 {
		fmt.Fprintf(s.Log, "ignored: scenario %s, seed %d failed before it infected an active mutant: %s\n", r.Scenario, r.Seed, r.Text)
		return s.Journal.record(entry{Survived: r})
	}
	for _, n := range suspects {
		alone := r
		if len(t.active) > 1 {
			if alone, err = s.Run(ctx, worker, t.job, []int{n}, t.limit); err != nil {
				return err
			}
		}
		if alone.By != "" {
			m := s.Journal.mutants[n]
			fmt.Fprintf(s.Log, "caught %s: %s in scenario %s, seed %d\n", m.ID, alone.By, alone.Scenario, alone.Seed)
			return s.Journal.record(entry{Caught: &catch{Mutant: m.ID, Run: alone}})
		}
	}
	return s.Journal.record(entry{Unattributed: r})
}

// next releases the mutants of the previous trial, which may be nil, and reserves those of a new
// trial. It returns nil if no mutant is available. The mutant that has spent the least time chooses
// the job, so an interrupted search has treated all mutants alike.
func (s *Search) next(busy []bool, previous *trial) *trial {
	j := s.Journal
	j.mu.Lock()
	defer j.mu.Unlock()
	if previous != nil {
		for _, n := range previous.active {
			busy[n] = false
		}
	}
	var open []int
	for n, m := range j.states {
		if !busy[n] && m.run == nil && len(m.levels) > 0 && m.total < s.Budget {
			open = append(open, n)
		}
	}
	if len(open) == 0 {
		return nil
	}
	slices.SortStableFunc(open, func(a, b int) int { return cmp.Compare(j.states[a].total, j.states[b].total) })
	t := s.alone(open)
	if t == nil {
		t = s.together(open)
	}
	t.limit = hangBase + hangFactor*j.scenarios[t.job.Scenario].slowest
	for _, n := range t.active {
		busy[n] = true
	}
	return t
}

// alone returns a trial of one mutant with a baseline job that infects it. It returns nil if all
// open mutants are past that stage.
func (s *Search) alone(open []int) *trial {
	for _, n := range open {
		m := &s.Journal.states[n]
		if m.total >= aloneTime {
			break
		}
		var best *Run
		priority := func(r *Run) float64 { return float64(r.Infected[n]) / float64(m.spent[r.Scenario]+r.CPU+1) }
		for _, r := range s.Journal.baseline {
			if r.ok() && r.Infected[n] > 0 && !m.tried[r.Job] && (best == nil || priority(r) > priority(best)) {
				best = r
			}
		}
		if best != nil {
			return &trial{job: best.Job, active: []int{n}, known: true}
		}
	}
	return nil
}

// together returns a trial with a new seed. It has the best scenario for the first open mutant, and
// other open mutants that the scenario infects.
func (s *Search) together(open []int) *trial {
	j := s.Journal
	first := &j.states[open[0]]
	scenario := slices.MaxFunc(sortedKeys(first.levels), func(a, b string) int { return cmp.Compare(s.priority(first, a), s.priority(first, b)) })
	j.lastSeed++
	t := &trial{job: Job{Scenario: scenario, Seed: j.lastSeed}, active: []int{open[0]}}
	size := s.groupMax(first, scenario)
	for _, n := range open[1:] {
		m := &j.states[n]
		if len(t.active) < min(size, s.groupMax(m, scenario)) && m.spent[scenario].Seconds() < overdraft*s.share(m, scenario)*s.Budget.Seconds() {
			t.active, size = append(t.active, n), min(size, s.groupMax(m, scenario))
		}
	}
	return t
}

// groupMax returns the maximum number of active mutants in a run of a scenario with m. Each
// unattributed failure halves the number, until the cause runs alone.
func (s *Search) groupMax(m *state, scenario string) int {
	if scenario == m.suspectIn {
		return max(1, s.Together>>m.unattributed)
	}
	return s.Together
}

// share returns the fraction of a mutant's budget that a scenario deserves. It is proportional to
// the scenario's mean infection level and to its emphasis. The scenario of an unattributed failure
// gets half.
func (s *Search) share(m *state, scenario string) float64 {
	if scenario == m.suspectIn && m.levels[scenario] > 0 {
		return 0.5
	}
	weight := func(name string) float64 {
		return s.emphasis(name) * float64(m.levels[name]) / float64(s.Journal.scenarios[name].runs)
	}
	sum := 0.0
	for _, name := range sortedKeys(m.levels) {
		sum += weight(name)
	}
	return weight(scenario) / sum
}

// priority is highest for the scenario that is furthest below its share after one more run. Cheap
// scenarios therefore come first.
func (s *Search) priority(m *state, scenario string) float64 {
	runs := s.Journal.scenarios[scenario]
	return s.share(m, scenario) / float64(m.spent[scenario]+runs.cpu/time.Duration(runs.runs)+1)
}

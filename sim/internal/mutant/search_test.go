package mutant

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

func openJournal(t *testing.T, path string, mutants []Mutant) *Journal {
	t.Helper()
	j, err := OpenJournal(path, mutants)
	must(t, err)
	t.Cleanup(func() { _ = j.Close() })
	return j
}

// The mutants of the fake simulator.
const (
	obvious   = iota // fails in every run
	unreached        // is never infected
	harmless
	rare  // fails in some late runs of scenario b
	left  // fails only together with right
	right // fails only together with left
)

var fakeMutants = []Mutant{{ID: "obvious"}, {ID: "unreached"}, {ID: "harmless"}, {ID: "rare"}, {ID: "left"}, {ID: "right"}}

// fakeRun takes one second. Seeds 2 and 11 fail without mutants.
func fakeRun(_ context.Context, _ int, job Job, active []int, _ time.Duration) (*Run, error) {
	r := &Run{Job: job, Active: active, CPU: time.Second, Infected: Infections{obvious: 1, harmless: 2, left: 1, right: 1}}
	if job.Scenario == "b" {
		r.Infected[rare] = 1
	}
	has := func(n int) bool { return slices.Contains(active, n) }
	if job.Seed == 2 || job.Seed == 11 || has(obvious) || has(rare) && job.Scenario == "b" && job.Seed > 20 || has(left) && has(right) {
		r.By, r.Text = "log-order", "a record is lost"
	}
	return r, nil
}

func fakeSearch(j *Journal) *Search {
	return &Search{Journal: j, Scenarios: []string{"a", "b"}, Baseline: 3, Budget: 30 * time.Second, Together: 4, Workers: 1, Run: fakeRun, Log: io.Discard}
}

func report(t *testing.T, j *Journal) string {
	t.Helper()
	var b strings.Builder
	must(t, j.Report(&b))
	return strings.Join(strings.Fields(b.String()), " ")
}

// A scenario with nine times the weight gets three times the baseline runs and the budget.
func TestSearchPrefersHeavyScenarios(t *testing.T) {
	j := openJournal(t, filepath.Join(t.TempDir(), "journal"), fakeMutants[harmless:harmless+1])
	s := fakeSearch(j)
	s.Weights, s.Budget = map[string]int{"b": 9}, 42*time.Second
	s.Run = func(_ context.Context, _ int, job Job, active []int, _ time.Duration) (*Run, error) {
		return &Run{Job: job, Active: active, CPU: time.Second, Infected: Infections{0: 1}}, nil
	}
	must(t, s.Do(t.Context()))
	if got := len(j.baseline); got != 3+9 {
		t.Errorf("%d baseline runs, want 12", got)
	}
	if a, b := j.states[0].spent["a"], j.states[0].spent["b"]; b < 5*a/2 || b > 7*a/2 {
		t.Errorf("the scenarios got %s and %s of the budget", a, b)
	}
}

func TestSearch(t *testing.T) {
	j := openJournal(t, filepath.Join(t.TempDir(), "journal"), fakeMutants)
	s := fakeSearch(j)
	must(t, s.Do(t.Context()))
	for n, m := range j.states {
		switch caught := n == obvious || n == rare; {
		case caught != (m.run != nil):
			t.Errorf("%s: caught by %+v", fakeMutants[n].ID, m.run)
		case caught && !slices.Equal(m.run.Active, []int{n}):
			t.Errorf("%s was caught in a run with mutants %v", fakeMutants[n].ID, m.run.Active)
		case n == unreached && m.total != 0, n != unreached && !caught && m.total != s.Budget:
			t.Errorf("%s has spent %s", fakeMutants[n].ID, m.total)
		}
	}
	for _, want := range []string{"unreached: not reached", "scenario b, seed 2: a record is lost", "log-order: 2", "total 6 1 2 (33%) 0 2 (33%) 4"} {
		if got := report(t, j); !strings.Contains(got, want) {
			t.Errorf("the report does not contain %q: %s", want, got)
		}
	}
}

func TestSearchResumes(t *testing.T) {
	path := filepath.Join(t.TempDir(), "journal")
	first := openJournal(t, path, fakeMutants)
	must(t, fakeSearch(first).Do(t.Context()))
	text, err := os.ReadFile(path)
	must(t, err)
	must(t, os.WriteFile(path, append(text, `{"survived":{"scen`...), 0o644))
	second := openJournal(t, path, fakeMutants)
	s := fakeSearch(second)
	s.Run = func(context.Context, int, Job, []int, time.Duration) (*Run, error) {
		return nil, errors.New("a completed search ran another job")
	}
	must(t, s.Do(t.Context()))
	if a, b := report(t, first), report(t, second); a != b {
		t.Errorf("the reports differ:\n%s\n%s", a, b)
	}
	s.Run, s.Budget = fakeRun, 2*s.Budget
	must(t, s.Do(t.Context()))
	if spent := openJournal(t, path, fakeMutants).states[harmless].total; spent != s.Budget {
		t.Errorf("a survivor has spent %s of the larger budget of %s", spent, s.Budget)
	}
}

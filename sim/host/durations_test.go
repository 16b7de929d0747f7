package main

import (
	"fmt"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/moldau/moldau/sim/internal/scenario"
)

func TestSweepsGiveEveryScenarioSeveralDurations(t *testing.T) {
	o := parsed(t, "-scenario", "all", "-spread", "-seeds", fmt.Sprint("1-", ciSeeds))
	o.durations = ciDurations()
	seen, total := map[job]bool{}, time.Duration(0)
	for _, j := range o.jobsOf() {
		seen[job{scenario: j.scenario, duration: j.duration}] = true
		total += j.duration
	}
	for _, s := range o.scenarios {
		for _, d := range o.durations[:3] { // the last round of the rotation is incomplete
			if !seen[job{scenario: s.Name, duration: d}] {
				t.Errorf("%s does not run for %v", s.Name, d)
			}
		}
	}
	if limit := ciSeeds * ciDuration * 11 / 10; total > limit {
		t.Errorf("the runs take %v, want at most %v", total, limit)
	}
	if o.timed = true; o.durationOf(1, 1) != o.duration {
		t.Error("the rotation overrides -duration")
	}
}

func TestContinuousIntegrationRunsEveryScenario(t *testing.T) {
	sweep := argumentsIn(t, ".ci/run", `make sim SCENARIO=(\S+) SEED=(\S+)`)
	checkRunsEveryScenario(t, "-scenario", sweep[0], "-seeds", sweep[1])
	weighted := argumentsIn(t, ".ci/variants", `make sim-ci SEEDS=(\S+) ENGINE=native`)
	checkRunsEveryScenario(t, "-scenario", "all", "-spread", "-seeds", weighted[0])
}

// argumentsIn returns the groups of the first match of a pattern in a script of the repository.
func argumentsIn(t *testing.T, path, pattern string) []string {
	t.Helper()
	match := regexp.MustCompile(pattern).FindStringSubmatch(readSource(t, path))
	if match == nil {
		t.Fatalf("%s has no command that matches %s", path, pattern)
	}
	return match[1:]
}

func checkRunsEveryScenario(t *testing.T, args ...string) {
	t.Helper()
	jobs := parsed(t, args...).jobsOf()
	for _, s := range scenario.All() {
		if !slices.ContainsFunc(jobs, func(j job) bool { return j.scenario == s.Name }) {
			t.Errorf("%v does not include %s", args, s.Name)
		}
	}
}

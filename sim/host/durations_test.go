package main

import (
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"testing"
	"time"
)

func TestSweepsGiveEveryScenarioSeveralDurations(t *testing.T) {
	o, err := parseOptions([]string{"-scenario", "all", "-spread", "-seeds", fmt.Sprint("1-", ciSeeds)}, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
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
	script, err := os.ReadFile("../../.ci/run")
	if err != nil {
		t.Fatal(err)
	}
	seeds := regexp.MustCompile(`make sim-ci SEEDS=(\S+)`).FindSubmatch(script)
	if seeds == nil {
		t.Fatal(".ci/run names no seeds")
	}
	o, err := parseOptions([]string{"-scenario", "all", "-spread", "-seeds", string(seeds[1])}, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	jobs := o.jobsOf()
	for _, s := range o.scenarios {
		if !slices.ContainsFunc(jobs, func(j job) bool { return j.scenario == s.Name }) {
			t.Errorf("seeds %s do not include %s", seeds[1], s.Name)
		}
	}
}

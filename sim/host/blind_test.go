package main

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/sim/internal/engine"
	"github.com/moldau/moldau/sim/internal/scenario"
	"github.com/moldau/moldau/sim/plant"
)

func TestBlindSearchEvaluatesRuns(t *testing.T) {
	const failsAnyway = 13
	violation := violationOf("groups")
	sound := func(_ context.Context, j job) (*outcome, error) {
		x := &outcome{job: j, result: engine.Result{CPU: time.Second}}
		if j.seed == failsAnyway {
			x.report = violation
		}
		return x, nil
	}
	for _, c := range []struct {
		name string
		run  outcome
		want string
	}{
		{"pass", outcome{job: job{seed: 1}}, "NOT FOUND runs=1 cpu=2s"},
		{"unexpected checker", outcome{job: job{seed: 1, scenario: "mixed"}, report: violation}, "found scenario=mixed seed=1 checker=groups runs=1 cpu=2s"},
		{"hang", outcome{job: job{seed: 1, scenario: "mixed"}, broken: "it hung"}, "found scenario=mixed seed=1 checker=broken"},
		{"other bug", outcome{job: job{seed: failsAnyway, scenario: "mixed"}, report: violation}, "NOT FOUND runs=1 cpu=3s; not ok without the plant either: [mixed-13]"},
		{"over budget", outcome{job: job{seed: 1}, report: violation, result: engine.Result{CPU: time.Minute}}, "NOT FOUND runs=1 cpu=62s"},
	} {
		h := blindHunt{plant: plant.Plant{By: []string{"log-order"}}, without: sound, budget: time.Minute, cpuMeter: &cpuMeter{hostCPU: func() time.Duration { return 2 * time.Second }}}
		if err := h.take(t.Context(), &c.run); err != nil || !strings.HasPrefix(h.text(), c.want) {
			t.Errorf("%s: got %q, %v, want %q", c.name, h.text(), err, c.want)
		}
	}
}

// A plant without a scenario gets a blind search, whose first runs cover every scenario.
func TestBlindSearchCoversAllScenarios(t *testing.T) {
	s, known := splitBlind(parsed(t), []plant.Plant{{Name: "known", Scenario: "mixed"}, {Name: "unknown"}})
	if len(known) != 1 || len(s.plants) != 1 || s.plants[0].Name != "unknown" {
		t.Fatalf("blind %v, known %v", s.plants, known)
	}
	covered := map[string]bool{}
	for _, j := range s.o.jobsOf()[:2*len(scenario.All())] { // some scenarios have several shares
		covered[j.scenario] = true
	}
	if len(covered) != len(scenario.All()) {
		t.Errorf("the first runs cover %d of %d scenarios", len(covered), len(scenario.All()))
	}
}

// A violation of another checker may be unrelated to the bug, so it does not end the search.
func TestBlindSearchContinuesUntilAnExpectedChecker(t *testing.T) {
	sound := func(_ context.Context, j job) (*outcome, error) { return &outcome{job: j}, nil }
	meter := &cpuMeter{hostCPU: func() time.Duration { return 0 }}
	h := blindHunt{plant: plant.Plant{By: []string{"liveness"}}, without: sound, budget: time.Minute, cpuMeter: meter}
	for seed, checker := range []string{"groups", "liveness"} {
		run := &outcome{job: job{seed: uint64(seed), scenario: "mixed"}, report: violationOf(checker)}
		if err := h.take(t.Context(), run); err != nil || h.expected() != (checker == "liveness") {
			t.Fatalf("after %s: %s, %v", checker, h.text(), err)
		}
	}
	if !strings.HasSuffix(h.text(), "other checkers failed in [mixed-0]") {
		t.Error(h.text())
	}
}

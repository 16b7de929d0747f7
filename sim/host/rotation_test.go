package main

import (
	"strings"
	"testing"

	"github.com/moldau/moldau/sim/internal/harness"
)

func TestRotationSpreadsWeightsEvenly(t *testing.T) {
	got := ""
	for _, s := range rotation([]harness.Scenario{{Name: "a"}, {Name: "b"}, {Name: "c"}, {Name: "d"}, {Name: "e"}, {Name: "X", Weight: 3}}) {
		got += s.Name
	}
	if want := "abXcdXeX"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestShortSearchStartsWithTheHeaviestScenarios(t *testing.T) {
	o := options{spread: true, seeds: randomSeeds(12), scenarios: []harness.Scenario{{Name: "a"}, {Name: "X", Weight: 3}, {Name: "Y", Weight: 2}}}
	got := ""
	for _, j := range heaviestFirst(o.jobsOf(), o.scenarios) {
		got += j.scenario
	}
	if got[:3] != "XYX" || got[6:9] != "XYX" || strings.Count(got, "a") != 2 {
		t.Errorf("got %s, want two rotations that start with XYX", got)
	}
}

package main

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/moldau/moldau/sim/internal/scenario"
	"github.com/moldau/moldau/sim/plant"
)

const storedDir = root + "/" + regressionsDir

func selected(t *testing.T, args ...string) []string {
	t.Helper()
	paths, err := parsed(t, args...).selectRegressions(storedDir)
	must(t, err)
	return paths
}

func TestStoredRegressionsAreValid(t *testing.T) {
	for _, path := range selected(t) {
		g, err := readRegression(path)
		if err == nil {
			_, err = scenario.Find(g.job.scenario)
		}
		if err == nil {
			_, err = scenario.ParseOptions(g.job.options)
		}
		if err != nil || path != regressionPath(storedDir, g.plant.Name) {
			t.Errorf("%s has the plant %q: %v", path, g.plant.Name, err)
		}
	}
}

func TestSamplesRotateThroughAllRegressions(t *testing.T) {
	const sample = 3
	all := selected(t)
	var seen []string
	for seed := range (len(all) + sample - 1) / sample {
		paths := selected(t, "-sample", fmt.Sprint(sample), "-seeds", fmt.Sprint(1000+seed))
		if len(paths) != sample {
			t.Errorf("the sample is %v", paths)
		}
		seen = append(seen, paths...)
	}
	slices.Sort(seen)
	if seen = slices.Compact(seen); !slices.Equal(seen, all) {
		t.Errorf("the samples have %d of %d regressions", len(seen), len(all))
	}
}

// A schedule shows a bug only if it fails with the bug, and passes without the bug.
func TestSchedulesOfRegression(t *testing.T) {
	failsWith := func(options ...string) runFunc {
		return func(_ context.Context, j job) (*outcome, error) {
			x := &outcome{job: j}
			if slices.Contains(options, strings.TrimPrefix(j.options, "rounds=none ")) {
				x.report = violationOf("groups")
			}
			return x, nil
		}
	}
	g := regression{plant: plant.Plant{By: []string{"groups"}}, job: job{options: "rounds=none"}}
	with := failsWith("nudge=2 audits=none", "nudge=5 audits=none")
	for _, c := range []struct {
		name          string
		without, with runFunc
		want          int
	}{
		{"two schedules fail", failsWith(), with, 2},
		{"no schedule fails", failsWith(), failsWith(), 0},
		{"a schedule also fails without the bug", failsWith("nudge=5"), with, 0},
	} {
		got, err := g.count(t.Context(), c.without, c.with)
		if err != nil || got != c.want {
			t.Errorf("%s: got %d, %v, want %d", c.name, got, err, c.want)
		}
	}
}

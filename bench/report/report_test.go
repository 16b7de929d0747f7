package main

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/moldau/moldau/bench/compare"
	"github.com/moldau/moldau/bench/load"
)

const root = "../.."

func TestPagesMatchFigures(t *testing.T) {
	all, err := read(filepath.Join(root, figuresFile))
	if err != nil {
		t.Fatal(err)
	}
	files, err := render(root, all)
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range files {
		if got, err := os.ReadFile(filepath.Join(root, name)); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%s does not match %s; run make bench-docs (%v)", name, figuresFile, err)
		}
	}
}

// A renamed load would silently leave its table.
func TestRowsNameLoads(t *testing.T) {
	loads := slices.Concat(load.ProductionScenarios(), load.TrafficScenarios(), load.SingleScenarios(0),
		load.LatencyScenarios(), []load.Scenario{load.LimitedScenario(1)})
	for _, table := range tables() {
		for _, r := range table.rows {
			if !slices.ContainsFunc(loads, func(s load.Scenario) bool { return s.Name == r.scenario }) {
				t.Errorf("table %s: there is no load %q", table.name, r.scenario)
			}
		}
	}
}

func figure(scenario, metric string, system compare.System, median, ratio float64) compare.Figure {
	return compare.Figure{Part: production, Scenario: scenario, Metric: metric, System: system, Median: median, Ratio: ratio}
}

// A new run replaces its loads completely, and leaves the others.
func TestNewRun(t *testing.T) {
	all := figures{
		figure("bulk", compare.Throughput, compare.MoldauDefault, 161, 0),
		figure("fleet", compare.CPUPerRecord, compare.MoldauDefault, 3.6, 0),
	}.merge(figures{
		figure("bulk", compare.CPU, compare.MoldauDefault, 1, 0),
		figure("bulk", compare.CPU, compare.Kafka, 2, 0.48),
		figure("bulk", compare.CPU, compare.Baseline, 3, 0.33),
	})
	table := headline().measured(all)
	want := "| Load | CPU time |\n|---|---|\n| Fleet | 3.6 |\n| Bulk | **0.48** (1.0 : 2.0) |\n"
	if got := table.markdown(all); got != want || len(all) != 3 {
		t.Errorf("%d figures:\n%s", len(all), got)
	}
	if svg := string(chart(table, all)); strings.Count(svg, `<rect class="better"`) != 1 || !strings.Contains(svg, `width="48"`) || !strings.Contains(svg, ">0.48<") {
		t.Errorf("the chart lacks the bar of the bulk load:\n%s", svg)
	}
}

package main

import (
	"strings"
	"testing"

	"github.com/moldau/moldau/sim/internal/scenario"
	"github.com/moldau/moldau/sim/plant"
)

func TestFormerNamesSelectScenarios(t *testing.T) {
	// A run that was saved with a plant has the former name of the plant's scenario.
	text := `{"scenario": "configs", "seed": "1", "duration": "5s", "engine": "", "plant": "format-of-its-own", "options": ""}`
	saved := writeFile(t, t.TempDir(), scenarioFile, text)
	for _, args := range [][]string{
		{"-seeds", "1", "-scenario", "configs"},
		{"-seeds", "1", "-scenario", "configs,topic-config-changes"},
		{"-seeds", "1", "-scenario", "configs", "-plant", "format-of-its-own"},
		{"-file", saved},
	} {
		jobs := parsed(t, args...).jobsOf()
		if len(jobs) != 1 || jobs[0].scenario != "topic-config-changes" {
			t.Errorf("%v selects %+v", args, jobs)
		}
	}
}

func TestScenariosOfPlantsExist(t *testing.T) {
	for _, p := range plant.All() {
		_, err := scenario.Find(p.Scenario)
		if p.Scenario != "" && err != nil {
			t.Errorf("plant %s: %v", p.Name, err)
		}
	}
}

func TestContributions(t *testing.T) {
	c := newContributions([]plant.Plant{{Scenario: "seldom"}, {}, {Scenario: "cluster"}})
	c.addRun("mixed", map[string]int64{"shared": 1, "rare": 1, "missed": 0})
	c.addRun("mixed", map[string]int64{"rare": 2})
	c.addRun("groups", map[string]int64{"shared": 1, "rare": 0})
	var out strings.Builder
	c.report(&out, []scenario.Scenario{{Name: "idle-clients"}, {Name: "cluster"}, {Name: "mixed"}, {Name: "groups"}})
	want := `scenario=idle-clients plants=1 own-marks=
scenario=cluster plants=1 own-marks=
scenario=mixed plants=0 own-marks=rare
scenario=groups plants=0 own-marks=
1 scenarios have nothing of their own: groups
`
	if out.String() != want {
		t.Errorf("got\n%swant\n%s", out.String(), want)
	}
}

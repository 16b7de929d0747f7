package main

import (
	"strings"
	"testing"

	"github.com/moldau/moldau/sim/internal/harness"
	"github.com/moldau/moldau/sim/internal/scenario"
	"github.com/moldau/moldau/sim/plant"
)

func TestScenariosOfPlantsExist(t *testing.T) {
	for _, p := range plant.All() {
		_, err := scenario.Find(p.Scenario)
		if p.Scenario != "" && err != nil {
			t.Errorf("plant %s: %v", p.Name, err)
		}
	}
}

func TestContributions(t *testing.T) {
	c := newContributions([]plant.Plant{{Scenario: "idle-clients"}, {}, {Scenario: "cluster"}})
	c.addRun("mixed", map[string]int64{"shared": 1, "rare": 1, "missed": 0})
	c.addRun("mixed", map[string]int64{"rare": 2})
	c.addRun("groups", map[string]int64{"shared": 1, "rare": 0})
	var out strings.Builder
	c.report(&out, []harness.Scenario{{Name: "idle-clients"}, {Name: "cluster"}, {Name: "mixed"}, {Name: "groups"}})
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

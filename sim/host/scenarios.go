package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/moldau/moldau/sim/internal/harness"
	"github.com/moldau/moldau/sim/plant"
)

// runScenarios implements `make sim-scenarios`, which shows whether each scenario is worth keeping.
func runScenarios(ctx context.Context, o *options, out io.Writer) (int, error) {
	if len(o.seeds) == 0 {
		return exitBroken, errors.New("no seeds: make sim-scenarios SEEDS=1-2")
	}
	r, err := newSweepRunner(ctx, o, out)
	if err != nil {
		return exitBroken, err
	}
	defer r.close()
	c := newContributions(plant.All())
	status := exitOK
	err = r.each(ctx, o.jobsOf(), func(x *outcome) (bool, error) {
		status = max(status, x.status())
		if x.status() == exitOK {
			c.addRun(x.job.scenario, x.output.done.Marks)
		} else {
			fmt.Fprintln(out, r.notOK(x))
		}
		return true, nil
	})
	if err != nil {
		return exitBroken, err
	}
	c.report(out, o.scenarios)
	return status, nil
}

// contributions records what each scenario adds to the others.
type contributions struct {
	plants    map[string]int             // planted bugs that are searched for in a scenario
	reachedBy map[string]map[string]bool // scenarios by mark
}

func newContributions(plants []plant.Plant) *contributions {
	c := &contributions{plants: map[string]int{}, reachedBy: map[string]map[string]bool{}}
	for _, p := range plants {
		c.plants[p.Scenario]++
	}
	return c
}

// addRun records the rare states, checks and effects of faults that a run has counted.
func (c *contributions) addRun(name string, marks map[string]int64) {
	for mark, hits := range marks {
		if hits == 0 {
			continue
		}
		if c.reachedBy[mark] == nil {
			c.reachedBy[mark] = map[string]bool{}
		}
		c.reachedBy[mark][name] = true
	}
}

// ownMarks returns the marks that only the named scenario has reached.
func (c *contributions) ownMarks(name string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(c.reachedBy)), func(mark string) bool {
		return len(c.reachedBy[mark]) > 1 || !c.reachedBy[mark][name]
	})
}

// report prints a line for each scenario, and then the scenarios that add nothing.
func (c *contributions) report(out io.Writer, scenarios []harness.Scenario) {
	var redundant []string
	for _, s := range scenarios {
		own := c.ownMarks(s.Name)
		fmt.Fprintf(out, "scenario=%s plants=%d own-marks=%s\n", s.Name, c.plants[s.Name], strings.Join(own, ","))
		if c.plants[s.Name]+len(own) == 0 {
			redundant = append(redundant, s.Name)
		}
	}
	fmt.Fprintf(out, "%d scenarios have nothing of their own: %s\n", len(redundant), strings.Join(redundant, ", "))
}

package main

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"

	"github.com/moldau/moldau/sim/internal/aim"
	"github.com/moldau/moldau/sim/internal/fault"
	"github.com/moldau/moldau/sim/internal/scenario"
	"github.com/moldau/moldau/sim/internal/timeline"
	"github.com/moldau/moldau/sim/plant"
)

// timelineOf returns the input of a run's story and timeline.
func (r *runner) timelineOf(o *outcome, t *trace) *timeline.Run {
	run := &timeline.Run{
		Scenario: o.job.scenario, Seed: o.job.seed, Shrunk: o.job.suffix != "", Replay: r.replay(o), Broken: o.broken, Verdicts: o.report.Verdicts,
		Record: o.output.record, Lines: t.written, Ops: t.allOps, Events: t.events, Topics: strings.NewReplacer(t.names...),
		Describe: func(name string) string {
			if found, err := fault.Find(name); err == nil {
				return found[0].About
			}
			return aim.Describe(name)
		},
	}
	if s, err := scenario.Find(o.job.scenario); err == nil { // the guests of tests have other scenarios
		run.About = s.About
	}
	if p, err := plant.Find(r.o.plant); err == nil {
		run.Plant = p.About
	}
	return run
}

// writeTimeline writes the timeline of a run into its directory, and counts the run's faults.
func (r *runner) writeTimeline(o *outcome, t *trace) error {
	run := r.timelineOf(o, t)
	o.faults = run.Faults()
	var page bytes.Buffer
	if err := run.WriteHTML(&page); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(r.failureDir(o), timelineFile), page.Bytes(), 0o644)
}

// saveTimeline writes the timeline of a run that did not fail.
func (r *runner) saveTimeline(o *outcome) error {
	t, err := readTrace(o.result.Stdout)
	if err != nil {
		return err
	}
	if err := emptyDir(r.failureDir(o)); err != nil {
		return err
	}
	return r.writeTimeline(o, t)
}

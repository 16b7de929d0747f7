package main

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/moldau/moldau/linearizability"
	"github.com/moldau/moldau/sim/internal/scenario"
)

// This file explains a single run to a user who does not know the simulator.

// progressEvery is the interval between two reports of a slow build.
const progressEvery = 10 * time.Second

// showProgress reports a task at intervals, until the caller calls the result.
func showProgress(w io.Writer, task string) (finish func()) {
	began, finished := time.Now(), make(chan struct{})
	go func() {
		for {
			select {
			case <-time.After(progressEvery):
				fmt.Fprintf(w, "%s: %s\n", task, time.Since(began).Round(time.Second))
			case <-finished:
				return
			}
		}
	}()
	return func() { finished <- struct{}{} } // waits for a report in progress
}

// introduce describes the cluster, features, faults and checks of a run that has reached its end.
func (r *runner) introduce(w io.Writer, o *outcome) {
	s, err := scenario.Find(o.job.scenario)
	if err != nil || o.output.done == nil {
		return // the report of the broken run follows
	}
	row := func(title string, items ...string) {
		fmt.Fprintf(w, "%-10s%s\n", title, cmp.Or(strings.Join(items, ", "), "none"))
	}
	setup := &o.output.done.Setup
	row("scenario", s.Name+": "+s.About)
	row("cluster", setup.Cluster)
	row("topics", setup.Topics...)
	row("features", setup.Features...)
	if len(setup.Settings) > 0 {
		row("settings", setup.Settings...)
	}
	row("clients", setup.Clients...)
	row("faults", setup.Faults...)
	row("checks", slices.DeleteFunc(linearizability.Checkers(), func(name string) bool { return slices.Contains(setup.ChecksOff, name) })...)
	for _, name := range setup.ChecksOff {
		row("skipped", fmt.Sprintf("%s: off in this run; add OPTIONS=%s=all", name, name))
	}
	for _, note := range o.report.Notes {
		row("skipped", note)
	}
	if o.status() == exitOK && !r.o.timeline {
		row("timeline", "add TIMELINE=1, and open the HTML file in a browser")
	}
}

package main

import (
	"fmt"
	"io"
	"time"
)

// The verdicts of a step.
const (
	passed = "passed"
	failed = "FAILED"
	notRun = "not run"
)

// result is the outcome of a step.
type result struct {
	step     string
	duration time.Duration // includes the resumed commands
	// These fields count commands. The resumed commands passed in an earlier run or step.
	total, passed, resumed int

	failures []string
	missing  []string // the tests that did not run, with their reasons
	omitted  []string // like missing, but the run is complete without them
	stopped  bool     // the run stopped before the end of the step
}

func (r *result) findings() int { return len(r.failures) + len(r.missing) + len(r.omitted) }

func (r *result) verdict() string {
	switch {
	case len(r.failures) > 0:
		return failed
	case r.findings() > 0 || r.stopped:
		return notRun
	}
	return passed
}

func (r *result) details() string {
	text := "not started"
	if r.total > 0 {
		text = fmt.Sprintf("%d of %d commands passed", r.passed, r.total)
	}
	if r.resumed > 0 {
		text += fmt.Sprintf(" (%d earlier)", r.resumed)
	}
	if r.stopped && r.total > 0 {
		text += ", interrupted"
	} else if len(r.omitted) > 0 && len(r.omitted) == r.findings() {
		text += ", only optional tests are missing"
	}
	return text
}

// report prints the findings and the table, and returns the exit status.
func report(out io.Writer, results []result, treeChanged bool) int {
	for _, r := range results {
		list := func(title string, lines []string) {
			if len(lines) > 0 {
				fmt.Fprintf(out, "\n%s: %s\n", r.step, title)
			}
			for _, line := range lines {
				fmt.Fprintln(out, " ", line)
			}
		}
		list(failed+"; see "+logPath(r.step), r.failures)
		list(notRun, r.missing)
		list(notRun+" (optional)", r.omitted)
	}
	const row = "%-20s %-8s %9s  %s\n"
	fmt.Fprintf(out, "\n"+row, "STEP", "RESULT", "DURATION", "DETAILS")
	counts, incomplete := map[string]int{}, treeChanged
	for _, r := range results {
		fmt.Fprintf(out, row, r.step, r.verdict(), r.duration.Round(time.Second), r.details())
		counts[r.verdict()]++
		incomplete = incomplete || r.stopped || len(r.missing) > 0
	}
	fmt.Fprintf(out, "\n%d passed, %d failed, %d not run\n", counts[passed], counts[failed], counts[notRun])
	if treeChanged {
		fmt.Fprintln(out, "The source tree changed during the run, so the later results were not recorded. See git status.")
	}
	switch {
	case counts[failed] > 0:
		return exitFailed
	case incomplete:
		fmt.Fprintln(out, "The run is incomplete. Repeat the command to resume it.")
		return exitIncomplete
	}
	return exitPassed
}

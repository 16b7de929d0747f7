package main

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"
	"time"
)

// The verdicts of a step.
const (
	passed     = "passed"
	failed     = "FAILED"
	notRun     = "not run"
	notSampled = "not sampled"
)

// result is the outcome of a step.
type result struct {
	step, commit string
	share        string
	duration     time.Duration // includes the resumed commands
	estimate     time.Duration
	// These fields count commands. The resumed commands passed in an earlier run or step.
	total, passed, resumed int

	failures  []string
	missing   []string // the tests that did not run, with their reasons
	omitted   []string // like missing, but the run is complete without them
	stopped   bool     // the run stopped before the end of the step
	unsampled bool     // the sample has no command of the step
}

// row is a line of the report's table.
type row struct {
	Step, Verdict, Commit, Share, Details string
	Duration, Estimate                    time.Duration
	// Open means that the step must run again.
	Open bool
}

func (r *result) findings() int { return len(r.failures) + len(r.missing) + len(r.omitted) }

func (r *result) open() bool { return len(r.failures) > 0 || len(r.missing) > 0 || r.stopped }

func (r *result) verdict() string {
	switch {
	case len(r.failures) > 0:
		return failed
	case r.open():
		return notRun
	case r.unsampled:
		return notSampled
	case r.total == 0:
		return notRun
	}
	return passed
}

func (r *result) details() string {
	if r.total == 0 {
		return cmp.Or(strings.Join(slices.Concat(r.missing, r.omitted), ", "), "not started")
	}
	text := fmt.Sprintf("%d of %d commands passed", r.passed, r.total)
	if r.resumed > 0 {
		text += fmt.Sprintf(" (%d earlier)", r.resumed)
	}
	if len(r.omitted) > 0 {
		text += fmt.Sprintf(", optional tests not run: %d", len(r.omitted))
	}
	if r.stopped {
		text += ", interrupted"
	}
	return text
}

func (r *result) row() row {
	return row{r.step, r.verdict(), r.commit, r.share, r.details(), r.duration, r.estimate, r.open()}
}

// report prints the findings and the tables. It returns the exit status, which depends only on the steps of this run.
func report(out io.Writer, results []result, h history, treeChanged bool, elapsed time.Duration) int {
	printFindings(out, results)
	var rows []row
	counts, incomplete := map[string]int{}, treeChanged
	for _, r := range results {
		rows = append(rows, r.row())
		counts[r.verdict()]++
		incomplete = incomplete || r.open()
	}
	earlier, unknown := h.others(rows)
	if earlier != nil {
		printTable(out, "Earlier runs of this sample", earlier)
	}
	printTable(out, "This run", rows)
	fmt.Fprintf(out, "\n%d passed, %d failed, %d not run, %d not sampled, in %s\n",
		counts[passed], counts[failed], counts[notRun], counts[notSampled], formatDuration(elapsed))
	selector := "FULL=1"
	if !h.sample.full() {
		selector = "SAMPLE=" + h.sample.name
		fmt.Fprintf(out, "This is the sample of %s. Only the listed share of each step ran, and the rest did not. FULL=1 runs everything.\n", h.sample.name)
	}
	if treeChanged {
		fmt.Fprintln(out, "The source tree changed during the run, so the later results were not recorded. See git status.")
	}
	var open []string
	for _, r := range slices.Concat(earlier, rows) {
		if r.Open && slices.Contains(h.steps, r.Step) {
			open = append(open, r.Step)
		}
	}
	if open != nil {
		fmt.Fprintf(out, "To repeat the failed and incomplete steps: make verify %s ONLY=%s\n", selector, strings.Join(open, ","))
	}
	if unknown != nil {
		fmt.Fprintf(out, "To run the steps that have no result: make verify %s ONLY=%s\n", selector, strings.Join(unknown, ","))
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

func printFindings(out io.Writer, results []result) {
	list := func(title string, lines []string) {
		if len(lines) > 0 {
			fmt.Fprintf(out, "\n%s\n", title)
		}
		for _, line := range lines {
			fmt.Fprintln(out, " ", line)
		}
	}
	var omitted []string
	for _, r := range results {
		list(r.step+": "+failed+"; see "+logPath(r.step), r.failures)
		list(r.step+": "+notRun, r.missing)
		for _, line := range r.omitted {
			omitted = append(omitted, r.step+": "+line)
		}
	}
	list("Not run without a vendor's account or an outside suite (optional)", omitted)
}

func printTable(out io.Writer, title string, rows []row) {
	fmt.Fprintf(out, "\n%s:\n", title)
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "STEP\tRESULT\tCOMMIT\tDURATION\tESTIMATE\tDETAILS")
	for _, r := range rows {
		details := r.Details
		if r.Share != "" {
			details = "share: " + r.Share + "; " + details
		}
		fmt.Fprintf(table, "%s\t%s\t%s\t%s\t%s\t%s\n", r.Step, r.Verdict, cmp.Or(r.Commit, "-"), formatDuration(r.Duration), formatDuration(r.Estimate), details)
	}
	_ = table.Flush() // like the other lines of the report, the table has no other place to go
}

func formatDuration(d time.Duration) string {
	if d == 0 {
		return "-"
	}
	return d.Round(time.Second).String()
}

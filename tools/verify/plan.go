package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"
)

// step is a row of the report.
type step struct {
	name     string
	commands []command
	// choose returns the commands of a share. A step without it always runs all of its commands.
	choose chooser
	// slowChoice means that choose compiles a program.
	slowChoice bool
	// programs must be installed for the step to run.
	programs []string
	// noPeers means that the step needs only its programs, and nothing else that .ci/peers installs.
	noPeers bool
	// variable is the environment variable that names the directory or file of an outside suite.
	variable string
	// optional means that the run is complete even if the variable is not set.
	optional bool
	// always disables resuming, because the step's effects are outside the source tree.
	always bool
	// essential means that the later steps cannot run if this step fails.
	essential bool

	// These fields come from the step's budget.
	lane     lane
	share    share
	estimate time.Duration
	limit    time.Duration // for each command
}

type chooser func(context.Context, *share) ([]command, error)

// resolve returns the commands that the step runs, and a description of their share.
func (s step) resolve(ctx context.Context) (list []command, description string, err error) {
	list = s.commands
	if s.choose != nil {
		list, err = s.choose(ctx, &s.share)
	}
	return list, s.share.String(), err
}

// command is a list of arguments for env(1): variable assignments, a program and its arguments.
type command []string

func (c command) String() string { return strings.Join(c, " ") }

func commands(lines ...string) (list []command) {
	for _, line := range lines {
		list = append(list, strings.Fields(line))
	}
	return list
}

// moldauBinary is the binary that all end-to-end tests run.
const moldauBinary = outDir + "/moldau"

// preparations returns the steps that must run before the selected steps.
func preparations(selected []step) []step {
	peers := step{name: "peers", always: true, commands: commands("HEAVY_TESTS=1 .ci/peers")}
	build := step{name: "build", always: true, essential: true, commands: commands("make build", "install bin/moldau "+moldauBinary)}
	if slices.ContainsFunc(selected, step.needsPeers) {
		return []step{peers, build}
	}
	return []step{build}
}

func (s step) needsPeers() bool {
	return !s.noPeers || slices.ContainsFunc(s.programs, func(program string) bool {
		_, err := exec.LookPath(program)
		return err != nil
	})
}

// plan returns the steps of a run in the order in which they start.
func (p planner) plan(areas []area, only string) ([]step, error) {
	steps, err := selectSteps(p.steps(areas), only)
	if err != nil {
		return nil, err
	}
	steps = append(preparations(steps), steps...)
	for i := range steps {
		budgetOf(steps[i].name).apply(&steps[i], p.sample)
	}
	slices.SortStableFunc(steps, func(a, b step) int { return cmp.Compare(a.lane, b.lane) })
	return steps, nil
}

// printPlan prints the commands of the steps without running them.
func printPlan(ctx context.Context, steps []step, out io.Writer) error {
	for _, s := range steps {
		var list []command
		var description string
		var err error
		switch {
		case s.variable != "" && os.Getenv(s.variable) == "":
			description = s.variable + " is not set"
		case s.slowChoice:
			description = fmt.Sprintf("1 of %d parts, which is listed when the step starts", s.share.parts)
		default:
			list, description, err = s.resolve(ctx)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", s.name, err)
		}
		fmt.Fprintf(out, "%s (%s, estimate %s): %s\n", s.name, s.lane, formatDuration(s.estimate), description)
		for _, c := range list {
			fmt.Fprintln(out, "   ", c)
		}
	}
	fmt.Fprintf(out, "\nEstimate for two cores, an empty build cache and all outside suites: %s\n", formatDuration(estimateRun(steps)))
	return nil
}

// selectSteps returns the steps whose area, kind or name is in the list. An empty list selects all steps.
func selectSteps(steps []step, list string) (selected []step, err error) {
	words := strings.Fields(strings.ReplaceAll(list, ",", " "))
	var areas, kinds, names []string
	for _, s := range steps {
		area, kind, _ := strings.Cut(s.name, "/")
		areas, kinds, names = append(areas, area), append(kinds, kind), append(names, s.name)
		explicit := slices.Contains(words, kind) || slices.Contains(words, s.name)
		if explicit || len(words) == 0 || slices.Contains(words, area) {
			s.optional = s.optional && !explicit
			selected = append(selected, s)
		}
	}
	for _, word := range words {
		if !slices.Contains(slices.Concat(areas, kinds, names), word) {
			return nil, fmt.Errorf("ONLY=%s matches no step: use an area (%s), a kind (%s) or AREA/KIND",
				word, distinct(areas), distinct(kinds))
		}
	}
	return selected, nil
}

func distinct(words []string) string {
	return strings.Join(slices.Compact(slices.Sorted(slices.Values(words))), ", ")
}

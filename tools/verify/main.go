package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"
	"syscall"
)

const (
	exitPassed = iota
	exitFailed
	exitError
	exitIncomplete
)

// outDir holds the logs and the recorded results. Like all paths, it is relative to the repository's root.
const outDir = "out/verify"

// options holds the command-line options.
type options struct {
	only, sample, fuzzTime, targets string
	full, planOnly                  bool
}

func main() {
	var o options
	flag.StringVar(&o.only, "only", "", "areas, kinds or steps to run, separated by commas")
	flag.StringVar(&o.sample, "sample", "", "the commit that selects the sample (default HEAD)")
	flag.StringVar(&o.fuzzTime, "fuzztime", "10s", "how long each fuzz target runs")
	flag.StringVar(&o.targets, "targets", "", "the platforms of make cross, separated by spaces")
	flag.BoolVar(&o.full, "full", false, "run everything instead of a sample")
	flag.BoolVar(&o.planOnly, "plan", false, "print the commands instead of running them")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	status, err := verify(ctx, o, os.Stdout)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "verify:", err)
	}
	os.Exit(status)
}

func verify(ctx context.Context, o options, out io.Writer) (status int, err error) {
	p := planner{sample: sample{name: fullSample}, fuzzTime: o.fuzzTime, targets: strings.Fields(o.targets)}
	switch {
	case !o.full:
		p.sample, err = findSample(ctx, cmp.Or(o.sample, "HEAD"))
	case o.sample != "":
		err = errors.New("set FULL or SAMPLE, not both")
	}
	if err != nil {
		return exitError, err
	}
	areas, err := loadAreas(ctx)
	if err != nil {
		return exitError, err
	}
	steps, err := p.plan(areas, o.only)
	if err != nil {
		return exitError, err
	}
	fmt.Fprintf(out, "Sample: %s\n", p.sample.name)
	if o.planOnly {
		err = printPlan(ctx, steps, out)
		if err != nil {
			return exitError, err
		}
		return exitPassed, nil
	}
	h := history{sample: p.sample}
	for _, s := range p.steps(areas) {
		h.steps = append(h.steps, s.name)
	}
	return runSteps(ctx, steps, h, out)
}

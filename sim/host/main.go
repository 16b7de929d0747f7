package main

import (
	"context"
	"fmt"
	"io"
	"maps"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
)

// Exit statuses.
const (
	exitOK        = 0
	exitViolation = 1
	exitBroken    = 2
)

// commands maps command names to their implementations.
var commands = map[string]func(ctx context.Context, o *options, out io.Writer) (int, error){
	"run":         runSeeds,
	"ci":          runCI,
	"regressions": runRegressions,
	"compare":     runCompare,
	"determinism": runDeterminism,
	"hunt":        runHunt,
	"coverage":    runCoverage,
	"scenarios":   runScenarios,
	"plants":      runPlants,
	"mutants":     runMutants,
	"explore":     runExplore,
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	os.Exit(host(ctx, os.Args[1:], os.Stdout, os.Stderr))
}

// host runs one command and returns the exit status.
func host(ctx context.Context, args []string, out, errs io.Writer) int {
	if len(args) == 0 || commands[args[0]] == nil {
		fmt.Fprintf(errs, "sim: expected a command: %s\n", strings.Join(slices.Sorted(maps.Keys(commands)), ", "))
		return exitBroken
	}
	o, err := parseOptions(args[1:], errs)
	if err == nil {
		err = o.supportedBy(args[0])
	}
	if err != nil {
		fmt.Fprintf(errs, "sim %s: %v\n", args[0], err)
		return exitBroken
	}
	status, err := commands[args[0]](ctx, o, out)
	if err != nil {
		fmt.Fprintf(errs, "sim %s: %v\n", args[0], err)
		return max(status, exitBroken)
	}
	return status
}

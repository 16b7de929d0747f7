package main

import (
	"context"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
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

func main() {
	only := flag.String("only", "", "areas, kinds or steps to run, separated by commas")
	fuzzTime := flag.String("fuzztime", "10s", "how long each fuzz target runs")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	status, err := verify(ctx, *only, *fuzzTime, os.Stdout)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "verify:", err)
	}
	os.Exit(status)
}

func verify(ctx context.Context, only, fuzzTime string, out io.Writer) (status int, err error) {
	areas, err := loadAreas(ctx)
	if err != nil {
		return exitError, err
	}
	steps, err := selectSteps(plan(areas, fuzzTime), only)
	if err != nil {
		return exitError, err
	}
	return runSteps(ctx, append(preparations(steps), steps...), out)
}

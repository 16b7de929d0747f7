package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"
)

// stopTimeout is the time between SIGTERM and SIGKILL.
const stopTimeout = 10 * time.Second

// changesSteps reports whether an inherited variable would change what a step checks. For example,
// make exports ONLY, which some tests use as a filter.
func changesSteps(assignment string) bool {
	name, _, _ := strings.Cut(assignment, "=")
	return slices.Contains([]string{
		"MAKEFLAGS", "MAKEOVERRIDES", "MFLAGS", "ONLY", "REWRITE", "KSQL_FILES", "KSQL_CASES",
		"SEED", "SEEDS", "SCENARIO", "DURATION", "ENGINE", "OPTIONS", "PLANT", "FILE",
		"HEAVY_TESTS", "REQUIRE_PEERS", "PEER_SKIPS", "MOLDAU_CHAOS_DURATION", "MOLDAU_OPERATOR_BINARY",
		"SAMPLE", "PLANTS", "KAFKA_TESTS_PART",
		// Only the step of an outside suite gets its variable, so that no other step repeats the suite.
		"KARAPACE_SOURCE", "KAFKA_REST_OPENAPI", "DEBEZIUM_EXAMPLES", "STRIMZI_EXAMPLES",
	}, name)
}

// execute runs a command in its own process group. If ctx is canceled, it stops that group and the
// descendants that have left the group.
func execute(ctx context.Context, c command, out io.Writer) error {
	path, err := filepath.Abs(moldauBinary)
	if err != nil {
		return err
	}
	cmd := exec.CommandContext(ctx, "env", c...)
	cmd.Env = append(slices.DeleteFunc(os.Environ(), changesSteps), "MOLDAU_BINARY="+path)
	cmd.Stdout, cmd.Stderr = out, out
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.WaitDelay = stopTimeout
	var others []int
	var listErr error
	send := func(signal syscall.Signal) {
		for _, pid := range append(others, -cmd.Process.Pid) {
			_ = syscall.Kill(pid, signal) // the process may have exited
		}
	}
	cmd.Cancel = func() error {
		others, listErr = detachedDescendants(cmd.Process.Pid)
		send(syscall.SIGTERM)
		return nil
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	err = cmd.Wait()
	send(syscall.SIGKILL) // a test that times out also leaves its nodes running
	return errors.Join(err, listErr)
}

// detachedDescendants returns the descendants of a process group's leader that are in other groups.
func detachedDescendants(leader int) (detached []int, err error) {
	table, err := output(context.Background(), "ps", "-A", "-o", "pid=", "-o", "ppid=", "-o", "pgid=")
	children, groups := map[int][]int{}, map[int]int{}
	for line := range strings.Lines(table) {
		var pid, parent, group int
		if _, err := fmt.Sscan(line, &pid, &parent, &group); err != nil {
			return nil, fmt.Errorf("parse the output of ps: %w", err)
		}
		children[parent], groups[pid] = append(children[parent], pid), group
	}
	for queue := children[leader]; len(queue) > 0; queue = append(queue[1:], children[queue[0]]...) {
		if groups[queue[0]] != leader {
			detached = append(detached, queue[0])
		}
	}
	return detached, err
}

// output returns the standard output of a program.
func output(ctx context.Context, args ...string) (string, error) {
	var stderr strings.Builder
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.Stderr = &stderr
	text, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w: %s", command(args), err, strings.TrimSpace(stderr.String()))
	}
	return string(text), nil
}

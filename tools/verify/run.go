package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"
)

// statusMissingPeer is the exit status with which a script reports that it cannot run.
const statusMissingPeer = 77

// fuzzRaceRetries is how often a command is repeated after the race in Go's fuzzer.
const fuzzRaceRetries = 2

type runner struct {
	journal *journal
	rules   []skipRule
}

// runSteps runs the steps in order, prints the report and returns the exit status.
func runSteps(ctx context.Context, steps []step, out io.Writer) (status int, err error) {
	rules, err := loadSkipRules()
	if err != nil {
		return exitError, err
	}
	journal, err := openJournal()
	if err != nil {
		return exitError, err
	}
	defer journal.file.Close()
	r := runner{journal, rules}
	results := make([]result, len(steps))
	blocked := false
	for i, s := range steps {
		res := &results[i]
		res.step = s.name
		if blocked || ctx.Err() != nil {
			res.stopped = true
			continue
		}
		fmt.Fprintf(out, "[%d/%d] %s (%s) ... ", i+1, len(steps), s.name, logPath(s.name))
		err := r.step(ctx, s, res)
		if ctx.Err() != nil {
			res.stopped = true
		} else if err != nil {
			res.failures = append(res.failures, err.Error())
		}
		fmt.Fprintln(out, res.verdict())
		blocked = s.essential && res.verdict() != passed
	}
	return report(out, results, journal.changed), nil
}

func logPath(step string) string { return outDir + "/" + strings.ReplaceAll(step, "/", "-") + ".log" }

func (r runner) step(ctx context.Context, s step, res *result) (err error) {
	if !s.canRun(res) {
		return nil
	}
	if s.list != nil {
		s.commands, err = s.list(ctx)
		if err != nil {
			return err
		}
	}
	if len(s.commands) == 0 {
		return errors.New("the step has no commands")
	}
	hasPassed := func(c command) bool { return !s.always && r.journal.passed[c.String()] > 0 }
	flags := os.O_WRONLY | os.O_CREATE | os.O_APPEND
	if !slices.ContainsFunc(s.commands, hasPassed) {
		flags |= os.O_TRUNC
	}
	log, err := os.OpenFile(logPath(s.name), flags, 0o644)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, log.Close()) }()
	res.total = len(s.commands)
	for _, c := range s.commands {
		if hasPassed(c) {
			res.passed++
			res.resumed++
			res.duration += r.journal.passed[c.String()]
		} else if err := r.command(ctx, c, log, res, fuzzRaceRetries); err != nil {
			return err
		}
	}
	return nil
}

// canRun checks the step's prerequisites, and adds the missing ones to the result.
func (s step) canRun(res *result) bool {
	if s.variable != "" {
		path := os.Getenv(s.variable)
		switch _, err := os.Stat(path); {
		case path == "" && s.optional:
			res.omitted = append(res.omitted, s.variable+" is not set")
			return false
		case path == "":
			res.missing = append(res.missing, s.variable+" is not set")
		case err != nil:
			res.failures = append(res.failures, fmt.Sprintf("%s: %v", s.variable, err))
		}
	}
	for _, program := range s.programs {
		if _, err := exec.LookPath(program); err != nil {
			res.missing = append(res.missing, program+" is not installed")
		}
	}
	return res.findings() == 0
}

// command runs one command and adds its outcome to the result.
func (r runner) command(ctx context.Context, c command, log io.Writer, res *result, retries int) error {
	fmt.Fprintf(log, "== %s\n", c)
	before, failures := res.findings(), len(res.failures)
	events := &testEvents{log: log, rules: r.rules, result: res, messages: map[string]string{}}
	out, isTest := log, slices.Contains(c, "-json")
	if isTest {
		out = events
	}
	start := time.Now()
	err := execute(ctx, c, out)
	duration := time.Since(start)
	res.duration += duration
	switch exit, exited := errors.AsType[*exec.ExitError](err); {
	case ctx.Err() != nil:
		fmt.Fprintf(log, "== interrupted: %v\n", err)
		return ctx.Err()
	case events.fuzzRace && retries > 0:
		res.failures = res.failures[:failures]
		return r.command(ctx, c, log, res, retries-1)
	case exited && exit.ExitCode() == statusMissingPeer:
		res.missing = append(res.missing, c.String()+": a peer is missing")
	case err != nil:
		res.failures = append(res.failures, fmt.Sprintf("%s: %v", c, err))
	case isTest && events.started == 0:
		res.missing = append(res.missing, c.String()+": no test ran")
	}
	if res.findings() > before {
		return nil
	}
	res.passed++
	return r.journal.record(c, duration)
}

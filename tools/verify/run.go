package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"time"
)

// statusMissingPeer is the exit status with which a script reports that it cannot run.
const statusMissingPeer = 77

type runner struct {
	journal  *journal
	rules    []skipRule
	history  history
	commit   string
	progress *log.Logger
}

// runSteps runs the steps, prints the report and returns the exit status.
func runSteps(ctx context.Context, steps []step, h history, out io.Writer) (status int, err error) {
	began := time.Now()
	rules, err := loadSkipRules()
	if err != nil {
		return exitError, err
	}
	journal, err := openJournal()
	if err != nil {
		return exitError, err
	}
	defer journal.file.Close()
	commit, err := describeCommit(ctx)
	if err != nil {
		return exitError, err
	}
	r := runner{journal, rules, h, commit, log.New(out, "", log.Ltime)}
	results := make([]result, len(steps))
	for i, s := range steps {
		results[i] = result{step: s.name, estimate: s.estimate, stopped: true}
	}
	if r.lane(ctx, alone, steps, results) {
		var lanes sync.WaitGroup
		lanes.Go(func() { r.lane(ctx, computing, steps, results) })
		r.lane(ctx, waiting, steps, results)
		lanes.Wait()
	}
	return report(out, results, h, journal.treeChanged(), time.Since(began)), nil
}

// lane runs the steps of one lane in order. It reports whether other steps can follow.
func (r runner) lane(ctx context.Context, l lane, steps []step, results []result) bool {
	for i, s := range steps {
		if s.lane != l || ctx.Err() != nil {
			continue
		}
		res := &results[i]
		r.progress.Printf("[%d/%d] %s starts (%s)", i+1, len(steps), s.name, logPath(s.name))
		err := r.step(ctx, s, res)
		res.stopped = ctx.Err() != nil
		if err != nil && !res.stopped {
			res.failures = append(res.failures, err.Error())
		}
		res.commit = r.commit
		if r.journal.treeChanged() {
			res.commit = strings.TrimSuffix(r.commit, modified) + modified
		}
		err = r.history.save(res.row())
		if err != nil {
			res.failures = append(res.failures, err.Error())
		}
		r.progress.Printf("[%d/%d] %s: %s", i+1, len(steps), s.name, res.verdict())
		if s.essential && res.verdict() != passed {
			return false
		}
	}
	return true
}

func fileName(step string) string { return strings.ReplaceAll(step, "/", "-") }

func logPath(step string) string { return outDir + "/" + fileName(step) + ".log" }

func (r runner) step(ctx context.Context, s step, res *result) (err error) {
	if !s.canRun(res) {
		return nil
	}
	choosing, cancel := context.WithTimeout(ctx, s.limit)
	defer cancel()
	s.commands, res.share, err = s.resolve(choosing)
	switch {
	case err != nil:
		return err
	case len(s.commands) == 0 && res.share == wholeShare:
		return errors.New("the step has no commands")
	case len(s.commands) == 0:
		res.unsampled = true
		return nil
	}
	hasPassed := func(c command) bool { return !s.always && r.journal.duration(c) > 0 }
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
			res.duration += r.journal.duration(c)
		} else if err := r.command(ctx, s, c, log, res); err != nil {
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
func (r runner) command(ctx context.Context, s step, c command, log io.Writer, res *result) error {
	fmt.Fprintf(log, "== %s\n", c)
	failures, missing, omitted := len(res.failures), len(res.missing), len(res.omitted)
	events := &testEvents{log: log, rules: r.rules, result: res, messages: map[string]string{}}
	out, isTest := log, slices.Contains(c, "-json")
	if isTest {
		out = events
	}
	start := time.Now()
	limited, cancel := context.WithTimeout(ctx, s.limit)
	defer cancel()
	err := execute(limited, c.inLane(s.lane), out)
	duration := time.Since(start)
	res.duration += duration
	switch exit, exited := errors.AsType[*exec.ExitError](err); {
	case ctx.Err() != nil:
		fmt.Fprintf(log, "== interrupted: %v\n", err)
		return ctx.Err()
	case limited.Err() != nil:
		res.failures = append(res.failures, fmt.Sprintf("%s: stopped at the time limit of %s", c, s.limit))
	case exited && exit.ExitCode() == statusMissingPeer:
		res.missing = append(res.missing, c.String()+": a peer is missing")
	case err != nil:
		res.failures = append(res.failures, fmt.Sprintf("%s: %v", c, err))
	case isTest && events.started == 0:
		res.missing = append(res.missing, c.String()+": no test ran")
	}
	if len(res.failures) > failures || len(res.missing) > missing {
		return nil
	}
	res.passed++
	if len(res.omitted) > omitted {
		return nil // a resumed run repeats the command, so that it also reports those tests
	}
	return r.journal.record(c, duration)
}

// inLane gives a command the priority of its lane.
func (c command) inLane(l lane) command {
	if l != computing {
		return c
	}
	return append(command{"nice", "-n", "19", "env"}, c...)
}

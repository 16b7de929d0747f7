package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/moldau/moldau/sim/internal/engine"
)

// huntName is the name of the file in -out that has one line for each run on one version of the
// broker. huntFiles matches all such files.
const (
	huntName  = "hunt-%s.jsonl"
	huntFiles = "hunt*.jsonl"
)

// huntRun is the record of one run in a seed sweep.
type huntRun struct {
	Commit   string  `json:"commit"`
	Broker   string  `json:"broker"` // the latest commit that changed the code that a node runs
	Engine   string  `json:"engine"`
	Scenario string  `json:"scenario"`
	Seed     uint64  `json:"seed"`
	Duration string  `json:"duration"`
	Options  string  `json:"options,omitempty"`
	Verdict  string  `json:"verdict"`
	Trace    string  `json:"trace"`
	Nodes    int     `json:"nodes"`
	Ops      int64   `json:"ops"`
	Acked    int64   `json:"acked"`
	Faults   int64   `json:"faults"`
	CPU      float64 `json:"cpuSeconds"`
}

// huntDurations returns the durations that each scenario gets in a blind sweep.
func huntDurations() []time.Duration {
	return []time.Duration{durationDefault, durationDefault / 2, durationDefault * 2, durationDefault / 4}
}

// runHunt runs the seeds that no earlier sweep has run on any commit, and continues after
// violations. It may be interrupted at any time. Without seeds, it runs a guided search.
func runHunt(ctx context.Context, o *options, out io.Writer) (int, error) {
	if len(o.seeds) == 0 {
		return runGuided(ctx, o, out)
	}
	o.durations = huntDurations()
	before, err := readHunts(o.out)
	if err != nil {
		return exitBroken, err
	}
	r, err := newRunner(ctx, o, o.engine, out)
	if err != nil {
		return exitBroken, err
	}
	defer r.close()
	now, broker, t := commit(), brokerCommit(), newTally()
	log, err := openHunt(filepath.Join(o.out, fmt.Sprintf(huntName, broker)))
	if err != nil {
		return exitBroken, err
	}
	defer log.Close()
	todo := o.missing(before, r.guest.Engine)
	fmt.Fprintf(out, "commit %s (broker %s): %d runs to do, %d already done\n", now, broker, len(todo), len(o.jobsOf())-len(todo))
	err = r.each(ctx, todo, func(x *outcome) (bool, error) {
		t.add(x)
		h := huntRun{
			Commit: now, Broker: broker, Engine: r.guest.Engine.String(), Scenario: x.job.scenario, Seed: x.job.seed,
			Duration: x.job.duration.String(), Options: x.job.options, Verdict: x.verdict(), CPU: x.result.CPU.Seconds(),
		}
		if done := x.output.done; done != nil {
			h.Trace, h.Nodes, h.Ops, h.Acked, h.Faults = x.output.hash, done.Nodes, done.Ops, done.Acked, done.Faults
		}
		if x.status() != exitOK {
			fmt.Fprintln(out, x.line())
			fmt.Fprintln(out, r.explain(x))
		}
		before = append(before, h)
		return true, json.NewEncoder(log).Encode(h)
	})
	if ctx.Err() != nil {
		err = nil // interrupted; the completed runs are recorded
	}
	if t.runs > 0 {
		t.reportMarks(out, ".")
		t.pairs.report(out)
	}
	t.reportOutages(out)
	fmt.Fprintln(out, t.summary(o.jobs))
	writeStatistics(out, before, o)
	return t.status, err
}

// openHunt opens a file for appending. It terminates an incomplete last line.
func openHunt(path string) (*os.File, error) {
	text, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, err
	}
	f, err := os.OpenFile(path, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err == nil && len(text) > 0 && text[len(text)-1] != '\n' {
		_, err = f.WriteString("\n")
	}
	return f, err
}

// missing returns the jobs that no sweep has run with the same engine, duration and options. Broken
// runs and runs of uncommitted code do not count.
func (o *options) missing(made []huntRun, on engine.Kind) []job {
	have := make(map[job]bool, len(made))
	for _, h := range made {
		duration, err := time.ParseDuration(h.Duration)
		if err == nil && h.Engine == on.String() && !strings.HasPrefix(h.Verdict, "broken") && !strings.HasSuffix(h.Commit, changedMark) {
			have[job{seed: h.Seed, scenario: h.Scenario, duration: duration, options: h.Options}] = true
		}
	}
	return slices.DeleteFunc(o.jobsOf(), func(j job) bool { return have[j] })
}

// readHunts reads the records of all earlier sweeps. The most recently swept commit comes last.
func readHunts(dir string) (made []huntRun, err error) {
	paths, err := filepath.Glob(filepath.Join(dir, huntFiles))
	if err != nil {
		return nil, err
	}
	changed := map[string]time.Time{}
	for _, path := range paths {
		info, err := os.Stat(path)
		if err != nil {
			return nil, err
		}
		changed[path] = info.ModTime()
	}
	slices.SortFunc(paths, func(a, b string) int { return cmp.Or(changed[a].Compare(changed[b]), cmp.Compare(a, b)) })
	for _, path := range paths {
		text, err := os.ReadFile(path)
		if err != nil {
			return nil, err
		}
		for line := range bytes.Lines(text) {
			var h huntRun
			if json.Unmarshal(line, &h) == nil { // an interruption may have left an incomplete line
				made = append(made, h)
			}
		}
	}
	return made, nil
}

// covered summarizes the runs on one version of the broker.
type covered struct {
	broker   string
	commits  []string // the commits on which the runs were made
	seeds    map[uint64]bool
	runs     int
	clusters int // runs with several nodes
	verdicts map[string]int
	acked    int64
	faults   int64
	cpu      float64
}

// cover summarizes runs by version of the broker.
func cover(made []huntRun) (order []*covered) {
	sums := map[string]*covered{}
	for _, h := range made {
		broker := cmp.Or(h.Broker, h.Commit)
		s := sums[broker]
		if s == nil {
			s = &covered{broker: broker, seeds: map[uint64]bool{}, verdicts: map[string]int{}}
			sums[broker] = s
			order = append(order, s)
		}
		if !slices.Contains(s.commits, h.Commit) {
			s.commits = append(s.commits, h.Commit)
		}
		s.seeds[h.Seed] = true
		s.runs++
		if h.Nodes > 1 {
			s.clusters++
		}
		s.verdicts[h.Verdict]++
		s.acked, s.faults, s.cpu = s.acked+h.Acked, s.faults+h.Faults, s.cpu+h.CPU
	}
	return order
}

// writeStatistics writes the number of seeds and the verdicts for each version of the broker.
func writeStatistics(out io.Writer, made []huntRun, o *options) {
	fmt.Fprintf(out, "hunt so far (%s): %d runs\n", filepath.Join(o.out, huntFiles), len(made))
	for _, s := range cover(made) {
		fmt.Fprintf(out, "  broker %s (on %s): %d seeds, %d runs, %d of them with several nodes, %d acked operations, %d faults, %s of CPU, verdicts %s\n",
			s.broker, strings.Join(s.commits, " "), len(s.seeds), s.runs, s.clusters, s.acked, s.faults,
			time.Duration(s.cpu*float64(time.Second)).Round(time.Second), counts(s.verdicts))
	}
	for _, h := range made {
		if h.Verdict != "ok" {
			fmt.Fprintf(out, "  seed %d of %s, on %s: %s, with duration %s\n", h.Seed, h.Scenario, h.Commit, h.Verdict, h.Duration)
		}
	}
}

// counts writes "ok 12, broken 1", the most frequent first.
func counts(m map[string]int) string {
	names := slices.SortedFunc(maps.Keys(m), func(a, b string) int { return cmp.Or(m[b]-m[a], cmp.Compare(a, b)) })
	for i, name := range names {
		names[i] = fmt.Sprintf("%s %d", name, m[name])
	}
	return strings.Join(names, ", ")
}

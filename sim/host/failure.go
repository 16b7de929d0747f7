package main

import (
	"bytes"
	"cmp"
	"encoding/json/v2"
	"fmt"
	"io"
	"maps"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/engine"
	"github.com/moldau/moldau/sim/internal/timeline"
	"github.com/moldau/moldau/sim/plant"
)

// The files that are saved for a failure.
const (
	historyFile  = "history.jsonl"
	traceFile    = "trace.txt"
	failureFile  = "failure.txt"
	pictureFile  = "porcupine.html"
	gdbFile      = "gdb.txt"
	timelineFile = "timeline.html"
	storyFile    = "story.txt"     // only for a shrunk run
	scenarioFile = "scenario.json" // only for a shrunk run
)

// lastEventsMax is the number of events per lane in a failure report.
const lastEventsMax = 12

// failureDir returns the directory in which a failed run is saved.
func (r *runner) failureDir(o *outcome) string {
	return filepath.Join(r.o.out, fmt.Sprintf("%s-%d%s", o.job.scenario, o.job.seed, o.job.suffix))
}

// emptyDir creates a directory, or removes its contents.
func emptyDir(dir string) error {
	if err := os.RemoveAll(dir); err != nil {
		return err
	}
	return os.MkdirAll(dir, 0o755)
}

// saveFailure writes the files of a failed run.
func (r *runner) saveFailure(o *outcome) error {
	dir := r.failureDir(o)
	if err := emptyDir(dir); err != nil {
		return err
	}
	t, err := readTrace(o.result.Stdout)
	if err != nil {
		t.lines = append(t.lines, traceLine{Lane: "host", Text: err.Error()})
	}
	var text, failure bytes.Buffer
	for _, l := range t.lines {
		fmt.Fprintln(&text, l.String())
	}
	r.describe(&failure, o, t)
	files := map[string][]byte{historyFile: t.history, traceFile: text.Bytes(), failureFile: failure.Bytes()}
	for _, v := range o.report.Verdicts {
		if len(v.Picture) > 0 {
			files[pictureFile] = v.Picture
			break
		}
	}
	if variables := r.variables(o.job); variables != nil {
		files[gdbFile] = gdbCommands(variables)
	}
	for name, data := range files {
		if err := os.WriteFile(filepath.Join(dir, name), data, 0o644); err != nil {
			return err
		}
	}
	return r.writeTimeline(o, t)
}

// variables returns the guest's environment variables for a job, without padding. They reproduce
// the run under a debugger. It returns nil unless the guest is native, because only a native guest
// is a standalone binary.
func (r *runner) variables(j job) []string {
	p := r.params(j)
	all, err := p.Environment()
	if err != nil || r.guest.Engine != engine.Native {
		return nil // the guest could not have run with them either
	}
	for i, v := range all {
		all[i] = strings.TrimRight(v, " ")
	}
	return all
}

// gdbCommands returns the gdb commands that reproduce the run.
func gdbCommands(variables []string) []byte {
	var text bytes.Buffer
	for _, v := range variables {
		fmt.Fprintf(&text, "set environment %s\n", v)
	}
	fmt.Fprintln(&text, "set substitute-path github.com/moldau/moldau .")
	return text.Bytes()
}

// explain returns the report that is printed for a failure.
func (r *runner) explain(o *outcome) string {
	text, err := os.ReadFile(filepath.Join(r.failureDir(o), failureFile))
	if err != nil {
		return err.Error()
	}
	return string(text)
}

// describe writes the failure report.
func (r *runner) describe(w io.Writer, o *outcome, t *trace) {
	fmt.Fprintf(w, "%s\n", o.line())
	if o.broken != "" {
		fmt.Fprintf(w, "broken: %s\n", o.broken)
		if o.result.Stderr != "" {
			fmt.Fprintf(w, "guest stderr:\n%s\n", indent(o.result.Stderr))
		}
	}
	var ops []int64
	for _, v := range o.report.Verdicts {
		fmt.Fprintf(w, "%s\n", v)
		ops = append(ops, v.Ops...)
	}
	if o.report.Cut > 0 {
		fmt.Fprintf(w, "and %d more of the same kinds\n", o.report.Cut)
	}
	if lines := t.operations(ops); len(lines) > 0 {
		fmt.Fprintf(w, "operations involved:\n%s\n", indent(strings.Join(lines, "\n")))
	}
	if at := t.firstOf(ops); at < never {
		fmt.Fprintf(w, "events of each lane until the first of these operations ended, at %v:\n%s\n", time.Duration(at), indent(strings.Join(t.lastOfEach(at), "\n")))
	}
	fmt.Fprintf(w, "last events of each lane:\n%s\n", indent(strings.Join(t.lastOfEach(never), "\n")))
	fmt.Fprintf(w, "engine %s, %s, overlay %s, guest %s, commit %s\n",
		r.guest.Engine, r.guest.GoVersion, r.guest.OverlayHash, r.guestOf(o.job).Hash, commit())
	fmt.Fprintf(w, "saved in %s\ntimeline: %s\nreplay: %s\n", r.failureDir(o), filepath.Join(r.failureDir(o), timelineFile), r.replay(o))
	if variables := r.variables(o.job); variables != nil {
		fmt.Fprintf(w, "under a debugger: gdb -x %s %s\nor any other debugger with the variables\n%s\n",
			filepath.Join(r.failureDir(o), gdbFile), r.guestOf(o.job).Path, indent(strings.Join(variables, "\n")))
	}
}

// replay returns the command that reproduces the run and its failure.
func (r *runner) replay(o *outcome) string {
	j := o.job
	switch j.suffix {
	case shrunkSuffix:
		return "make sim FILE=" + filepath.Join(r.failureDir(o), scenarioFile)
	case replaySuffix:
		return "make sim FILE=" + r.o.file
	}
	command := fmt.Sprintf("make sim SEED=%d SCENARIO=%s ENGINE=%s", j.seed, j.scenario, r.guest.Engine)
	program, options := "bin/sim run", j.options
	if p, err := plant.Find(r.o.plant); err == nil { // the plant adds its own options
		command, program = command+" PLANT="+p.Name, program+" -plant "+p.Name
		options = optionsWithout(p, options)
	}
	if j.scenario != "everything" && r.o.plant == "" { // a search passes the option to all scenarios, but a run rejects it
		options = strings.Join(slices.DeleteFunc(strings.Fields(options), func(o string) bool { return strings.HasPrefix(o, "features=") }), " ")
	}
	blind := r.o.plant != "" && r.o.blind
	budgets := r.o.events != eventsMaxDefault || r.o.reads != readsMaxDefault
	if !blind && !budgets && !o.differs {
		if j.duration != durationDefault {
			command += " DURATION=" + j.duration.String()
		}
		if options != "" {
			command += fmt.Sprintf(" OPTIONS=%q", options)
		}
		return command
	}
	if blind {
		program = "bin/sim plants -blind -only " + r.o.plant
	}
	command = fmt.Sprintf("%s -seeds %d -scenario %s -engine %s -duration %s", program, j.seed, j.scenario, r.guest.Engine, j.duration)
	if budgets {
		command += fmt.Sprintf(" -events %d -reads %d", r.o.events, r.o.reads)
	}
	if options != "" {
		command += fmt.Sprintf(" -options %q", options)
	}
	if o.differs {
		command += " -twice"
	}
	return command
}

func indent(text string) string {
	return "  " + strings.ReplaceAll(strings.TrimRight(text, "\n"), "\n", "\n  ")
}

// trace is the human-readable form of a run's output: its events in order, by lane.
type trace struct {
	lines   []traceLine
	written []timeline.Line // the lines that the guest wrote to the trace
	allOps  []history.Op
	events  []history.Event
	history []byte
	ops     map[int64]tracedOp // by id
	names   []string           // pairs of topic ID and name; a reused name is numbered
	named   map[string]int     // number of topics that have had each name
}

// tracedOp is the history line of an operation and its end time.
type tracedOp struct {
	line []byte
	end  int64
}

// never is later than any event.
const never int64 = math.MaxInt64

// traceLine has the format of a guest's trace lines.
type traceLine struct {
	At   int64  `json:"t"`
	Lane string `json:"lane"`
	Text string `json:"what"`
}

func parseTraceLine(line []byte) (l traceLine, err error) {
	err = json.Unmarshal(payload(line, tracePrefix), &l)
	return l, err
}

func (l traceLine) String() string {
	return fmt.Sprintf("%14.9f %-10s %s", time.Duration(l.At).Seconds(), l.Lane, l.Text)
}

// readTrace reads an output file. On error it also returns the part that it could read.
func readTrace(path string) (*trace, error) {
	t := &trace{ops: map[int64]tracedOp{}, named: map[string]int{}}
	err := eachLine(path, func(line []byte) error {
		if !bytes.HasPrefix(line, tracePrefix) {
			t.takeHistory(line)
			return nil
		}
		l, err := parseTraceLine(line)
		if err != nil {
			return err
		}
		t.lines = append(t.lines, l)
		t.written = append(t.written, timeline.Line{At: l.At, Lane: l.Lane, Text: l.Text})
		return nil
	})
	named := strings.NewReplacer(t.names...)
	for i := range t.lines {
		t.lines[i].Text = named.Replace(t.lines[i].Text)
	}
	slices.SortStableFunc(t.lines, func(a, b traceLine) int { return cmp.Compare(a.At, b.At) })
	return t, err
}

// takeHistory stores a history line. Operations and events are also added to the trace.
func (t *trace) takeHistory(line []byte) {
	if bytes.HasPrefix(line, donePrefix) || bytes.HasPrefix(line, recordPrefix) || bytes.HasPrefix(line, roundPrefix) {
		return
	}
	t.history = append(append(t.history, line...), '\n')
	var l struct {
		Topic *history.Topic `json:"topic"`
		Op    *history.Op    `json:"op"`
		Event *history.Event `json:"event"`
	}
	if json.Unmarshal(line, &l) != nil {
		return
	}
	switch {
	case l.Topic != nil:
		name := l.Topic.Name
		if t.named[name]++; t.named[name] > 1 {
			name = fmt.Sprintf("%s#%d", name, t.named[name])
		}
		t.names = append(t.names, l.Topic.ID, name)
	case l.Op != nil:
		what := fmt.Sprintf("op %d %s", l.Op.ID, l.Op.Kind)
		if l.Op.Topic != "" {
			what += fmt.Sprintf(" %s/%d", l.Op.Topic, l.Op.Partition)
		}
		kept := tracedOp{line: bytes.Clone(line), end: l.Op.Invoke}
		t.lines = append(t.lines, traceLine{At: l.Op.Invoke, Lane: l.Op.Client, Text: what + " begins"})
		if l.Op.Return != history.Never {
			kept.end = l.Op.Return
			t.lines = append(t.lines, traceLine{At: l.Op.Return, Lane: l.Op.Client, Text: fmt.Sprintf("%s: %s, code %d", what, l.Op.Outcome, l.Op.Code)})
		}
		t.ops[l.Op.ID], t.allOps = kept, append(t.allOps, *l.Op)
	case l.Event != nil:
		t.events = append(t.events, *l.Event)
		t.lines = append(t.lines, traceLine{At: l.Event.At, Lane: "events", Text: string(payload(line, []byte(`{"event":`)))})
	}
}

// operations returns the history lines of the given operations, ordered by ID.
func (t *trace) operations(ids []int64) (lines []string) {
	ids = slices.Compact(slices.Sorted(slices.Values(ids)))
	for _, id := range ids {
		if op, ok := t.ops[id]; ok {
			lines = append(lines, clip(string(op.line)))
		}
	}
	return lines
}

// firstOf returns the earliest end time of the given operations, or never if there is none.
func (t *trace) firstOf(ids []int64) int64 {
	first := never
	for _, id := range ids {
		if op, ok := t.ops[id]; ok {
			first = min(first, op.end)
		}
	}
	return first
}

// lastOfEach returns the last events of each lane up to a given time, grouped by lane.
func (t *trace) lastOfEach(until int64) (lines []string) {
	byLane := map[string][]traceLine{}
	for _, l := range t.lines {
		if l.At > until {
			break
		}
		byLane[l.Lane] = append(byLane[l.Lane], l)
	}
	for _, lane := range slices.Sorted(maps.Keys(byLane)) {
		all := byLane[lane]
		for _, l := range all[max(len(all)-lastEventsMax, 0):] {
			lines = append(lines, clip(l.String()))
		}
	}
	return lines
}

package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/linearizability"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/engine"
	"github.com/moldau/moldau/sim/internal/harness"
	"github.com/moldau/moldau/sim/internal/scenario"
	"github.com/moldau/moldau/sim/plant"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// writeFile creates a file and its directory, and returns the path.
func writeFile(t *testing.T, dir, name, text string) string {
	t.Helper()
	path := filepath.Join(dir, name)
	must(t, os.MkdirAll(filepath.Dir(path), 0o755))
	must(t, os.WriteFile(path, []byte(text), 0o644))
	return path
}

func parsed(t *testing.T, args ...string) *options {
	t.Helper()
	o, err := parseOptions(args, io.Discard)
	must(t, err)
	return o
}

// runHost runs a command line that saves its files in dir. It checks the exit status, and that the
// output has the wanted texts.
func runHost(t *testing.T, dir, line string, status int, want ...string) string {
	t.Helper()
	var out strings.Builder
	if got := host(t.Context(), append(strings.Fields(line), "-out", dir), &out, &out); got != status {
		t.Errorf("%s: status %d, want %d\n%s", line, got, status, &out)
	}
	wantTexts(t, out.String(), want...)
	return out.String()
}

func wantTexts(t *testing.T, got string, want ...string) {
	t.Helper()
	for _, text := range want {
		if !strings.Contains(got, text) {
			t.Errorf("want %q in\n%s", text, got)
		}
	}
}

func violationOf(checker string) linearizability.Report {
	return linearizability.Report{Verdicts: []linearizability.Verdict{{Status: linearizability.StatusViolation, Checker: checker}}}
}

func TestSeeds(t *testing.T) {
	for text, want := range map[string]string{"7": "7", "1-5": "1-5", "3,1-2,9": "3,1-2,9", "18446744073709551615": "18446744073709551615"} {
		seeds, err := parseSeeds(text)
		if err != nil || formatSeeds(seeds) != want {
			t.Errorf("%s: %s, %v", text, formatSeeds(seeds), err)
		}
	}
	for _, text := range []string{"", "x", "5-1", "-3", "1-18446744073709551615", "1-2-3", "18446744073709551616"} {
		if seeds, err := parseSeeds(text); err == nil {
			t.Errorf("%q is %d seeds", text, len(seeds))
		}
	}
}

// An invalid value lists the valid values and exits with the status of a broken run.
func TestUsageErrors(t *testing.T) {
	for _, c := range []struct{ args, message string }{
		{"", "run"},
		{"walk", "determinism"},
		{"run -scenario nothing -seeds 1", scenario.Names()[0]},
		{"run -seeds many", "1-500"},
		{"run", "SEED=7"},
		{"run -seeds 1 -engine steam", "native"},
		{"run -seeds 1 -duration 1ms", "from 1s"},
		{"run -seeds 1 -jobs 0", "at least 1"},
		{"run -seeds 1 -colour red", "-scenario"},
		{"run -seeds 1 2", `unexpected argument "2"`},
		{"run -seeds 1 -options colour=red", "faults="},
		{"run -seeds 1 -options faults=nothing", "net-partition"},
		{"run -seeds 1 -options faults=kill:soon", "2s"},
		{"run -seeds 1 -options schedule=fair", "priorities:10000"},
		{"run -seeds 1 -scenario mixed -options features=acls", "only by the scenario everything"},
		{"plants -only weed", "ack-before-sync"},
		{"explore -only rot", "small: rot"},
		{"explore -guards -only durable", "F3-durable"},
		{"plants -scenario mixed", "its own scenarios"},
		{"ci -scenario mixed", "its own scenarios"},
		{"determinism -engine steam", "native"},
		{"run -seeds 1 -plant weed", "ack-before-sync"},
		{"run -seeds 1 -plant ack-before-sync -scenario mixed", "is recovery"},
		{"run -seeds 1 -options rounds=kill", "kill@3120.14"},
		{"run -file missing.json", "missing.json"},
		{"run -file doc.go", "not a scenario file"},
		{"hunt -seeds 1 -shrink", "only by run and plants"},
		{"ci -timeline", "only by run"},
		{"run -seeds 1 -options ending=happy", "safety"},
		{"run -seeds 1 -options branch=soon", "3120.14"},
		{"compare -seeds 1", "its own seeds"},
		{"plants -store", "with -only"},
		{"plants -store -blind -only ack-before-sync", "not blind"},
		{"regressions -only weed", "weed.json"},
	} {
		var out, errs bytes.Buffer
		if status := host(t.Context(), strings.Fields(c.args), &out, &errs); status != exitBroken || !strings.Contains(errs.String(), c.message) {
			t.Errorf("%q: status %d, %s, want %q", c.args, status, errs.String(), c.message)
		}
	}
}

// An explicit duration applies, even if it equals the default.
func TestDurationIsObeyed(t *testing.T) {
	for want, args := range map[time.Duration][]string{
		ciDuration: nil, durationDefault: {"-duration", durationDefault.String()}, 5 * time.Second: {"-duration", "5s"},
	} {
		if got := parsed(t, args...).durationOr(ciDuration); got != want {
			t.Errorf("%q: %v, want %v", args, got, want)
		}
	}
}

func TestSpreadGivesEachSeedOneScenario(t *testing.T) {
	o := &options{seeds: []uint64{1, 2, 3}, scenarios: []harness.Scenario{{Name: "a"}, {Name: "b"}}}
	names := func() (text string) {
		for _, j := range o.jobsOf() {
			text += j.scenario
		}
		return text
	}
	if got := names(); got != "ababab" {
		t.Error(got)
	}
	o.spread = true
	if got := names(); got != "aba" {
		t.Error(got)
	}
}

// TestFewSeedsCoverAllKinds checks that the seeds of make sim-determinism cover more than the first
// scenarios, which have one node.
func TestFewSeedsCoverAllKinds(t *testing.T) {
	o := &options{scenarios: scenario.All()}
	for _, seeds := range []int{nativeSeeds, wasmSeeds} {
		seen := map[string]bool{}
		for i := range seeds {
			seen[o.scenarioOf(i, seeds)] = true
		}
		cluster := slices.IndexFunc(o.scenarios, func(s harness.Scenario) bool { return s.Name == "cluster" })
		several := 0
		for _, s := range o.scenarios[cluster:] {
			if seen[s.Name] {
				several++
			}
		}
		if len(seen) != seeds || several == 0 || several == seeds {
			t.Errorf("%d seeds meet %d scenarios, %d of them with several nodes", seeds, len(seen), several)
		}
	}
	o.scenarios = o.scenarios[:2]
	if o.scenarioOf(2, 3) != o.scenarios[0].Name {
		t.Error("the third seed does not wrap around to the first scenario")
	}
}

func TestOutputIsTakenApart(t *testing.T) {
	read := func(text string) (*output, error) { return readOutput(writeFile(t, t.TempDir(), "out", text)) }
	lines := `{"header":{}}` + "\n" + `{"trace":{"t":5,"lane":"n1","what":"starts"}}` + "\n" + `{"end":{}}` + "\n"
	cut, err := read(lines)
	if err != nil || cut.done != nil {
		t.Errorf("without a last line: %+v, %v", cut.done, err)
	}
	whole, err := read(lines + `{"done":{"virtual":7,"ops":3}}` + "\n")
	if err != nil || whole.done == nil || whole.done.Ops != 3 || string(whole.history) != "{\"header\":{}}\n{\"end\":{}}\n" || whole.hash == cut.hash {
		t.Errorf("%+v, %v", whole, err)
	}
	if _, err := read(lines + `{"done":{}}` + "\n" + lines); err == nil {
		t.Error("lines after the last pass")
	}
}

// A failure report shows the history lines of the operations involved, including their records.
func TestOperationsAreFound(t *testing.T) {
	var text strings.Builder
	w, err := history.NewWriter(&text, history.Header{})
	must(t, err)
	op := &history.Op{
		ID: 7, Client: "c", Kind: history.KindFetch, Invoke: 1, Return: 2, Outcome: history.OutcomeOK, Topic: "x",
		Read: &history.Read{Records: history.Records{{Offset: 5, Value: 9, Key: "k"}}},
	}
	must(t, errors.Join(w.Op(op), w.End(3)))
	trace, err := readTrace(writeFile(t, t.TempDir(), "out", text.String()))
	must(t, err)
	if lines := trace.operations([]int64{7}); len(lines) != 1 || !strings.Contains(lines[0], `[5,0,9,0,0,0,0,"k"]`) || len(trace.lines) != 2 {
		t.Errorf("%q, %v", lines, trace.lines)
	}
}

// If either of two runs of a seed is broken, the report gives the reason and not only the
// difference in output.
func TestEitherRunMayBreak(t *testing.T) {
	for _, first := range []bool{true, false} {
		run := func(lines, broken string) *outcome {
			path := writeFile(t, t.TempDir(), "out", lines)
			return &outcome{broken: broken, output: &output{hash: lines}, result: engine.Result{Stdout: path}}
		}
		whole, half := run("a\nb\n", ""), run("a\n", "panic: planted")
		runs := []*outcome{whole, half}
		if first {
			slices.Reverse(runs)
		}
		out, err := both(runs[0], runs[1])
		if err != nil || out != half || !out.differs || out.status() != exitBroken ||
			!strings.HasPrefix(out.broken, "panic: planted; two runs of the seed differ in ") {
			t.Errorf("first run broken: %t; got %q, %v", first, out.broken, err)
		}
	}
}

func TestFirstDifference(t *testing.T) {
	dir := t.TempDir()
	for _, c := range []struct{ a, b, want string }{
		{"1\n2\n", "1\n2\n", ""},
		{"1\n2\n", "1\n3\n", "line 2"},
		{"1\n", "1\n2\n", "the output ended"},
	} {
		got, err := firstDifference(writeFile(t, dir, "a", c.a), writeFile(t, dir, "b", c.b))
		if err != nil || (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%q and %q: %q, %v", c.a, c.b, got, err)
		}
	}
}

// A resumed sweep skips completed runs from any commit and tolerates an incomplete line. Runs with
// another engine, duration or options are distinct. The summary lists the broker versions and their
// commits.
func TestHuntResumes(t *testing.T) {
	dir := t.TempDir()
	line := func(commit, broker string, seed uint64, verdict string, more string) string {
		return fmt.Sprintf(`{"commit":%q,"broker":%q,"engine":"native","scenario":"mixed","seed":%d,"verdict":%q,"duration":"1m0s"%s}`+"\n", commit, broker, seed, verdict, more)
	}
	for i, text := range []string{
		line("a", "x", 1, "ok", "") + line("b", "x", 3, "broken", "") + `{"commit":"b","scen`,
		line("c", "y", 5, "ok", "") + line("c", "y", 7, "ok", `,"options":"faults=none"`),
	} {
		writeFile(t, dir, fmt.Sprintf(huntName, "xy"[i:i+1]), text)
	}
	cut, err := openHunt(filepath.Join(dir, fmt.Sprintf(huntName, "x")))
	must(t, err)
	defer cut.Close()
	_, err = cut.WriteString(line("b", "x", 6, "ok", ""))
	must(t, err)
	made, err := readHunts(dir)
	if err != nil || len(made) != 5 {
		t.Fatal(made, err)
	}
	o := &options{seeds: []uint64{1, 2, 3, 4, 5, 6, 7}, scenarios: []harness.Scenario{{Name: "mixed"}}, duration: time.Minute}
	for _, c := range []struct {
		on       engine.Kind
		duration time.Duration
		options  string
		left     string
	}{
		{engine.Native, time.Minute, "", "2-4,7"},
		{engine.Native, time.Minute, "faults=none", "1-6"},
		{engine.Native, time.Second, "", "1-7"},
		{engine.Wasm, time.Minute, "", "1-7"},
	} {
		o.duration, o.guest = c.duration, c.options
		var left []uint64
		for _, j := range o.missing(made, c.on) {
			left = append(left, j.seed)
		}
		if formatSeeds(left) != c.left {
			t.Errorf("%v, %v, %q: seeds %s are left, want %s", c.on, c.duration, c.options, formatSeeds(left), c.left)
		}
	}
	var out bytes.Buffer
	writeStatistics(&out, made, o)
	wantTexts(t, out.String(), "5 runs", "broker x (on a b): 3 seeds", "verdicts ok 2, broken 1", "broker y (on c): 2 seeds", "seed 3 of mixed, on b: broken")
}

// A planted bug that only causes broken runs does not count as found, and the broken run is
// reported.
func TestBrokenRunDoesNotFindPlant(t *testing.T) {
	sound := func(_ context.Context, j job) (*outcome, error) { return &outcome{job: j}, nil }
	h := plantHunt{plant: plant.Plant{By: []string{"log-order"}}, without: sound}
	ends := &outcome{job: job{seed: 7}, broken: "it hung"}
	if err := h.take(t.Context(), ends); err != nil || h.found != nil {
		t.Errorf("found %v, %v", h.found, err)
	}
	wantTexts(t, h.text(), "NOT FOUND in 1 runs; the run of seed 7 is broken")
	shows := &outcome{job: job{seed: 8}, report: violationOf("log-order")}
	if err := h.take(t.Context(), shows); err != nil || h.found != shows || !strings.HasPrefix(h.text(), "found by seed 8") {
		t.Errorf("found %v, %v: %s", h.found, err, h.text())
	}
}

// brokerPaths covers every package that a node is built from.
func TestBrokerPathsHoldTheBroker(t *testing.T) {
	const module = "github.com/moldau/moldau/"
	out, err := exec.Command("go", "list", "-deps", module+"broker").Output()
	must(t, err)
	packages := 0
	for name := range strings.Lines(string(out)) {
		within, ours := strings.CutPrefix(strings.TrimSpace(name), module)
		if !ours {
			continue
		}
		packages++
		if top, _, _ := strings.Cut(within, "/"); !slices.Contains(brokerPaths[:], top) {
			t.Errorf("the broker is built from %s, which is not below any of %q", within, brokerPaths)
		}
	}
	if packages == 0 || !slices.Contains(brokerPaths[:], "go.mod") {
		t.Errorf("only %d packages belong to this module; see go.mod for the others", packages)
	}
}

func TestCoverageProfile(t *testing.T) {
	blocks, err := readBlocks("mode: atomic\nm/broker/a.go:3.2,5.7 2 1\nm/broker/a.go:9.2,9.7 2 0\n")
	if err != nil || len(blocks) != 2 {
		t.Fatal(blocks, err)
	}
	var out bytes.Buffer
	writeUnreached(&out, blocks)
	wantTexts(t, out.String(), "m/broker/a.go: 9-9", "50.0% of     4 statements reached: m/broker")
	if _, err := readBlocks("mode: atomic\nnonsense\n"); err == nil {
		t.Error("nonsense passes")
	}
}

// TestFirstSeedOfEachScenarioRepeats checks that each scenario is run twice with one seed.
func TestFirstSeedOfEachScenarioRepeats(t *testing.T) {
	jobs := firstAgain([]job{{seed: 1, scenario: "a"}, {seed: 2, scenario: "b"}, {seed: 3, scenario: "a"}, {seed: 4, scenario: "b"}})
	got := ""
	for _, j := range jobs {
		got += fmt.Sprint(j.again, " ")
	}
	if got != "true true false false " {
		t.Error(got)
	}
}

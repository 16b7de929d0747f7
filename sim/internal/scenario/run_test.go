package scenario_test

import (
	"bufio"
	"bytes"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/moldau/moldau/internal/simhook/simcore"
	"github.com/moldau/moldau/linearizability"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/harness"
	"github.com/moldau/moldau/sim/internal/scenario"
)

var (
	seedFlag     = flag.Uint64("seed", 0, "run this seed alone")
	seedsFlag    = flag.Int("seeds", 1, "number of seeds to run of each scenario")
	scenarioFlag = flag.String("scenario", "", "run this scenario alone")
	durationFlag = flag.Duration("duration", 15*time.Second, "virtual time during which clients run and faults are injected")
	faultsFlag   = flag.String("faults", "", "faults to add, or with '-' to leave out; none")
	optionsFlag  = flag.String("options", "aim=none beliefs=none causes=none", "the options aim, beliefs, causes and sleepers")
	keepFlag     = flag.String("keep", "", "directory for what runs write")
)

// shortStride is the distance between the scenarios that TestSeeds runs with -short.
const shortStride = 8

// TestSeeds runs the scenarios in a synctest bubble on all CPUs. The seed does not determine the
// schedule, but the race detector can observe it. A failure cannot be replayed, so the search for rare
// violations with aimed faults, beliefs and causes is left to the guests.
func TestSeeds(t *testing.T) {
	sampled := testing.Short() && *scenarioFlag == ""
	scenarios := scenario.All()
	if *scenarioFlag != "" {
		s, err := scenario.Find(*scenarioFlag)
		if err != nil {
			t.Fatal(err)
		}
		scenarios = []harness.Scenario{s}
	}
	for position, s := range scenarios {
		if s.Libraries {
			continue
		}
		if sampled && position%shortStride != 0 {
			continue
		}
		for i := range *seedsFlag {
			seed := uint64(i + 1)
			if *seedFlag != 0 {
				if i > 0 {
					break
				}
				seed = *seedFlag
			}
			t.Run(fmt.Sprintf("%s-%d", s.Name, seed), func(t *testing.T) { runSeed(t, s, seed) })
		}
	}
}

func runSeed(t *testing.T, s harness.Scenario, seed uint64) {
	h := record(t, s, seed, *durationFlag)
	if h == nil {
		return
	}
	report := linearizability.Check(h, linearizability.Options{})
	if report.Verdict().Status != linearizability.StatusOK {
		t.Errorf("%s", report.String())
	}
}

// record executes a run and returns its history, or nil if there is none.
func record(t *testing.T, s harness.Scenario, seed uint64, duration time.Duration) *history.History {
	t.Helper()
	var out bytes.Buffer
	var done harness.Done
	changes, err := scenario.ParseOptions(*optionsFlag)
	if err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(*testing.T) {
		o := harness.Options{
			Aim: changes.Aim, Checks: changes.Checks,
			Seed: seed, Scenario: s, Duration: duration, Out: &out, Timebase: simcore.ProcessTime{},
			EventsMax: 50_000_000, ReadsMax: 100_000_000, Abort: func(reason string) { panic(reason) }, Goroutines: inBubble,
		}
		if *faultsFlag != "" {
			o.Faults = strings.Split(*faultsFlag, ",")
		}
		done, err = harness.Run(o)
	})
	if *keepFlag != "" {
		if err := os.WriteFile(filepath.Join(*keepFlag, fmt.Sprintf("%s-%d.jsonl", s.Name, seed)), out.Bytes(), 0o644); err != nil {
			t.Error(err)
		}
	}
	t.Logf("virtual %v, %d events, %d reads, %d faults, %d ops, %d acked", time.Duration(done.VirtualNs), done.Events, done.Reads, done.Faults, done.Ops, done.Acked)
	if err != nil {
		t.Errorf("%v", err)
		return nil
	}
	h, err := history.Load(onlyHistory(&out), history.Limits{})
	if err != nil {
		t.Errorf("history: %v", err)
		return nil
	}
	return h
}

// onlyHistory filters out the trace lines.
func onlyHistory(in io.Reader) io.Reader {
	var out bytes.Buffer
	for lines := bufio.NewReader(in); ; {
		line, err := lines.ReadBytes('\n')
		if !bytes.HasPrefix(line, []byte(`{"trace"`)) {
			out.Write(line)
		}
		if err != nil {
			return &out
		}
	}
}

// inBubble counts the goroutines in the bubble, ignoring the runtime's own.
func inBubble() int {
	synctest.Wait() // a timer may have fired at the same virtual time, and its goroutine may still be running
	buf := make([]byte, 4<<20)
	return strings.Count(string(buf[:runtime.Stack(buf, true)]), "synctest bubble")
}

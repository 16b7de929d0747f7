package main

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/sim/internal/engine"
)

// TestBadEndings checks that a guest that crashes, deadlocks, exhausts its memory or aborts is
// reported as broken. The exit status, the summary line and the saved files must show that, with
// the guest's stacks.
func TestBadEndings(t *testing.T) {
	if testing.Short() {
		t.Skip("builds a guest")
	}
	kind, _, err := engine.Choose("")
	must(t, err)
	guest, err := engine.Build(t.Context(), engine.Config{Engine: kind, Package: "./sim/internal/selftest", Dir: "../.."})
	must(t, err)
	for _, c := range []struct{ scenario, message, stack string }{
		{"panic", "panic: planted", "main.init.func"},
		{"deadlock", "all goroutines are asleep - deadlock!", "goroutine 1"},
		{"give-up", "planted", ""},
		{"hoard", "over its memory limit", "main.hoard"},
		{"nothing", "the guest's last line is missing", ""},
	} {
		t.Run(c.scenario, func(t *testing.T) {
			o := &options{out: t.TempDir(), jobs: 1, duration: time.Minute}
			r, err := withGuest(o, guest)
			must(t, err)
			defer r.close()
			var out bytes.Buffer
			status, err := r.batch(t.Context(), []job{{seed: 1, scenario: c.scenario, duration: time.Minute}}, true, &out)
			if err != nil || status != exitBroken || !strings.Contains(out.String(), "verdict=broken") {
				t.Errorf("status %d, %v\n%s", status, err, out.String())
			}
			kept, err := os.ReadFile(filepath.Join(o.out, c.scenario+"-1", failureFile))
			must(t, err)
			wantTexts(t, string(kept), c.message, c.stack, "replay: ")
			if kind == engine.Native {
				mustReplay(t, filepath.Join(o.out, c.scenario+"-1", gdbFile), string(kept))
			}
		})
	}
}

// mustReplay checks that the saved debugger files contain every variable that the guest reads.
func mustReplay(t *testing.T, file, record string) {
	t.Helper()
	commands, err := os.ReadFile(file)
	must(t, err)
	for _, name := range []string{"SIM_SEED", "SIM_SCENARIO", "SIM_DURATION_MS", "SIM_EVENTS_MAX", "SIM_READS_MAX", "SIM_OPTIONS"} {
		wantTexts(t, string(commands), "set environment "+name+"=")
		wantTexts(t, record, "\n  "+name+"=")
	}
}

// TestBudgets checks that a run that exceeds its budget of events or clock reads is broken. The
// report names the budget and the time, and has all stacks. The same run within its budgets is
// checked normally.
func TestBudgets(t *testing.T) {
	if testing.Short() {
		t.Skip("builds a guest")
	}
	t.Chdir("../..") // the guest is built from the module's root
	dir := t.TempDir()
	for _, c := range []struct {
		args    string
		status  int
		message []string
	}{
		{"-events 300", exitBroken, []string{"more than 300 events after ", "world.(*Meter).Event(", "harness.Run("}},
		{"-reads 1000", exitBroken, []string{"more than 1000 clock reads after ", "world.(*Meter).Now(", "harness.Run("}},
		{"", exitOK, []string{"cluster   1 node (1 broker, 1 controller)\n", "checks    log-order, ", "skipped   causes: off", "TIMELINE=1", "verdict=ok"}},
	} {
		runHost(t, dir, "run -seeds 1 -scenario retry-after-deletion -duration 10s -options faults=none "+c.args, c.status, c.message...)
		if c.status == exitBroken { // the guest ended without flushing anything
			if trace, err := os.ReadFile(filepath.Join(dir, "retry-after-deletion-1", traceFile)); !bytes.Contains(trace, []byte("faults: ")) {
				t.Errorf("%s: the saved trace is %q, %v", c.args, trace, err)
			}
		}
	}
}

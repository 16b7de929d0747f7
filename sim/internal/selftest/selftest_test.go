package main

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/sim/internal/engine"
	"github.com/moldau/moldau/sim/internal/overlay"
)

// root is the relative path of the module root.
const root = "../../.."

// seeds is the number of seeds within which each bug must be found.
const seeds = 100

// build builds this package as a guest for an engine, or skips the test.
func build(t *testing.T, kind engine.Kind) *engine.Guest {
	t.Helper()
	if testing.Short() {
		t.Skip("builds a guest")
	}
	if kind == engine.Native {
		if chosen, note, err := engine.Choose(""); err != nil || chosen != kind {
			peer.Skip(t, "native engine", fmt.Sprint(note, err))
		}
	}
	g, err := engine.Build(t.Context(), engine.Config{Engine: kind, Package: "./sim/internal/selftest", Dir: root})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := g.Close(); err != nil {
			t.Error(err)
		}
	})
	return g
}

// run runs a guest once. Like output, it may be called from any goroutine.
func run(t *testing.T, g *engine.Guest, p engine.Params) engine.Result {
	t.Helper()
	p.Stdout = filepath.Join(t.TempDir(), "stdout")
	r, err := g.Run(t.Context(), p)
	if err != nil {
		t.Error(err)
	}
	return r
}

// output runs a guest that must succeed and returns its output.
func output(t *testing.T, g *engine.Guest, p engine.Params) []byte {
	t.Helper()
	r := run(t, g, p)
	if broken := r.Broken(); broken != "" {
		t.Errorf("%s, seed %d: %s\n%s", p.Scenario, p.Seed, broken, r.Stderr)
	}
	out, err := os.ReadFile(r.Stdout)
	if err != nil {
		t.Error(err)
	}
	return out
}

// TestNativeFindsBugs checks that some seeds, but not all, trigger each planted bug.
func TestNativeFindsBugs(t *testing.T) {
	g := build(t, engine.Native)
	for bug := range bugs {
		found := 0
		for seed := range uint64(seeds) {
			if bytes.HasPrefix(output(t, g, engine.Params{Scenario: bug, Seed: seed}), []byte("found")) {
				found++
			}
		}
		t.Logf("%s: %d of %d seeds", bug, found, seeds)
		if found == 0 || found == seeds {
			t.Errorf("%s was found by %d of %d seeds", bug, found, seeds)
		}
	}
}

// TestWasmFindsBugs stops at the first seed that triggers each bug, because wasm runs are slow.
func TestWasmFindsBugs(t *testing.T) {
	g := build(t, engine.Wasm)
	for bug := range bugs {
		found, tries := false, 0
		for ; tries < seeds && !found; tries++ {
			found = bytes.HasPrefix(output(t, g, engine.Params{Scenario: bug, Seed: uint64(tries)}), []byte("found"))
		}
		t.Logf("%s: %v after %d seeds", bug, found, tries)
		if !found {
			t.Errorf("%s was not found by %d seeds", bug, tries)
		}
	}
}

// TestNativeRepeats checks that a seed produces identical output when it runs alone or concurrently
// with another seed on a busy host, with different directories and environments.
func TestNativeRepeats(t *testing.T) {
	repeats(t, build(t, engine.Native), "", 20)
}

// TestWasmRepeats is a shorter version of TestNativeRepeats for the wasm engine.
func TestWasmRepeats(t *testing.T) {
	repeats(t, build(t, engine.Wasm), "steps=200", 3)
}

func repeats(t *testing.T, g *engine.Guest, options string, times int) {
	run := func(seed uint64) []byte {
		p := engine.Params{Scenario: "churn", Seed: seed, Options: options}
		return output(t, g, p)
	}
	first, other := run(1), run(2)
	if bytes.Equal(first, other) {
		t.Error("two seeds give the same output")
	}
	stop := burn()
	defer stop()
	for i := range times - 1 {
		t.Setenv("MOLDAU_SELFTEST_NOISE", strings.Repeat("x", 37*i))
		t.Chdir(t.TempDir())
		beside := make(chan []byte)
		go func() { beside <- run(2) }()
		for seed, same := range map[uint64][2][]byte{1: {first, run(1)}, 2: {other, <-beside}} {
			if line, a, b := difference(same[0], same[1]); line > 0 {
				t.Fatalf("seed %d, run %d: line %d is\n%s\nand was\n%s", seed, i+2, line, b, a)
			}
		}
	}
}

// TestLayout checks that, on the native engine, the memory layout affects only the order of maps
// with pointer keys, even across garbage collections.
func TestLayout(t *testing.T) {
	g := build(t, engine.Native)
	churn := func(options string) []byte {
		return output(t, g, engine.Params{Scenario: "churn", Seed: 5, Options: options})
	}
	first := churn("places=off ballast=0")
	for ballast := 1; ballast < 6; ballast++ {
		out := churn(fmt.Sprint("places=off ballast=", ballast))
		if line, a, b := difference(first, out); line > 0 {
			t.Fatalf("ballast %d: line %d is\n%s\nand was\n%s", ballast, line, b, a)
		}
	}
	if bytes.Equal(churn("ballast=0"), churn("ballast=1")) {
		t.Error("the ballast does not change the layout, so this test proves nothing")
	}
}

// burn keeps a CPU busy until stop is called.
func burn() (stop func()) {
	var done atomic.Bool
	go func() {
		for !done.Load() {
		}
	}()
	return func() { done.Store(true) }
}

// difference returns the first line, counting from 1, in which two outputs differ. It returns 0 if
// they are equal.
func difference(a, b []byte) (line int, inA, inB string) {
	if bytes.Equal(a, b) {
		return 0, "", ""
	}
	la, lb := strings.Split(string(a), "\n"), strings.Split(string(b), "\n")
	for i := range min(len(la), len(lb)) {
		if la[i] != lb[i] {
			return i + 1, la[i], lb[i]
		}
	}
	return min(len(la), len(lb)) + 1, "", ""
}

// TestGuestSeesNothing checks that a guest's view of its environment depends neither on the
// caller's environment nor on that of its own process.
func TestGuestSeesNothing(t *testing.T) {
	for _, kind := range []engine.Kind{engine.Native, engine.Wasm} {
		g := build(t, kind)
		t.Setenv("MOLDAU_SELFTEST_NOISE", "1")
		out := string(output(t, g, engine.Params{
			Scenario: "see", Seed: 1 << 63, Duration: time.Minute, Options: "a=b", Dir: t.TempDir(), Beside: []string{"MOLDAU_NOISE=2", "PATH=/bin"},
		}))
		for _, want := range []string{
			"1 guest\n", "executable \"\"\n", "SIM_SEED=09223372036854775808\n", "SIM_DURATION_MS=0000060000\n",
			"SIM_OPTIONS=a=b" + strings.Repeat(" ", engine.OptionsBytesMax-len("a=b")) + "\n",
		} {
			if !strings.Contains(out, want) {
				t.Errorf("%v: %q is missing in\n%s", kind, want, out)
			}
		}
		if strings.Contains(out, "NOISE") || strings.Contains(out, "PATH") {
			t.Errorf("%v: the guest sees the host's environment:\n%s", kind, out)
		}
	}
}

// TestCover checks that an instrumented guest writes its counters to the given directory.
func TestCover(t *testing.T) {
	peer.Heavy(t) // builds two instrumented guests
	for _, kind := range []engine.Kind{engine.Native, engine.Wasm} {
		g, err := engine.Build(t.Context(), engine.Config{Engine: kind, Package: "./sim/internal/selftest", Dir: root, Cover: []string{"./sim/..."}})
		if errors.Is(err, overlay.ErrUnknownToolchain) {
			continue
		} else if err != nil {
			t.Fatal(err)
		}
		dir := t.TempDir()
		output(t, g, engine.Params{Scenario: "start-order", CoverDir: dir})
		percent, err := exec.Command("go", "tool", "covdata", "func", "-i="+dir).CombinedOutput()
		if err != nil || !regexp.MustCompile(`bugs\.go:\d+:\s+startOrder\s+100\.0%`).Match(percent) {
			t.Errorf("%v: %v\n%s", kind, err, percent)
		}
	}
}

// TestBadEndings checks that a guest that hangs, crashes or exceeds a limit is broken and reports
// its stack.
func TestBadEndings(t *testing.T) {
	const wall = 3 * time.Second
	both := []engine.Kind{engine.Native, engine.Wasm}
	cases := []struct {
		params  engine.Params
		on      []engine.Kind
		ending  engine.Ending
		exit    int
		message string
	}{
		{engine.Params{Scenario: "spin", WallLimit: wall}, both[:1], engine.OverTime, 2, "main.spin"},
		{engine.Params{Scenario: "spin", WallLimit: wall}, both[1:], engine.OverTime, 125, "main.spin"},
		{engine.Params{Scenario: "idle", WallLimit: wall}, both[:1], engine.OverTime, 2, "main.idle"},
		{engine.Params{Scenario: "idle", WallLimit: wall}, both[1:], engine.OverTime, 125, "main.idle"},
		{engine.Params{Scenario: "poll", WallLimit: wall}, both[:1], engine.OverTime, 2, "main.poll"},
		{engine.Params{Scenario: "poll", WallLimit: wall}, both[1:], engine.OverTime, 125, "main.poll"},
		{engine.Params{Scenario: "spin", CPULimit: time.Second}, both[:1], engine.OverTime, 2, "main.spin"},
		{engine.Params{Scenario: "spin", CPULimit: 5 * time.Second}, both[1:], engine.OverTime, 125, "main.spin"},
		{engine.Params{Scenario: "poll", CPULimit: 5 * time.Second}, both[1:], engine.OverTime, 125, "main.poll"},
		{engine.Params{Scenario: "deadlock"}, both, engine.Exited, 2, "all goroutines are asleep - deadlock!"},
		{engine.Params{Scenario: "panic"}, both, engine.Exited, 2, "panic: planted"},
		{engine.Params{Scenario: "give-up"}, both, engine.Exited, 3, "planted"},
		{engine.Params{Scenario: "hoard", Memory: 256 << 20}, both, engine.OverMemory, 2, "main.hoard"},
		{engine.Params{Scenario: "recurse", Memory: 256 << 20}, both[:1], engine.OverMemory, 2, "main.recurse"},
		{engine.Params{Scenario: "flood", StdoutMax: 1 << 20}, both, engine.OverOutput, 3, "write /dev/stdout: "},
		{engine.Params{Scenario: "unknown"}, both, engine.Exited, 1, "unknown scenario"},
	}
	for _, kind := range both {
		g := build(t, kind)
		for _, c := range cases {
			if !slices.Contains(c.on, kind) {
				continue
			}
			t.Run(fmt.Sprint(kind, " ", c.params.Scenario), func(t *testing.T) {
				before := c.params
				before.Scenario = "nothing"
				output(t, g, before) // so that the wasm worker is a reused one
				r := run(t, g, c.params)
				if r.Broken() == "" || r.Ending != c.ending || r.Exit != c.exit || !strings.Contains(r.Stderr, c.message) {
					t.Errorf("%q, ending %v, status %d, wants %v, %d, %q in\n%s", r.Broken(), r.Ending, r.Exit, c.ending, c.exit, c.message, r.Stderr)
				}
			})
		}
	}
}

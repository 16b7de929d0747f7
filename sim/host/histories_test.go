package main

import (
	"os"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/sim/internal/engine"
	"github.com/moldau/moldau/sim/plant"
)

const (
	historyDuration = 30 * time.Second // duration of the clients and faults
	historySeeds    = 200              // per incident; most need one seed, and Raft's figure 8 about 40
)

// TestHistories checks that each incident from a real system reappears when its protection is
// removed, and that the same seed passes otherwise. One guest serves all incidents whose rules can
// be disabled by options. Each other incident needs its own guest, which takes a minute to build.
// HISTORIES=all runs all of those too, and HISTORIES=N runs one of them, in rotation.
func TestHistories(t *testing.T) {
	if os.Getenv("HISTORIES") == "" {
		peer.Heavy(t) // builds a guest in which rules can be disabled
	}
	kind := nativeEngine(t)
	sound := historyRunner(t, kind, nil)
	chosen := chosenHistories(t)
	for _, p := range plant.Histories() {
		t.Run(p.Scenario, func(t *testing.T) {
			if len(p.Edits) > 0 && !slices.Contains(chosen, p.Name) {
				peer.LeaveOut(t, "a guest of its own", "with HISTORIES=all, and by make plants")
			}
			t.Parallel()
			r := sound
			if len(p.Edits) > 0 {
				files, err := p.Files(root)
				must(t, err)
				r = historyRunner(t, kind, files)
			}
			reproduces(t, sound, r, p)
		})
	}
}

// chosenHistories returns the plant names of the selected incidents that need their own guest.
func chosenHistories(t *testing.T) (own []string) {
	for _, p := range plant.Histories() {
		if len(p.Edits) > 0 {
			own = append(own, p.Name)
		}
	}
	want := os.Getenv("HISTORIES")
	switch want {
	case "":
		return nil
	case "all":
		return own
	}
	n, err := strconv.ParseUint(want, 10, 32)
	if err != nil {
		t.Fatalf("HISTORIES=%s: want all, or a number", want)
	}
	return []string{own[n%uint64(len(own))]}
}

// root is the relative path of the module root.
const root = "../.."

// historyRunner returns a runner for a guest in which some files are replaced.
func historyRunner(t *testing.T, kind engine.Kind, files map[string][]byte) *runner {
	return testRunner(t, engine.Config{Engine: kind, Replace: files, Tags: []string{"explore"}})
}

// nativeEngine returns the native engine, or skips the test if the toolchain has none.
func nativeEngine(t *testing.T) engine.Kind {
	kind, note, err := engine.Choose("")
	must(t, err)
	if note != "" {
		peer.Skip(t, "native engine", "the seeds are its own; "+note)
	}
	return kind
}

// testRunner builds the simulator's guest with c, and returns its runner.
func testRunner(t *testing.T, c engine.Config) *runner {
	c.Package, c.Dir = guestPackage, root
	r, err := buildRunner(t.Context(), &options{out: t.TempDir(), events: eventsMaxDefault, reads: readsMaxDefault, jobs: 1}, c)
	must(t, err)
	t.Cleanup(r.close)
	return r
}

// reproduces searches for a seed that reproduces an incident.
func reproduces(t *testing.T, sound, r *runner, p plant.Plant) {
	h := plantHunt{plant: p, without: sound.run}
	for seed := range uint64(historySeeds) {
		x, err := r.run(t.Context(), job{seed: seed + 1, scenario: p.Scenario, duration: historyDuration, options: p.Options("")})
		must(t, err)
		must(t, h.take(t.Context(), x))
		if h.found != nil {
			t.Log(h.text())
			break
		}
	}
	if h.found == nil || len(h.before) > 0 {
		t.Errorf("%s: %s", p.Options(""), h.text())
	}
}

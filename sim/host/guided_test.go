package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/moldau/moldau/sim/internal/engine"
	"github.com/moldau/moldau/sim/internal/harness"
	"github.com/moldau/moldau/sim/internal/search"
)

// A guided search saves what it has learned, and the next search continues with that.
func TestGuidedSearchResumes(t *testing.T) {
	if testing.Short() {
		t.Skip("builds a guest")
	}
	t.Chdir(root)
	dir := t.TempDir()
	const hunt = "hunt -scenario mixed -duration 3s -budget 1ns -jobs 1 -options faults=none"
	runHost(t, dir, hunt, exitOK, ": 0 kept plans in")
	runHost(t, dir, hunt, exitOK, ": 1 kept plans in")
	_, err := os.Stat(filepath.Join(dir, corpusName))
	if err == nil {
		t.Error("a search with options has written the corpus of the searches without them")
	}
	writeFile(t, "", (&options{out: dir, guest: "faults=none"}).corpusPath(), "{")
	runHost(t, dir, hunt, exitBroken, "delete the file")
}

func TestSearchOptions(t *testing.T) {
	t.Chdir(root)
	if o := parsed(t, "-scenario", "all", "-plant", "ack-before-sync"); len(o.scenarios) != 1 {
		t.Error("make hunt with a plant does not use the plant's scenario")
	}
	runHost(t, t.TempDir(), "hunt -budget 5", exitBroken, "with a unit")
	runHost(t, t.TempDir(), "regressions -only kafka-13207 -options ending=safety", exitBroken, "only nudge")
	runHost(t, t.TempDir(), "regressions -only kafka-13207 -duration 30s", exitBroken, "only nudge")
}

func TestReplayHasFeaturesOnlyWhereTheyApply(t *testing.T) {
	r := runner{o: &options{events: eventsMaxDefault, reads: readsMaxDefault}, guest: &engine.Guest{}}
	for name, want := range map[string]string{"everything": `OPTIONS="features=-tiering faults=none"`, "cluster": `OPTIONS="faults=none"`} {
		got := r.replay(&outcome{job: job{scenario: name, duration: durationDefault, options: "features=-tiering faults=none"}})
		if !strings.HasSuffix(got, want) {
			t.Errorf("%s does not end with %s", got, want)
		}
	}
}

// Only the sample selects the marks, and the ratio is per CPU time.
func TestComparison(t *testing.T) {
	rare, common, never := harness.StatePrefix+"rare", harness.StatePrefix+"common", harness.StatePrefix+"never"
	sample := &search.Tally{Reached: map[string]int{rare: 1, common: 9}}
	blind := &search.Tally{CPUSeconds: 60, Reached: map[string]int{rare: 2, common: 1}}
	guided := &search.Tally{CPUSeconds: 120, Reached: map[string]int{rare: 14, common: 99, never: 5}}
	var out strings.Builder
	writeComparison(&out, []string{common, never, rare}, sample, blind, guided)
	wantTexts(t, out.String(), "rare: blind 2, guided 14", "missed by the sample: 1 marks 5 times", "3.5 times as often")
}

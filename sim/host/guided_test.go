package main

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/moldau/moldau/sim/engine"
	"github.com/moldau/moldau/sim/internal/search"
	"github.com/moldau/moldau/sim/scenario"
)

// A guided search saves what it has learned, and the next search continues with that.
func TestGuidedSearchResumes(t *testing.T) {
	if testing.Short() {
		t.Skip("builds a guest")
	}
	t.Chdir(root)
	dir := t.TempDir()
	hunt := func(want int) string {
		var out bytes.Buffer
		args := append(strings.Fields("hunt -scenario mixed -duration 3s -budget 1ns -jobs 1 -options faults=none -out"), dir)
		if status := host(t.Context(), args, &out, &out); status != want {
			t.Fatalf("status %d, want %d\n%s", status, want, &out)
		}
		return out.String()
	}
	for _, want := range []string{": 0 kept plans in", ": 1 kept plans in"} {
		if out := hunt(exitOK); !strings.Contains(out, want) {
			t.Errorf("want %q in\n%s", want, out)
		}
	}
	_, err := os.Stat(filepath.Join(dir, corpusName))
	if err == nil {
		t.Error("a search with options has written the corpus of the searches without them")
	}
	err = os.WriteFile((&options{out: dir, guest: "faults=none"}).corpusPath(), []byte("{"), 0o600)
	if out := hunt(exitBroken); err != nil || !strings.Contains(out, "delete the file") {
		t.Errorf("a corrupt corpus: %v\n%s", err, out)
	}
}

func TestSearchOptions(t *testing.T) {
	t.Chdir(root)
	o, err := parseOptions(strings.Fields("-scenario all -plant ack-before-sync"), io.Discard)
	if err != nil || len(o.scenarios) != 1 {
		t.Errorf("make hunt with a plant does not use the plant's scenario: %v", err)
	}
	for args, want := range map[string]string{
		"hunt -budget 5": "with a unit",
		"regressions -only kafka-13207 -options ending=safety": "only nudge",
		"regressions -only kafka-13207 -duration 30s":          "only nudge",
	} {
		var out bytes.Buffer
		status := host(t.Context(), append(strings.Fields(args), "-out", t.TempDir()), &out, &out)
		if status != exitBroken || !strings.Contains(out.String(), want) {
			t.Errorf("%s: status %d, want %q in\n%s", args, status, want, &out)
		}
	}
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
	rare, common, never := scenario.StatePrefix+"rare", scenario.StatePrefix+"common", scenario.StatePrefix+"never"
	sample := &search.Tally{Reached: map[string]int{rare: 1, common: 9}}
	blind := &search.Tally{CPUSeconds: 60, Reached: map[string]int{rare: 2, common: 1}}
	guided := &search.Tally{CPUSeconds: 120, Reached: map[string]int{rare: 14, common: 99, never: 5}}
	var out strings.Builder
	writeComparison(&out, []string{common, never, rare}, sample, blind, guided)
	for _, want := range []string{"rare: blind 2, guided 14", "missed by the sample: 1 marks 5 times", "3.5 times as often"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("want %q in\n%s", want, &out)
		}
	}
}

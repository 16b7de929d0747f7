package main

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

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
	err := os.WriteFile(filepath.Join(dir, corpusName), []byte("{"), 0o600)
	if out := hunt(exitBroken); err != nil || !strings.Contains(out, "delete the file") {
		t.Errorf("a corrupt corpus: %v\n%s", err, out)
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

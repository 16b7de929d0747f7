package main

import (
	"strings"
	"testing"

	"github.com/moldau/moldau/sim/internal/setup"
)

func TestSweepReportsMissingPairs(t *testing.T) {
	var p pairs
	offered := []string{"a", "b", "c"}
	p.add(&setup.Summary{Offered: offered, Features: []string{"b", "c"}})
	p.add(&setup.Summary{Offered: offered, Features: []string{"a"}})
	p.add(&setup.Summary{Features: offered}) // not a generated run
	var out strings.Builder
	p.report(&out)
	if want := "pairs of features: 1 of 3 combined\n  not combined: a with b, c\n"; out.String() != want {
		t.Errorf("got %q, want %q", out.String(), want)
	}
}

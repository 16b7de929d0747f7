package main

import (
	"strings"
	"testing"

	"github.com/moldau/moldau/sim/internal/bounds"
	"github.com/moldau/moldau/sim/internal/harness"
)

func TestSweepListsUnreachedMarks(t *testing.T) {
	sweep := newTally()
	sweep.marks[harness.StatePrefix+"cleaner.key-map-full"] = 1
	var out strings.Builder
	sweep.reportMarks(&out, "../..")
	text := out.String()
	if !strings.HasPrefix(text, "rare states: 1 of ") || strings.Contains(text, "cleaner.key-map-full") || !strings.Contains(text, "not reached: txn.timed-out (broker/coordinator/txn/machine.go:") {
		t.Errorf("unexpected report:\n%s", text)
	}
}

func TestUnknownBoundIsRejected(t *testing.T) {
	option, err := bounds.Parse("txn.held:1,-txn.hold")
	must(t, err)
	if err := checkBounds(option, "../.."); err == nil || !strings.HasPrefix(err.Error(), `unknown bound "txn.hold"`) {
		t.Errorf("got %v, want an error that names txn.hold", err)
	}
}

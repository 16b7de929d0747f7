package scenario_test

import (
	"slices"
	"testing"
	"time"

	"github.com/moldau/moldau/linearizability"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/scenario"
)

// TestIncompleteHistory removes each kind of record that the checkers need from a history. An
// incomplete history must not pass.
func TestIncompleteHistory(t *testing.T) {
	s, err := scenario.Find("leader-isolated")
	if err != nil {
		t.Fatal(err)
	}
	h := record(t, s, 1, 10*time.Second)
	if h == nil {
		return
	}
	if report := linearizability.Check(h, linearizability.Options{}); len(report.Verdicts) > 0 {
		t.Fatalf("the history as it is: %s", report.String())
	}
	for _, kind := range []history.EventKind{history.EventHealed, history.EventCleanStop, history.EventReplica, history.EventAvailable} {
		lacks := *h
		lacks.Events = slices.DeleteFunc(slices.Clone(h.Events), func(e history.Event) bool { return e.Kind == kind })
		broken(t, string(kind), &lacks)
	}
	for _, kind := range []history.Kind{history.KindScan, history.KindRaftLog, history.KindMetadataImage, history.KindSessionFetch} {
		lacks := *h
		lacks.Ops = slices.DeleteFunc(slices.Clone(h.Ops), func(op history.Op) bool { return op.Kind == kind })
		broken(t, string(kind), &lacks)
	}
}

func broken(t *testing.T, kind string, h *history.History) {
	t.Helper()
	if report := linearizability.Check(h, linearizability.Options{}); report.Verdict().Status != linearizability.StatusBroken {
		t.Errorf("without %s: %s", kind, report.String())
	}
}

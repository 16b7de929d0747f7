package core

import (
	"slices"
	"testing"

	"github.com/moldau/moldau/broker/partition/coord"
)

// TestBatchesSplitAtCheckpoints checks that a new batch starts only if the current batch is full, and
// only at the latest checkpoint. In a script, r is a record and | is a checkpoint. Three records fit
// into a batch.
func TestBatchesSplitAtCheckpoints(t *testing.T) {
	rec := coord.Record{Value: make([]byte, coord.BatchBytesMin)}
	limit := coord.BatchSize([]coord.Record{rec, rec, rec})
	for script, want := range map[string][]int{
		"r|r|r":         nil,
		"r|r|r|r":       {3},
		"r|r|rr":        {2},
		"r|rrr|r":       {1, 4},
		"r|r|r|r|r|r|r": {3, 6},
		"|rrrr":         nil,
	} {
		s := Step{MaxMessageBytes: limit}
		s.Begin(coord.Times{}, nil)
		for _, op := range script {
			if op == '|' {
				s.Checkpoint()
			} else {
				s.Record(rec)
			}
		}
		if s.WithinLimit() != (script != "|rrrr") || s.HasRoom(0) != (script == "r|r|r") || s.HasRoom(1) {
			t.Errorf("%s: within the limit: %t, has room: %t", script, s.WithinLimit(), s.HasRoom(0))
		}
		if got := s.End().Splits; !slices.Equal(got, want) {
			t.Errorf("%s: batches start at %v, want %v", script, got, want)
		}
	}
}

// TestUnfinishedJobDelaysLaterJobs checks that deferred jobs complete in order.
func TestUnfinishedJobDelaysLaterJobs(t *testing.T) {
	var s Step
	calls := ""
	s.Defer(func() bool { calls += "a"; return len(calls) == 2 })
	s.Defer(func() bool { calls += "b"; return true })
	for i, want := range []string{"a", "aab", "aab"} {
		if s.RunJobs(); calls != want || s.HasJobs() != (i == 0) {
			t.Errorf("run %d: calls %q, jobs remain: %t", i, calls, s.HasJobs())
		}
	}
}

package api

import "testing"

// A directory counts as stalled if it releases nothing during a long wait, and recovers with the
// next release.
func TestStallDetection(t *testing.T) {
	budget := &newDirBudgets(4*frameShare, 0).frames
	batch := make([]byte, 1)
	for budget.tryAdd(batch) {
	}
	if budget.bytes != 4 {
		t.Errorf("%d bytes were admitted, want 4", budget.bytes)
	}
	budget.add(batch)
	before, _ := budget.progress()
	budget.TakeBack(batch)
	budget.waited(before)
	now, stalled := budget.progress()
	if !budget.full() || stalled {
		t.Errorf("a slow directory is full: %t, stalled: %t", budget.full(), stalled)
	}
	if budget.waited(now); !budget.stalled {
		t.Error("a directory that released nothing is not reported as stalled")
	}
	if budget.TakeBack(batch); budget.stalled {
		t.Error("a directory that made progress is reported as stalled")
	}
}

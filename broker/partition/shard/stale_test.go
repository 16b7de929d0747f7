package shard

import "testing"

// TestStaleWatchIsDropped checks that a watch from an earlier fetch of the connection neither
// counts for the next fetch nor wakes it.
func TestStaleWatchIsDropped(t *testing.T) {
	w := NewFetchWait()
	w.Arm(1, 10)
	h := &Handle{}
	h.watchers.put(watcher{wait: w, use: w.use.Load()})
	w.Arm(1, 10)
	h.grown() // h has no state machine, which a valid watch would call
	if len(h.watchers.list) != 0 || w.Grown() || w.sum.Load() != 0 {
		t.Errorf("%d watches left, grown %v, sum %d", len(h.watchers.list), w.Grown(), w.sum.Load())
	}
}

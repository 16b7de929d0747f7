package shard

import (
	"math/rand/v2"
	"testing"
)

// TestWatchersAreFoundByTheirWaits checks that the index stays consistent while watchers are added
// and removed.
func TestWatchersAreFoundByTheirWaits(t *testing.T) {
	var ws watchers
	waits := make([]FetchWait, 8)
	here := make(map[*FetchWait]uint64)
	rng := rand.New(rand.NewPCG(1, 1))
	for step := range uint64(1000) {
		wait := &waits[rng.IntN(len(waits))]
		if rng.IntN(2) == 0 {
			ws.drop(wait)
			delete(here, wait)
		} else {
			ws.put(watcher{wait: wait, use: step})
			here[wait] = step
		}
		if len(ws.list) != len(here) || len(ws.at) != len(here) {
			t.Fatalf("step %d: %d watchers at %d places, want %d", step, len(ws.list), len(ws.at), len(here))
		}
		for i, w := range ws.list {
			if use, known := here[w.wait]; !known || use != w.use || ws.at[w.wait] != i {
				t.Fatalf("step %d: at %d is the watcher of use %d, want %d at %d", step, i, w.use, use, ws.at[w.wait])
			}
		}
	}
}

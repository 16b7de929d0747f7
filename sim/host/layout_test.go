package main

import (
	"testing"
	"time"

	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/sim/internal/engine"
)

// TestRunsDoNotDependOnAddresses compares two guests whose functions are linked in different orders. If
// addresses affect a run, then any edit changes it, and a replay cannot confirm a fix.
func TestRunsDoNotDependOnAddresses(t *testing.T) {
	peer.Heavy(t)
	kind := nativeEngine(t)
	plain := testRunner(t, engine.Config{Engine: kind})
	shuffled := testRunner(t, engine.Config{Engine: kind, Layout: 5})
	if plain.guest.Hash == shuffled.guest.Hash {
		t.Fatal("the two guests are identical")
	}
	for seed := range uint64(16) {
		j := job{seed: seed + 1, scenario: "everything", duration: 20 * time.Second}
		run := func(r *runner) *outcome {
			x, err := r.once(t.Context(), j, 1)
			must(t, err)
			return x
		}
		x, err := both(run(plain), run(shuffled))
		must(t, err)
		if x.broken != "" {
			t.Errorf("seed %d: %s", j.seed, x.broken)
		}
	}
}

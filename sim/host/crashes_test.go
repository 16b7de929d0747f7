package main

import (
	"testing"
	"time"

	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/sim/internal/engine"
)

// TestHundredsOfCrashes crashes hundreds of processes in one guest, under load and at random calls,
// including power losses. The guest's memory must not grow. The wasm engine runs only a few dozen
// crashes.
func TestHundredsOfCrashes(t *testing.T) {
	if testing.Short() {
		t.Skip("builds a guest")
	}
	for _, c := range []struct {
		kind     engine.Kind
		duration time.Duration
		least    int64
	}{
		{engine.Native, 6 * time.Minute, 300},
		{engine.Wasm, 45 * time.Second, fewEnds},
	} {
		t.Run(c.kind.String(), func(t *testing.T) {
			if c.kind == engine.Wasm {
				peer.Heavy(t)
			} else {
				nativeEngine(t)
			}
			r := testRunner(t, engine.Config{Engine: c.kind})
			done, err := r.run(t.Context(), job{seed: 1, scenario: "repeated-crashes", duration: c.duration})
			must(t, err)
			if done.status() != exitOK {
				t.Fatal(r.explain(done))
			}
			marks := done.output.done.Marks
			if ended := marks["process.kill"] + marks["process.power loss"]; ended < c.least {
				t.Errorf("%d processes ended, want %d", ended, c.least)
			}
		})
	}
}

// fewEnds is the minimum number of crashes in a short run. It exceeds the number before the first
// memory measurement.
const fewEnds = 31

package main

import (
	"bytes"
	"errors"
	"testing"
	"time"

	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/sim/engine"
	"github.com/moldau/moldau/sim/overlay"
)

// TestHundredsOfCrashes crashes hundreds of processes in one guest, under load and at random calls,
// including power losses. The guest's memory must not grow. The wasm engine runs only a few dozen
// crashes.
func TestHundredsOfCrashes(t *testing.T) {
	if testing.Short() {
		t.Skip("builds a guest")
	}
	t.Chdir("../..") // the guest is built from the module's root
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
			}
			o := &options{out: t.TempDir(), jobs: 1, events: eventsMaxDefault, reads: readsMaxDefault}
			var out bytes.Buffer
			r, err := newRunner(t.Context(), o, c.kind.String(), &out)
			if errors.Is(err, overlay.ErrUnknownToolchain) {
				peer.Skip(t, "native engine", err.Error())
			}
			if err != nil {
				t.Fatal(err)
			}
			defer r.close()
			done, err := r.run(t.Context(), job{seed: 1, scenario: "repeated-crashes", duration: c.duration})
			if err != nil {
				t.Fatal(err)
			}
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

package main

import (
	"context"
	"regexp"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/sim/internal/scenario"
	"github.com/moldau/moldau/sim/plant"
)

func TestListPlants(t *testing.T) {
	names := strings.Fields(runHost(t, t.TempDir(), "plants -names", exitOK))
	if len(names) != len(plant.All()) || names[0] != plant.All()[0].Name {
		t.Error(names)
	}
}

func TestConditionsOfPlantsAreValid(t *testing.T) {
	for _, p := range plant.All() {
		changes, err := scenario.ParseOptions(p.Conditions)
		if err == nil && strings.Contains(p.Conditions, "bounds=") {
			err = checkBounds(changes.Bounds, root)
		}
		if err != nil {
			t.Errorf("plant %s: %v", p.Name, err)
		}
	}
}

// A bug without expected checkers is found by any failure that needs the bug.
func TestAnyFailureFindsPlantWithoutCheckers(t *testing.T) {
	const failsAnyway = 13
	h := plantHunt{plant: plant.Plant{Scenario: "mixed"}, without: func(_ context.Context, j job) (*outcome, error) {
		if j.seed == failsAnyway {
			return &outcome{job: j, broken: "it hung"}, nil
		}
		return &outcome{job: j}, nil
	}}
	for _, seed := range []uint64{failsAnyway, 14} {
		err := h.take(t.Context(), &outcome{job: job{seed: seed}, broken: "it hung"})
		if err != nil || (h.found == nil) != (seed == failsAnyway) {
			t.Errorf("seed %d: %s, %v", seed, h.text(), err)
		}
	}
}

// A bug that affects both the broker's encoding and its decoding of batches is detected, because
// the clients have an independent implementation of the format.
func TestMistakeMadeBothWays(t *testing.T) {
	peer.Heavy(t) // builds a guest
	nativeEngine(t)
	t.Chdir("../..") // guests are built from the module's root
	out := runHost(t, t.TempDir(), "plants -only format-of-its-own -seeds 1-10 -jobs 1", exitOK, "log-order corrupt")
	// The printed command replays the failure, and the same run passes without the bug.
	replay := regexp.MustCompile(`make sim SEED=(\d+) SCENARIO=topic-config-changes ENGINE=native PLANT=format-of-its-own DURATION=10s`).FindStringSubmatch(out)
	if replay == nil {
		t.Fatalf("the replay command is missing:\n%s", out)
	}
	for name, want := range map[string]int{"format-of-its-own": exitViolation, plant.None: exitOK} {
		runHost(t, t.TempDir(), "run -scenario topic-config-changes -duration 10s -plant "+name+" -seeds "+replay[1], want)
	}
}

package main

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/moldau/moldau/sim/internal/engine"
	"github.com/moldau/moldau/sim/internal/harness"
)

// TestCoreGuestOmitsLibraries protects the time of the first `make sim`.
func TestCoreGuestOmitsLibraries(t *testing.T) {
	list := exec.Command("go", "list", "-deps", "-tags", "moldau_sim,"+harness.CoreTag, guestPackage)
	list.Dir = root
	packages, err := list.CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, packages)
	}
	for _, library := range []string{"franz-go/pkg/kgo", "aws-sdk-go", "wazero", "moldau/moldau/internal/service"} {
		if strings.Contains(string(packages), library) {
			t.Errorf("the core guest imports %s: list the scenario in sim/internal/scenario/libraries.go", library)
		}
	}
}

// TestScenarioKeepsItsGuest checks that a run among others uses the same guest as its replay.
func TestScenarioKeepsItsGuest(t *testing.T) {
	r := runner{guest: &engine.Guest{}, core: &engine.Guest{}}
	if r.guestOf(job{scenario: "mixed"}) != r.core {
		t.Error("mixed does not run in the core guest")
	}
	if r.guestOf(job{scenario: "sql"}) != r.guest {
		t.Error("sql does not run in the full guest")
	}
}

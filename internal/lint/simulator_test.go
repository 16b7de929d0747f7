package lint_test

import (
	"path"
	"strings"
	"testing"
)

// simulatorLinesMax limits the size of a package below sim, without its tests.
const simulatorLinesMax = 6000

// Every feature adds scenarios, clients and checks, so these packages grow until a newcomer cannot read them.
func TestSimulatorPackagesAreSmall(t *testing.T) {
	lines := map[string]int{}
	for name, text := range trackedText(t) {
		if strings.HasPrefix(name, "sim/") && strings.HasSuffix(name, ".go") && !strings.HasSuffix(name, "_test.go") {
			lines[path.Dir(name)] += strings.Count(text, "\n")
		}
	}
	if len(lines) == 0 {
		t.Fatal("the simulator has no packages")
	}
	for dir, n := range lines {
		if n > simulatorLinesMax {
			t.Errorf("%s has %d lines: split it, so that it has at most %d", dir, n, simulatorLinesMax)
		}
	}
}

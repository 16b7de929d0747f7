package lint_test

import (
	"crypto/sha256"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/moldau/moldau/sim/plant"
)

const (
	allowancesPage = "docs/simulation-allowances.md"
	// unprovenFile lists the allowances that are older than the rule that each names a plant.
	unprovenFile = "testdata/unproven-allowances.txt"
)

// Each allowance can hide a bug. A planted bug shows that the checker still fires next to a new or widened one.
func TestAllowancesNameAPlant(t *testing.T) {
	listed, err := os.ReadFile(unprovenFile)
	if err != nil {
		t.Fatal(err)
	}
	unproven := strings.Split(strings.TrimSpace(string(listed)), "\n")
	header := ""
	for line := range strings.SplitSeq(trackedText(t)[allowancesPage], "\n") {
		cells := strings.Split(strings.Trim(line, "| "), " | ")
		switch {
		case !strings.HasPrefix(line, "| "):
			continue
		case cells[0] == "Code" || cells[0] == "Scenario":
			header = cells[0]
			continue
		}
		if header == "Scenario" { // no checker is involved in what a scenario avoids
			continue
		}
		name := strings.Trim(cells[len(cells)-1], "`")
		key := fmt.Sprintf("%.4x %s", sha256.Sum256([]byte(cells[0]+cells[1])), cells[0])
		planted := slices.ContainsFunc(plant.All(), func(p plant.Plant) bool { return p.Name == name })
		i := slices.Index(unproven, key)
		switch {
		case planted:
		case i >= 0:
			unproven = slices.Delete(unproven, i, i+1)
		default:
			t.Errorf("the allowance %s is new or has changed, so its last column must name a planted bug", cells[0])
		}
	}
	for _, key := range unproven {
		t.Errorf("remove this line from %s: %s", unprovenFile, key)
	}
}

package scenario

import (
	"os"
	"strings"
	"testing"
)

func TestCatalogueListsTheScenarios(t *testing.T) {
	page, err := os.ReadFile("../../CATALOGUE.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range Names() {
		if !strings.Contains(string(page), "\n| `"+name+"` | ") {
			t.Errorf("sim/CATALOGUE.md has no row for the scenario %s", name)
		}
	}
}

package lint

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

func TestArchitectureShowsTheLayers(t *testing.T) {
	page, err := os.ReadFile("../../docs/ARCHITECTURE.md")
	if err != nil {
		t.Fatal(err)
	}
	want := "| Layer | Packages |\n|---|---|\n"
	for _, l := range layers {
		want += fmt.Sprintf("| %s | `%s` |\n", l.name, strings.Join(l.packages, "`, `"))
		for _, dir := range l.packages {
			if _, err := os.Stat("../../" + dir); err != nil {
				t.Errorf("layer %s: %v", l.name, err)
			}
		}
	}
	if !strings.Contains(string(page), want+"\n") {
		t.Errorf("docs/ARCHITECTURE.md must contain this table:\n%s", want)
	}
}

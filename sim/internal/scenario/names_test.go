package scenario

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/moldau/moldau/sim/internal/fault"
)

func TestFormerNames(t *testing.T) {
	for _, n := range formerNames {
		if slices.Contains(Names(), n.former) {
			t.Errorf("a scenario reuses the name %s", n.former)
		}
		s, err := Find(n.former)
		if err != nil || s.Name != n.current {
			t.Errorf("%s selects %q, want %s: %v", n.former, s.Name, n.current, err)
		}
	}
}

// The harness turns checks on for lists of names. A former name in such a list would turn a check off.
func TestHarnessHasNoFormerName(t *testing.T) {
	paths, err := filepath.Glob("../harness/*.go")
	if err != nil || len(paths) == 0 {
		t.Fatalf("no source of the harness: %v", err)
	}
	files := token.NewFileSet()
	for _, path := range paths {
		file, err := parser.ParseFile(files, path, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for node := range ast.Preorder(file) {
			literal, ok := node.(*ast.BasicLit)
			if !ok {
				continue
			}
			text := strings.Trim(literal.Value, `"`)
			current := currentName(text)
			if current != text && !slices.Contains(fault.Names(), text) {
				t.Errorf("%s: %s is a former name of the scenario %s", files.Position(literal.Pos()), literal.Value, current)
			}
		}
	}
}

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

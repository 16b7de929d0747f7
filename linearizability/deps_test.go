package linearizability_test

import (
	"go/parser"
	"go/token"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// importable lists the allowed imports outside the standard library.
var importable = []string{
	"github.com/anishathalye/porcupine",
	"github.com/moldau/moldau/linearizability/history",
}

// TestImports checks that the checkers import only the standard library, porcupine and their own
// packages. The import rules in internal/lint cover only this repository's packages, whereas this
// test covers all imports.
func TestImports(t *testing.T) {
	files, err := filepath.Glob("*.go")
	if err != nil {
		t.Fatal(err)
	}
	more, err := filepath.Glob("history/*.go")
	if err != nil || len(files) < 10 || len(more) < 5 {
		t.Fatalf("%d and %d files: %v", len(files), len(more), err)
	}
	for _, name := range append(files, more...) {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.ImportsOnly)
		if err != nil {
			t.Fatal(err)
		}
		for _, spec := range file.Imports {
			path, err := strconv.Unquote(spec.Path.Value)
			if err != nil {
				t.Fatal(err)
			}
			standard := !strings.Contains(strings.Split(path, "/")[0], ".")
			if !standard && !slices.Contains(importable, path) {
				t.Errorf("%s imports %s: the checkers must not share code with the system under test", name, path)
			}
		}
	}
}

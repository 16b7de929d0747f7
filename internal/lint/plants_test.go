package lint_test

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/types"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/lint"
	"github.com/moldau/moldau/sim/plant"
)

// loadedImports resolves imports to the packages that lint.Load has read.
type loadedImports map[string]*types.Package

func (l loadedImports) Import(path string) (*types.Package, error) {
	if p := l[path]; p != nil {
		return p, nil
	}
	return nil, fmt.Errorf("no package of the repository imports %s", path)
}

// TestPlantedBugsCompile type-checks the packages of the combined guest, and those of each planted
// bug that needs a separate guest. Routine runs do not build those guests, so a rename would
// otherwise break them unnoticed.
func TestPlantedBugsCompile(t *testing.T) {
	source := load(t)
	imports := loadedImports{}
	for _, pkg := range source.Packages {
		for _, imported := range pkg.Types.Imports() {
			imports[imported.Path()] = imported
		}
	}
	combined := plant.Combine(root)
	const switchDir = "internal/mutantswitch" // exists only in the combined guest
	file, err := parser.ParseFile(source.Fset, "switch.go", combined.Files[switchDir+"/switch.go"], 0)
	if err != nil {
		t.Fatal(err)
	}
	delete(combined.Files, switchDir+"/switch.go")
	switchPath := lint.ModulePath + "/" + switchDir
	imports[switchPath], err = (&types.Config{Importer: imports}).Check(switchPath, source.Fset, []*ast.File{file}, nil)
	if err != nil {
		t.Fatal(err)
	}
	checkChanged(t, source, imports, "the combined guest", combined.Files)
	for _, p := range plant.All() {
		if combined.Omitted[p.Name] == nil {
			continue
		}
		changed, err := p.Files(root)
		if err != nil {
			t.Error(err)
			continue
		}
		checkChanged(t, source, imports, p.Name, changed)
	}
}

// checkChanged type-checks the packages that contain the changed files of a guest.
func checkChanged(t *testing.T, source *lint.Source, imports loadedImports, guest string, changed map[string][]byte) {
	for _, pkg := range source.Packages {
		files, affected := slices.Clone(pkg.Files), false
		for i, file := range files {
			name := path.Join(strings.TrimPrefix(pkg.Path, lint.ModulePath+"/"), filepath.Base(source.Fset.File(file.Pos()).Name()))
			if changed[name] == nil {
				continue
			}
			parsed, err := parser.ParseFile(source.Fset, name, changed[name], 0)
			if err != nil {
				t.Fatalf("%s: %v", guest, err)
			}
			files[i], affected = parsed, true
			delete(changed, name)
		}
		if affected {
			config := types.Config{Importer: imports, Error: func(err error) { t.Errorf("%s: %v", guest, err) }}
			_, _ = config.Check(pkg.Path, source.Fset, files, nil) // Error reports the errors
		}
	}
	for name := range changed {
		t.Errorf("%s: %s is not part of a loaded package", guest, name)
	}
}

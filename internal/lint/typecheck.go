package lint

import (
	"bytes"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"path/filepath"
	"strings"
)

// Build names packages and the configuration in which they must compile.
type Build struct {
	Dir      string // the directory of the module
	OS       string
	Arch     string
	Tags     string // separated by commas
	Patterns []string
}

// sourcePackage is the output of `go list -json` that TypeCheck needs.
type sourcePackage struct {
	ImportPath string
	Dir        string
	GoFiles    []string
	ImportMap  map[string]string // the standard library's vendored packages
	Error      *struct{ Err string }
}

// TypeCheck returns the compile errors of a build. It generates no code and skips the function
// bodies of other modules, so it takes seconds where the compiler takes minutes. It does not find the
// errors that only the assembler or the linker reports.
func TypeCheck(b Build) (problems []error, err error) {
	env := []string{"GOOS=" + b.OS, "GOARCH=" + b.Arch, "CGO_ENABLED=0", "GOWORK=off"}
	args := []string{"list", "-e", "-deps", "-tags=" + b.Tags, "-json=ImportPath,Dir,GoFiles,ImportMap,Error"}
	out, err := goCommand(b.Dir, env, append(args, b.Patterns...)...)
	if err != nil {
		return nil, err
	}
	c := typeChecker{
		fset:    token.NewFileSet(),
		sizes:   types.SizesFor("gc", b.Arch),
		checked: map[string]*types.Package{"unsafe": types.Unsafe},
	}
	// go list prints each package after its imports.
	for decoder := json.NewDecoder(bytes.NewReader(out)); ; {
		var p sourcePackage
		switch err := decoder.Decode(&p); {
		case err == io.EOF:
			return c.problems, nil
		case err != nil:
			return nil, fmt.Errorf("go list in %s: %w", b.Dir, err)
		case p.Error != nil:
			c.problems = append(c.problems, fmt.Errorf("%s: %s", p.ImportPath, p.Error.Err))
		case p.ImportPath != "unsafe":
			c.check(&p)
		}
	}
}

// typeChecker holds the packages of one build that have been checked.
type typeChecker struct {
	fset     *token.FileSet
	sizes    types.Sizes
	checked  map[string]*types.Package
	problems []error
}

func (c *typeChecker) check(p *sourcePackage) {
	var files []*ast.File
	for _, name := range p.GoFiles {
		file, err := parser.ParseFile(c.fset, filepath.Join(p.Dir, name), nil, parser.SkipObjectResolution)
		if err != nil {
			c.problems = append(c.problems, err)
			continue
		}
		files = append(files, file)
	}
	config := types.Config{
		Importer:         packageImporter{checked: c.checked, renamed: p.ImportMap},
		Sizes:            c.sizes,
		IgnoreFuncBodies: !strings.HasPrefix(p.ImportPath, ModulePath),
		Error:            func(err error) { c.problems = append(c.problems, err) },
	}
	// Errors are collected above.
	c.checked[p.ImportPath], _ = config.Check(p.ImportPath, c.fset, files, nil)
}

// packageImporter resolves the imports of one package.
type packageImporter struct {
	checked map[string]*types.Package
	renamed map[string]string
}

func (i packageImporter) Import(path string) (*types.Package, error) {
	if vendored := i.renamed[path]; vendored != "" {
		path = vendored
	}
	if p := i.checked[path]; p != nil {
		return p, nil
	}
	return nil, fmt.Errorf("%s is not available in this build", path)
}

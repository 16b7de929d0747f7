package mutant

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// listed is a package as the go command describes it.
type listed struct {
	ImportPath, Dir, Export string
	GoFiles                 []string
	DepOnly                 bool
	Module                  struct{ Path string }
}

// Load returns all mutants in the given directories of the module at root, and in their
// subdirectories.
func Load(ctx context.Context, root string, dirs []string) ([]Mutant, error) {
	args := []string{"list", "-trimpath", "-export", "-deps", "-json=ImportPath,Dir,Export,GoFiles,DepOnly,Module"}
	for _, dir := range dirs {
		args = append(args, "./"+dir+"/...")
	}
	out, err := goCommand(ctx, root, args...)
	if err != nil {
		return nil, err
	}
	exports, fset := map[string]string{}, token.NewFileSet()
	imports := importer.ForCompiler(fset, "gc", func(path string) (io.ReadCloser, error) { return os.Open(exports[path]) })
	var all []Mutant
	for list := json.NewDecoder(bytes.NewReader(out)); list.More(); { // a package follows its dependencies
		var p listed
		if err := list.Decode(&p); err != nil {
			return nil, err
		}
		exports[p.ImportPath] = p.Export
		dir := strings.TrimPrefix(p.ImportPath, p.Module.Path+"/")
		if p.DepOnly || slices.Contains(excludedPackages, dir) {
			continue
		}
		sources := map[string][]byte{}
		for _, name := range p.GoFiles {
			if sources[path.Join(dir, name)], err = os.ReadFile(filepath.Join(p.Dir, name)); err != nil {
				return nil, err
			}
		}
		mutants, err := findInPackage(fset, imports, p.ImportPath, sources)
		if err != nil {
			return nil, err
		}
		all = append(all, mutants...)
	}
	return all, nil
}

// findInPackage type-checks the files of a package, which are keyed by path, and returns their
// mutants.
func findInPackage(fset *token.FileSet, imports types.Importer, importPath string, sources map[string][]byte) ([]Mutant, error) {
	var files []*ast.File
	for _, name := range sortedKeys(sources) {
		file, err := parser.ParseFile(fset, name, sources[name], parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		files = append(files, file)
	}
	info := &types.Info{Types: map[ast.Expr]types.TypeAndValue{}, Defs: map[*ast.Ident]types.Object{}, Uses: map[*ast.Ident]types.Object{}}
	if _, err := (&types.Config{Importer: imports}).Check(importPath, fset, files, info); err != nil {
		return nil, err
	}
	f := &finder{info: info, equals: map[string]int{}}
	for _, file := range files {
		f.file = fset.File(file.Pos())
		if !ast.IsGenerated(file) && !excludedFile(path.Base(f.file.Name())) {
			f.findInFile(file, sources[f.file.Name()])
		}
	}
	return f.found, nil
}

// goCommand runs the go command in dir and returns its output.
func goCommand(ctx context.Context, dir string, args ...string) ([]byte, error) {
	cmd := exec.CommandContext(ctx, "go", args...)
	var stderr bytes.Buffer
	cmd.Dir, cmd.Stderr = dir, &stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("go %s: %w\n%s", args[0], err, &stderr)
	}
	return out, nil
}

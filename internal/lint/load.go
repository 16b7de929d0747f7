package lint

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// ModulePath is the path of the root module. It is a prefix of the other modules' paths.
const ModulePath = "github.com/moldau/moldau"

// Package is a package of this repository, without its tests. Each file for another platform or
// build tag gets a separate Package.
type Package struct {
	Path   string // import path
	Files  []*ast.File
	Info   *types.Info
	Types  *types.Package
	Errors []error // compile errors
}

// Source holds all loaded packages.
type Source struct {
	Fset     *token.FileSet
	Packages []*Package // sorted by path

	importer types.Importer
}

// Finding is a violation of a rule.
type Finding struct {
	Pos  token.Position
	Text string
}

func (f Finding) String() string {
	return fmt.Sprintf("%s:%d: %s", f.Pos.Filename, f.Pos.Line, f.Text)
}

// listed is the output of `go list -json` for one package.
type listed struct {
	ImportPath     string
	Dir            string
	Export         string
	GoFiles        []string
	IgnoredGoFiles []string // for other platforms and build tags
	DepOnly        bool
}

// Load reads the packages of the modules in dirs.
func Load(dirs ...string) (*Source, error) {
	s := &Source{Fset: token.NewFileSet()}
	exports := map[string]string{}
	var own []listed
	for _, dir := range dirs {
		packages, err := list(dir)
		if err != nil {
			return nil, err
		}
		for _, p := range packages {
			if p.Export != "" {
				exports[p.ImportPath] = p.Export
			}
			if !p.DepOnly && strings.HasPrefix(p.ImportPath, ModulePath) {
				own = append(own, p)
			}
		}
	}
	s.importer = importer.ForCompiler(s.Fset, "gc", func(path string) (io.ReadCloser, error) {
		if exports[path] == "" {
			return nil, fmt.Errorf("no export data for %s: it does not compile", path)
		}
		return os.Open(exports[path])
	})
	for _, p := range own {
		pkg := &Package{Path: p.ImportPath}
		for _, name := range p.GoFiles {
			file, err := s.parse(p.Dir, name)
			if err != nil {
				pkg.Errors = append(pkg.Errors, err)
				continue
			}
			pkg.Files = append(pkg.Files, file)
		}
		s.check(pkg)
		s.Packages = append(s.Packages, pkg)
		excludedFiles, err := s.excludedFiles(pkg, &p)
		if err != nil {
			return nil, err
		}
		s.Packages = append(s.Packages, excludedFiles...)
	}
	slices.SortStableFunc(s.Packages, func(a, b *Package) int { return strings.Compare(a.Path, b.Path) })
	return s, nil
}

func (s *Source) parse(dir, name string) (*ast.File, error) {
	return parser.ParseFile(s.Fset, filepath.Join(dir, name), nil, parser.ParseComments)
}

// excludedFiles returns a Package for each file of pkg that build constraints exclude on this host.
// Each file is checked together with the included files, and may redeclare their names. A file with
// a different package name is a standalone program.
func (s *Source) excludedFiles(pkg *Package, p *listed) (variants []*Package, err error) {
	for _, name := range p.IgnoredGoFiles {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		file, err := s.parse(p.Dir, name)
		if err != nil {
			return nil, err
		}
		if len(pkg.Files) > 0 && file.Name.Name != pkg.Files[0].Name.Name {
			continue
		}
		v := &Package{Path: pkg.Path, Files: append([]*ast.File{file}, pkg.Files...)}
		s.check(v)
		v.Files, v.Errors = v.Files[:1], nil
		variants = append(variants, v)
	}
	return variants, nil
}

// Planted loads one file as a whole package, so that a test can run a check on it. The file's first
// line gives the package's path: "// in: PATH".
func (s *Source) Planted(name string) (*Source, error) {
	file, err := parser.ParseFile(s.Fset, name, nil, parser.ParseComments)
	if err != nil {
		return nil, err
	}
	in, ok := strings.CutPrefix(file.Comments[0].List[0].Text, "// in: ")
	if !ok {
		return nil, fmt.Errorf("%s: the first line does not name the package", name)
	}
	pkg := &Package{Path: ModulePath + "/" + in, Files: []*ast.File{file}}
	s.check(pkg)
	return &Source{Fset: s.Fset, Packages: []*Package{pkg}, importer: s.importer}, errors.Join(pkg.Errors...)
}

// list runs go list for one module and all its imports.
func list(dir string) ([]listed, error) {
	args := []string{"list", "-e", "-deps", "-export", "-json=ImportPath,Dir,Export,GoFiles,IgnoredGoFiles,DepOnly", "./..."}
	for _, entry := range directIONames { // the planted files import these packages
		if !strings.Contains(entry.pkg, ".") {
			args = append(args, entry.pkg)
		}
	}
	out, err := goCommand(dir, nil, args...)
	if err != nil {
		return nil, err
	}
	var packages []listed
	for decoder := json.NewDecoder(bytes.NewReader(out)); ; {
		var p listed
		if err := decoder.Decode(&p); err == io.EOF {
			return packages, nil
		} else if err != nil {
			return nil, fmt.Errorf("go list in %s: %w", dir, err)
		}
		packages = append(packages, p)
	}
}

// goCommand runs the go command in dir with additional environment variables. Compile errors in
// packages are not reported as an error.
func goCommand(dir string, env []string, args ...string) ([]byte, error) {
	cmd := exec.Command("go", args...)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), env...)
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	var exit *exec.ExitError
	if err != nil && (len(out) == 0 || !errors.As(err, &exit)) {
		return nil, fmt.Errorf("go %s in %s: %w\n%s", args[0], dir, err, stderr.Bytes())
	}
	return out, nil
}

// check type-checks a parsed package.
func (s *Source) check(pkg *Package) {
	pkg.Info = &types.Info{
		Types:      map[ast.Expr]types.TypeAndValue{},
		Defs:       map[*ast.Ident]types.Object{},
		Uses:       map[*ast.Ident]types.Object{},
		Selections: map[*ast.SelectorExpr]*types.Selection{},
	}
	config := types.Config{
		Importer: s.importer,
		Error:    func(err error) { pkg.Errors = append(pkg.Errors, err) },
	}
	// Errors are collected above.
	pkg.Types, _ = config.Check(pkg.Path, s.Fset, pkg.Files, pkg.Info)
}

// finding returns a Finding at the position of node.
func (s *Source) finding(node ast.Node, format string, args ...any) Finding {
	return Finding{Pos: s.Fset.Position(node.Pos()), Text: fmt.Sprintf(format, args...)}
}

// relPath returns a package's path relative to the repository, such as "broker/storage/batch", or "." for
// the root.
func relPath(path string) string {
	if path == ModulePath {
		return "."
	}
	return strings.TrimPrefix(path, ModulePath+"/")
}

// within reports whether a relative path is one of roots or is below one of them.
func within(relPath string, roots ...string) bool {
	return slices.ContainsFunc(roots, func(root string) bool {
		return relPath == root || strings.HasPrefix(relPath, root+"/")
	})
}

// importPath returns the path that spec imports.
func importPath(spec *ast.ImportSpec) string { return strings.Trim(spec.Path.Value, "`\"") }

// packageLevel returns the package path and the name of the object that id refers to, if it is
// declared at package level.
func packageLevel(info *types.Info, id *ast.Ident) (pkg, name string) {
	object := info.Uses[id]
	if object == nil || object.Pkg() == nil || object.Parent() != object.Pkg().Scope() {
		return "", ""
	}
	return object.Pkg().Path(), object.Name()
}

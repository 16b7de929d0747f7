// Package inventory reads the marks, bounds and counters from the source. A run sees only those that
// it reaches.
package inventory

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"path/filepath"
	"strconv"
	"strings"
)

// Site is one call of mark.Hit, bound.Of or bound.Raise.
type Site struct {
	Name string
	At   string   // file and line
	Args []string // the source of the arguments after the name
}

// Constant is a constant that is declared outside functions.
type Constant struct {
	Dir, Name string
	Value     string // the source of its value
}

// Source holds the inventory, in the order of files and lines.
type Source struct {
	Marks     []Site
	Bounds    []Site // bounds and counters
	Constants []Constant
}

// Read reads the broker and the clients of the module in the directory root.
func Read(root string) (*Source, error) {
	s := &Source{}
	for _, dir := range []string{"broker", "sim/internal/actor", "sim/internal/workload"} {
		err := filepath.WalkDir(filepath.Join(root, dir), func(path string, _ fs.DirEntry, err error) error {
			if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
				return err
			}
			return s.readFile(root, path)
		})
		if err != nil {
			return nil, fmt.Errorf("list marks and bounds: %w", err)
		}
	}
	return s, nil
}

func (s *Source) readFile(root, path string) error {
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, path, nil, parser.SkipObjectResolution)
	if err != nil {
		return err
	}
	if path, err = filepath.Rel(root, path); err != nil {
		return err
	}
	s.addConstants(filepath.ToSlash(filepath.Dir(path)), file)
	for node := range ast.Preorder(file) {
		call, ok := node.(*ast.CallExpr)
		if !ok {
			continue
		}
		list := s.listOf(call.Fun)
		if list == nil || len(call.Args) == 0 {
			continue
		}
		site := Site{At: fmt.Sprintf("%s:%d", filepath.ToSlash(path), files.Position(call.Pos()).Line)}
		if site.Name, err = strconv.Unquote(types.ExprString(call.Args[0])); err != nil {
			return fmt.Errorf("%s: the name must be a string literal", site.At)
		}
		for _, arg := range call.Args[1:] {
			site.Args = append(site.Args, types.ExprString(arg))
		}
		*list = append(*list, site)
	}
	return nil
}

// listOf returns the list for the calls of a function, or nil.
func (s *Source) listOf(function ast.Expr) *[]Site {
	if instance, ok := function.(*ast.IndexExpr); ok {
		function = instance.X
	}
	switch types.ExprString(function) {
	case "mark.Hit":
		return &s.Marks
	case "bound.Of", "bound.Raise":
		return &s.Bounds
	}
	return nil
}

func (s *Source) addConstants(dir string, file *ast.File) {
	for _, decl := range file.Decls {
		group, ok := decl.(*ast.GenDecl)
		if !ok || group.Tok != token.CONST {
			continue
		}
		for _, spec := range group.Specs {
			spec := spec.(*ast.ValueSpec)
			for i, value := range spec.Values {
				s.Constants = append(s.Constants, Constant{dir, spec.Names[i].Name, types.ExprString(value)})
			}
		}
	}
}

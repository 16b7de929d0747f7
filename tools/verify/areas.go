package main

import (
	"context"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

const modulePrefix = "github.com/moldau/moldau/"

// otherArea holds the packages that .ci/suites does not list.
const otherArea = "other"

// area is a line of .ci/suites.
type area struct {
	name     string
	packages []goPackage
}

type goPackage struct {
	importPath  string
	dir         string   // starts with "./"
	tests       []string // includes the fuzz targets
	heavyTests  []string
	fuzzTargets []string
}

func loadAreas(ctx context.Context) (areas []area, err error) {
	lines, err := readTable(".ci/suites")
	if err != nil {
		return nil, err
	}
	all, err := listPackages(ctx)
	if err != nil {
		return nil, err
	}
	others := slices.Clone(all)
	for _, fields := range lines {
		a := area{name: fields[0]}
		for _, pattern := range fields[1:] {
			parent, recursive := strings.CutSuffix(pattern, "/...")
			matches := func(p goPackage) bool { return p.dir == parent || recursive && strings.HasPrefix(p.dir, parent+"/") }
			if !slices.ContainsFunc(all, matches) {
				return nil, fmt.Errorf(".ci/suites: %s matches no package", pattern)
			}
			for _, p := range all {
				if matches(p) {
					a.packages = append(a.packages, p)
				}
			}
			others = slices.DeleteFunc(others, matches)
			for i := range areas { // a package that two areas list runs only in the later one
				areas[i].packages = slices.DeleteFunc(areas[i].packages, matches)
			}
		}
		areas = append(areas, a)
	}
	return append(areas, area{otherArea, others}), nil
}

// listPackages returns the packages of the workspace.
func listPackages(ctx context.Context) (packages []goPackage, err error) {
	root, err := os.Getwd()
	if err != nil {
		return nil, err
	}
	const format = "{{.ImportPath}}\t{{.Dir}}\t{{join .GoFiles ` `}} {{join .TestGoFiles ` `}} {{join .XTestGoFiles ` `}}"
	list, err := output(ctx, "go", "list", "-find", "-f", format, "work")
	if err != nil {
		return nil, err
	}
	finder := heavyFinder{map[string]*sourcePackage{}, map[string]map[string]bool{}}
	for line := range strings.Lines(list) {
		fields := strings.Split(line, "\t")
		p := goPackage{importPath: fields[0], dir: "." + strings.TrimPrefix(fields[1], root)}
		finder.packages[p.importPath], err = p.parse(strings.Fields(fields[2]))
		if err != nil {
			return nil, err
		}
		packages = append(packages, p)
	}
	for i, p := range packages {
		packages[i].heavyTests = finder.heavyTests(p.importPath, p.tests)
	}
	return packages, nil
}

// parse reads the files of a package, and notes its tests and fuzz targets.
func (p *goPackage) parse(files []string) (*sourcePackage, error) {
	source := &sourcePackage{imports: map[string]bool{}}
	for _, name := range files {
		file, err := parser.ParseFile(token.NewFileSet(), filepath.Join(p.dir, name), nil, parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		inTest := strings.HasSuffix(name, "_test.go")
		source.add(file, inTest)
		for _, decl := range file.Decls {
			f, ok := decl.(*ast.FuncDecl)
			if ok && inTest && f.Recv == nil {
				p.addFunction(f.Name.Name)
			}
		}
	}
	return source, nil
}

func (p *goPackage) addFunction(name string) {
	isFuzz := strings.HasPrefix(name, "Fuzz")
	if isFuzz {
		p.fuzzTargets = append(p.fuzzTargets, name)
	}
	if isFuzz || strings.HasPrefix(name, "Test") && name != "TestMain" {
		p.tests = append(p.tests, name)
	}
}

// readTable returns the words of each line that is neither empty nor a comment.
func readTable(path string) (lines [][]string, err error) {
	text, err := os.ReadFile(path)
	for line := range strings.Lines(string(text)) {
		if fields := strings.Fields(line); len(fields) > 0 && !strings.HasPrefix(line, "#") {
			lines = append(lines, fields)
		}
	}
	return lines, err
}

package main

import (
	"go/ast"
	"go/parser"
	"go/scanner"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

var (
	propertyName = regexp.MustCompile(`^[a-z][a-z0-9_-]*(\.[a-z0-9_-]+)+$`)
	metricName   = regexp.MustCompile(`^(kafka|moldau)_[a-z0-9_]+$`)
	routePattern = regexp.MustCompile(`^((GET|POST|PUT|PATCH|DELETE) /|/[a-z])[\w/{}$.-]*$`)
	variableName = regexp.MustCompile(`^(KAFKA|MOLDAU)_[A-Z0-9_]+$`)
	jsonField    = regexp.MustCompile(`\bjson:"([^",-][^",]*)`)
	// boundName looks like a property, but only the simulator knows it.
	boundName = regexp.MustCompile(`\bbound\.Of(\[[^]]*\])?\("[^"]*"`)
)

// compareNames compares the names that the services, the connectors and the command line define in
// string literals: properties, metrics, routes, environment variables and JSON fields. A literal
// may move to another package, but it must not disappear.
func compareNames(released, current string) ([]string, error) {
	return removed(released, current, namesIn)
}

// namesIn returns the names in the Go files that are part of the product.
func namesIn(root string) (set, error) {
	skipped := []string{
		"bench", "bin", "dist", "internal/lint", "internal/testkit", "linearizability", "out", "sim", "tests", "tools",
		"internal/fakes", "internal/firstrelease", "internal/peer", // the releases' paths of internal/testkit
	}
	items := set{}
	tree := os.DirFS(root)
	err := fs.WalkDir(tree, ".", func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && (slices.Contains(skipped, path) || entry.Name() == "testdata" || entry.Name() == ".git"):
			return fs.SkipDir
		case filepath.Ext(path) != ".go" || strings.HasSuffix(path, "_test.go"):
			return nil
		}
		source, err := fs.ReadFile(tree, path)
		if err != nil {
			return err
		}
		addNames(source, items)
		return addProperties(path, source, items)
	})
	return items, err
}

// addNames adds the names in the string literals of one Go file to items.
func addNames(source []byte, items set) {
	source = boundName.ReplaceAll(source, nil)
	var s scanner.Scanner
	s.Init(token.NewFileSet().AddFile("", -1, len(source)), source, nil, 0)
	for _, tok, literal := s.Scan(); tok != token.EOF; _, tok, literal = s.Scan() {
		text, err := strconv.Unquote(literal)
		switch {
		case tok != token.STRING || err != nil:
		case propertyName.MatchString(text):
			items["property or file "+text] = true
		case metricName.MatchString(text):
			items["metric "+text] = true
		case routePattern.MatchString(text):
			items["route "+text] = true
		case variableName.MatchString(text):
			items["environment variable "+text] = true
		case jsonField.MatchString(text):
			items["JSON field "+jsonField.FindStringSubmatch(text)[1]] = true
		}
	}
}

// addProperties adds the properties that one Go file defines, with the service or connector that
// has them. A definition is a struct literal with the fields Name and Doc. This finds the properties
// that addNames misses: names without a dot, and names that several connectors share.
func addProperties(path string, source []byte, items set) error {
	file, err := parser.ParseFile(token.NewFileSet(), path, source, parser.SkipObjectResolution)
	if err != nil {
		return err
	}
	owner, _, _ := strings.Cut(strings.TrimPrefix(path, "connect/connectors/"), "/")
	ast.Inspect(file, func(n ast.Node) bool {
		if literal, ok := n.(*ast.CompositeLit); ok && field(literal, "Doc") != nil {
			if name, ok := field(literal, "Name").(*ast.BasicLit); ok {
				items["property "+name.Value+" of "+owner] = true
			}
		}
		return true
	})
	return nil
}

// field returns the value of a field in a struct literal, or nil.
func field(literal *ast.CompositeLit, name string) ast.Expr {
	for _, element := range literal.Elts {
		if pair, ok := element.(*ast.KeyValueExpr); ok {
			if key, ok := pair.Key.(*ast.Ident); ok && key.Name == name {
				return pair.Value
			}
		}
	}
	return nil
}

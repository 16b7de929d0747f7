package main

import (
	"go/ast"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
)

// leaveOut is the function with which a test skips in continuous integration without failing it.
const leaveOut = modulePrefix + "internal/testkit/peer.LeaveOut"

// isHeavyVariable reports whether a literal names a variable of heavyEnv.
func isHeavyVariable(literal string) bool {
	for assignment := range strings.FieldsSeq(heavyEnv("")) {
		variable, _, _ := strings.Cut(assignment, "=")
		if literal == `"`+variable+`"` {
			return true
		}
	}
	return false
}

// declaration is a top-level declaration. A method has the name ".Method".
type declaration struct {
	names []string
	// uses has "name", ".Selector" and "import/path.Name".
	uses   map[string]bool
	source bool // it names a heavy variable
	inTest bool
}

// sourcePackage is the summary of a directory's Go files.
type sourcePackage struct {
	declarations []declaration
	// imports is true for the imports of the package itself, and false for those that only its tests have.
	imports map[string]bool
}

func (p *sourcePackage) add(file *ast.File, inTest bool) {
	imported := map[string]string{}
	for _, spec := range file.Imports {
		importPath, _ := strconv.Unquote(spec.Path.Value) // the parser has checked it
		name := path.Base(importPath)
		if spec.Name != nil {
			name = spec.Name.Name
		}
		imported[name] = importPath
		p.imports[importPath] = p.imports[importPath] || !inTest
	}
	add := func(node ast.Node, names ...string) {
		d := declaration{names: names, uses: map[string]bool{}, inTest: inTest}
		d.scan(node, imported)
		p.declarations = append(p.declarations, d)
	}
	for _, decl := range file.Decls {
		switch decl := decl.(type) {
		case *ast.FuncDecl:
			add(decl, functionNames(decl)...)
		case *ast.GenDecl:
			for _, spec := range decl.Specs {
				add(spec, specNames(spec)...)
			}
		}
	}
}

// functionNames adds the receiver's type to an exported method, because any package can call it through an interface.
func functionNames(f *ast.FuncDecl) []string {
	if f.Recv == nil {
		return []string{f.Name.Name}
	}
	names := []string{"." + f.Name.Name}
	for node := range ast.Preorder(f.Recv.List[0].Type) {
		receiver, ok := node.(*ast.Ident)
		if ok && f.Name.IsExported() {
			return append(names, receiver.Name)
		}
	}
	return names
}

func specNames(spec ast.Spec) (names []string) {
	switch spec := spec.(type) {
	case *ast.TypeSpec:
		names = append(names, spec.Name.Name)
	case *ast.ValueSpec:
		for _, name := range spec.Names {
			names = append(names, name.Name)
		}
	}
	return slices.DeleteFunc(names, func(name string) bool { return name == "_" })
}

func (d *declaration) scan(root ast.Node, imported map[string]string) {
	selectors := map[*ast.Ident]bool{}
	for node := range ast.Preorder(root) {
		switch node := node.(type) {
		case *ast.BasicLit:
			d.source = d.source || isHeavyVariable(node.Value)
		case *ast.Ident:
			if !selectors[node] {
				d.uses[node.Name] = true
			}
		case *ast.SelectorExpr:
			selectors[node.Sel] = true
			d.uses["."+node.Sel.Name] = true
			qualifier, ok := node.X.(*ast.Ident)
			if ok && imported[qualifier.Name] != "" {
				d.uses[imported[qualifier.Name]+"."+node.Sel.Name] = true
			}
		}
	}
}

// heavyFinder finds the declarations that can reach a heavy variable or leaveOut. It follows names and not types, so it errs
// toward finding too many.
type heavyFinder struct {
	packages map[string]*sourcePackage // by import path
	exports  map[string]map[string]bool
}

// heavyTests returns the tests of a package that continuous integration skips or shortens.
func (f heavyFinder) heavyTests(importPath string, tests []string) []string {
	heavy := f.find(importPath, true)
	if heavy["TestMain"] || heavy["init"] {
		return tests
	}
	return slices.DeleteFunc(slices.Clone(tests), func(test string) bool { return !heavy[test] })
}

// find returns the heavy names of a package and of its dependencies, in the forms of declaration.uses.
func (f heavyFinder) find(importPath string, withTests bool) map[string]bool {
	p := f.packages[importPath]
	heavy := map[string]bool{}
	for dependency, always := range p.imports {
		if f.packages[dependency] != nil && (always || withTests) {
			maps.Copy(heavy, f.exported(dependency))
		}
	}
	for previous := -1; previous < len(heavy); {
		previous = len(heavy)
		for _, d := range p.declarations {
			if (withTests || !d.inTest) && d.reaches(heavy) {
				for _, name := range d.names {
					heavy[name] = true
				}
			}
		}
	}
	return heavy
}

func (d *declaration) reaches(heavy map[string]bool) bool {
	for name := range heavy {
		if d.uses[name] {
			return true
		}
	}
	return d.source || d.uses[leaveOut]
}

// exported returns the heavy names of a package as its importers write them.
func (f heavyFinder) exported(importPath string) map[string]bool {
	if f.exports[importPath] != nil {
		return f.exports[importPath]
	}
	names := map[string]bool{}
	f.exports[importPath] = names
	for name := range f.find(importPath, false) {
		method, isMethod := strings.CutPrefix(name, ".")
		switch {
		case isMethod && ast.IsExported(method):
			names[name] = true
		case ast.IsExported(name):
			names[importPath+"."+name] = true
		}
	}
	return names
}

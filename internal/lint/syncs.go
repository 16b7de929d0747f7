package lint

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// vfsPath is the package of the disk interface.
const vfsPath = ModulePath + "/disk/vfs"

// guaranteeWords lists the words with which a function's doc comment can document its syncs.
var guaranteeWords = []string{"promise", "guarantee", "durabl", "rebuild"}

// SyncComments finds sync calls in the broker that do not document their guarantee, or that the synced
// data can be rebuilt. The documentation can be a comment on the call's line or the line above, the
// function's doc comment, or a parameter named promise through which callers pass the guarantee.
func SyncComments(s *Source) (findings []Finding) {
	for _, pkg := range s.Packages {
		if !within(relPath(pkg.Path), "broker") {
			continue
		}
		for _, file := range pkg.Files {
			commented := map[int]bool{}
			for _, group := range file.Comments {
				for line := s.Fset.Position(group.Pos()).Line; line <= s.Fset.Position(group.End()).Line; line++ {
					commented[line] = true
				}
			}
			for _, decl := range file.Decls {
				fn, ok := decl.(*ast.FuncDecl)
				if !ok || documentsGuarantee(fn.Doc.Text()) || promiseType(fn) != nil {
					continue
				}
				ast.Inspect(fn, func(n ast.Node) bool {
					call, ok := n.(*ast.CallExpr)
					if !ok || !syncs(pkg.Info, call) {
						return true
					}
					if line := s.Fset.Position(call.Pos()).Line; !commented[line] && !commented[line-1] {
						findings = append(findings, s.finding(call, "no comment explains which guarantee this sync provides, or that the synced data is rebuildable"))
					}
					return true
				})
			}
		}
	}
	return findings
}

// LeftOut finds sync calls in the broker that no test omits, unless the synced data can be rebuilt.
// left is the result of PlacesLeftOut. A test omits a sync by passing its name to vfstest.LeaveOut.
// Where callers pass the guarantee as a value, the test iterates over all guarantees of the package
// instead.
func LeftOut(s *Source, left map[string]bool) (findings []Finding) {
	for _, pkg := range s.Packages {
		if !within(relPath(pkg.Path), "broker") {
			continue
		}
		for _, file := range pkg.Files {
			comments := map[int]string{}
			for _, group := range file.Comments {
				for _, c := range group.List {
					comments[s.Fset.Position(c.Pos()).Line] += c.Text
				}
			}
			for _, decl := range file.Decls {
				fn, ok := decl.(*ast.FuncDecl)
				if !ok || strings.Contains(fn.Doc.Text(), rebuildable) {
					continue
				}
				ast.Inspect(fn, func(n ast.Node) bool {
					call, ok := n.(*ast.CallExpr)
					if !ok || !syncs(pkg.Info, call) || forwards(pkg.Info, fn, call) {
						return true
					}
					line := s.Fset.Position(call.Pos()).Line
					if strings.Contains(comments[line]+comments[line-1], rebuildable) {
						return true
					}
					for _, name := range syncNames(file.Name.Name, fn, call) {
						if !left[name] {
							findings = append(findings, s.finding(call, "no test leaves this sync out by the name %q", name))
						}
					}
					return true
				})
			}
		}
	}
	return findings
}

// forwards reports whether fn is a method of a wrapper, and call is the same method of the embedded
// value. The calls of the wrapper are checked instead.
func forwards(info *types.Info, fn *ast.FuncDecl, call *ast.CallExpr) bool {
	method := call.Fun.(*ast.SelectorExpr)
	inner, ok := method.X.(*ast.SelectorExpr)
	if !ok || fn.Recv == nil || fn.Name.Name != method.Sel.Name {
		return false
	}
	field, ok := info.Uses[inner.Sel].(*types.Var)
	return ok && field.Embedded()
}

// rebuildable is the word with which a comment marks a sync that provides no guarantee.
const rebuildable = "rebuildable"

// syncNames returns the names under which tests omit the syncs of a call.
func syncNames(pkg string, fn *ast.FuncDecl, call *ast.CallExpr) []string {
	if promise := promiseType(fn); promise != nil {
		if imported, ok := promise.(*ast.SelectorExpr); ok {
			pkg = types.ExprString(imported.X)
		}
		return []string{pkg + " range promiseCount"}
	}
	name := fn.Name.Name
	if fn.Recv != nil {
		switch t := fn.Recv.List[0].Type.(type) {
		case *ast.StarExpr:
			name = "(*" + types.ExprString(t.X) + ")." + name
		default:
			name = types.ExprString(t) + "." + name
		}
	}
	site := pkg + "." + name + " " + call.Fun.(*ast.SelectorExpr).Sel.Name
	if strings.HasSuffix(site, " ReplaceFile") {
		return []string{site + ".Sync", site + ".SyncDir"}
	}
	return []string{site}
}

// PlacesLeftOut returns the names of the syncs that the test files below dir omit. These are the
// string literals of type vfstest.Place in files that call vfstest.NewLeaveOut. Each range over a
// named integer also adds "<package> range <name>".
func PlacesLeftOut(dir string) (map[string]bool, error) {
	left := map[string]bool{}
	err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() || !strings.HasSuffix(path, "_test.go") {
			return err
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, 0)
		if err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}
		var sites []ast.Expr
		given := false
		ast.Inspect(file, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.CompositeLit:
				if n.Type != nil && types.ExprString(n.Type) == "[]vfstest.Place" {
					sites = append(sites, n.Elts...)
				}
			case *ast.CallExpr:
				switch types.ExprString(n.Fun) {
				case "vfstest.Place":
					sites = append(sites, n.Args...)
				case "vfstest.NewLeaveOut":
					given = true
				}
			case *ast.RangeStmt:
				switch x := n.X.(type) {
				case *ast.Ident:
					left[file.Name.Name+" range "+x.Name] = true
				case *ast.SelectorExpr: // a test of a higher-level package omits the syncs of this one
					left[types.ExprString(x.X)+" range "+strings.ToLower(x.Sel.Name[:1])+x.Sel.Name[1:]] = true
				}
			}
			return true
		})
		for _, site := range sites {
			if text, ok := literal(site); ok && given {
				left[text] = true
			}
		}
		return nil
	})
	return left, err
}

// literal returns the value of a string literal.
func literal(e ast.Expr) (string, bool) {
	lit, ok := e.(*ast.BasicLit)
	if !ok || lit.Kind != token.STRING {
		return "", false
	}
	text, err := strconv.Unquote(lit.Value)
	return text, err == nil
}

func documentsGuarantee(doc string) bool {
	return slices.ContainsFunc(guaranteeWords, func(word string) bool { return strings.Contains(doc, word) })
}

// promiseType returns the type of the parameter named promise, or nil.
func promiseType(fn *ast.FuncDecl) ast.Expr {
	for _, field := range fn.Type.Params.List {
		for _, name := range field.Names {
			if name.Name == "promise" {
				return field.Type
			}
		}
	}
	return nil
}

// syncs reports whether call is a call to the disk interface that makes data durable.
func syncs(info *types.Info, call *ast.CallExpr) bool {
	sel, ok := call.Fun.(*ast.SelectorExpr)
	if !ok {
		return false
	}
	if sel.Sel.Name == "WriteAt" {
		return types.TypeString(info.TypeOf(sel.X), nil) == vfsPath+".DirectFile" && opensSynchronously(info)
	}
	return inVFS(info.Uses[sel.Sel], "Sync", "SyncDir", "ReplaceFile")
}

// opensSynchronously reports whether a package uses vfs.Synchronous. The type of a file does not show its
// mode, so all direct writes of such a package count as syncs.
func opensSynchronously(info *types.Info) bool {
	for _, object := range info.Uses {
		if inVFS(object, "Synchronous") {
			return true
		}
	}
	return false
}

// inVFS reports whether object is a part of the disk interface with one of the names.
func inVFS(object types.Object, names ...string) bool {
	return object != nil && object.Pkg() != nil && object.Pkg().Path() == vfsPath && slices.Contains(names, object.Name())
}

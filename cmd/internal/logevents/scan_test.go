package logevents

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
)

const module = "github.com/moldau/moldau"

// eventType is an implementation of event.Event.
type eventType struct {
	id    string   // directory and type name, such as "broker/coordinator/group.GroupStable"
	names []string // the results of Kind
	facts []string // "level WARN", "attribute topic"
}

// index holds the declarations of the source code. Its keys are type IDs, as in eventType.id.
type index struct {
	methods  map[string]map[string]*ast.FuncDecl
	embedded map[string][]string
	created  map[string]bool // by a composite literal or a conversion
}

// scan returns the event types that code outside of tests creates. An event type declares a Kind
// method and has the methods Level and Attrs. scan only parses the code, so it compiles nothing.
func scan(fsys fs.FS) ([]eventType, error) {
	x := index{map[string]map[string]*ast.FuncDecl{}, map[string][]string{}, map[string]bool{}}
	err := fs.WalkDir(fsys, ".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && name != "." && (d.Name() == "testdata" || d.Name() == "node_modules" || strings.HasPrefix(d.Name(), ".")):
			return fs.SkipDir
		case d.IsDir() || !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go"):
			return nil
		}
		text, err := fs.ReadFile(fsys, name)
		if err != nil {
			return err
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, text, parser.SkipObjectResolution)
		if err == nil {
			x.add(path.Dir(name), file)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	var types []eventType
	for _, id := range slices.Sorted(maps.Keys(x.methods)) {
		kind := x.methods[id]["Kind"]
		if kind == nil || x.method(id, "Level") == nil || x.method(id, "Attrs") == nil || !x.created[id] {
			continue
		}
		names, ok := returnedStrings(kind)
		if !ok {
			return nil, fmt.Errorf("%s: Kind must return string literals, so that the event can be cataloged", id)
		}
		seen := map[string]bool{}
		types = append(types, eventType{id, names, append(x.facts(id, "Level", seen), x.facts(id, "Attrs", seen)...)})
	}
	return types, nil
}

// add records the methods, embedded fields and created values of a file in dir.
func (x index) add(dir string, file *ast.File) {
	imports := map[string]string{}
	for _, spec := range file.Imports {
		imported, _ := stringLiteral(spec.Path)
		name := path.Base(imported)
		if spec.Name != nil {
			name = spec.Name.Name
		}
		imports[name] = strings.TrimPrefix(imported, module+"/")
	}
	typeID := func(e ast.Expr) string {
		if star, ok := e.(*ast.StarExpr); ok {
			e = star.X
		}
		if id, ok := e.(*ast.Ident); ok {
			return dir + "." + id.Name
		}
		pkg, name := selector(e)
		return imports[pkg] + "." + name
	}
	ast.Inspect(file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.FuncDecl:
			if n.Recv != nil && n.Body != nil {
				id := typeID(n.Recv.List[0].Type)
				if x.methods[id] == nil {
					x.methods[id] = map[string]*ast.FuncDecl{}
				}
				x.methods[id][n.Name.Name] = n
			}
		case *ast.TypeSpec:
			if s, ok := n.Type.(*ast.StructType); ok {
				id := typeID(n.Name)
				for _, field := range s.Fields.List {
					if field.Names == nil {
						x.embedded[id] = append(x.embedded[id], typeID(field.Type))
					}
				}
			}
		case *ast.ValueSpec:
			return len(n.Names) > 1 || n.Names[0].Name != "_" // an interface assertion emits nothing
		case *ast.CompositeLit:
			x.created[typeID(n.Type)] = true
		case *ast.CallExpr:
			x.created[typeID(n.Fun)] = true
		}
		return true
	})
}

// method returns a method that a type declares or inherits from an embedded field, or nil.
func (x index) method(id, name string) *ast.FuncDecl {
	for ids := []string{id}; len(ids) > 0; ids = ids[1:] {
		if m := x.methods[ids[0]][name]; m != nil {
			return m
		}
		ids = append(ids, x.embedded[ids[0]]...)
	}
	return nil
}

// facts returns the slog levels and attribute keys in a method, and in the methods of the same
// type that it calls.
func (x index) facts(id, name string, seen map[string]bool) (facts []string) {
	m := x.method(id, name)
	if m == nil || seen[name] {
		return nil
	}
	seen[name] = true
	ast.Inspect(m.Body, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.SelectorExpr:
			if pkg, name := selector(n); pkg == "slog" && strings.HasPrefix(name, "Level") {
				facts = append(facts, "level "+strings.ToUpper(strings.TrimPrefix(name, "Level")))
			}
		case *ast.CallExpr:
			if pkg, name := selector(n.Fun); pkg != "slog" {
				facts = append(facts, x.facts(id, name, seen)...)
			} else if len(n.Args) > 1 {
				key, _ := stringLiteral(n.Args[0])
				facts = append(facts, "attribute "+key)
			}
		}
		return true
	})
	return facts
}

// returnedStrings returns the results of a function and reports whether all are string literals.
func returnedStrings(f *ast.FuncDecl) (results []string, ok bool) {
	for n := range ast.Preorder(f.Body) {
		if r, isReturn := n.(*ast.ReturnStmt); isReturn {
			if len(r.Results) != 1 {
				return nil, false
			}
			s, isLiteral := stringLiteral(r.Results[0])
			if !isLiteral {
				return nil, false
			}
			results = append(results, s)
		}
	}
	return results, true
}

// selector splits an expression of the form x.name. It returns empty strings for any other form.
func selector(e ast.Expr) (x, name string) {
	if s, ok := e.(*ast.SelectorExpr); ok {
		if id, ok := s.X.(*ast.Ident); ok {
			return id.Name, s.Sel.Name
		}
	}
	return "", ""
}

func stringLiteral(e ast.Expr) (string, bool) {
	lit, ok := e.(*ast.BasicLit)
	if !ok || lit.Kind != token.STRING {
		return "", false
	}
	s, err := strconv.Unquote(lit.Value)
	return s, err == nil
}

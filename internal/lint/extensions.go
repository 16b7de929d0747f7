package lint

import (
	"go/ast"
	"go/constant"
	"go/token"
	"go/types"
	"regexp"
	"slices"
	"strings"

	"github.com/moldau/moldau/internal/protocol/extension/table"
)

const (
	extensionPath = ModulePath + "/internal/protocol/extension"
	kmsgPath      = "github.com/twmb/franz-go/pkg/kmsg"
)

// extensionCheckExempt lists the accessors themselves, and the code that sends invalid tags on purpose.
var extensionCheckExempt = []string{"internal/protocol/extension", "internal/lint", "sim", "tests", "bench"}

// tagName matches the names of the constants, variables, types and functions with which handwritten
// codecs handle the number of a tagged field.
var tagName = regexp.MustCompile(`^tag|Tag|[uU]varint$`)

// Extensions finds tagged fields that are missing from the table of protocol extensions.
//
// The number in a call of kmsg.Tags.Set or of an accessor of package extension, and a number that is
// compared with the key in kmsg.Tags.Each, must be a tag of the table. If the call names the struct,
// the tag's row must list it. Handwritten codecs also handle Kafka's own tags, so there the rule
// applies to constants in the private range that appear with a name that matches tagName, or
// with a variable named number.
func Extensions(s *Source) []Finding {
	c := &extensionCheck{source: s, aliases: constantAliases(s)}
	for _, pkg := range s.Packages {
		if within(relPath(pkg.Path), extensionCheckExempt...) {
			continue
		}
		c.info = pkg.Info
		for _, file := range pkg.Files {
			for n := range ast.Preorder(file) {
				c.node(n)
			}
		}
	}
	return c.findings
}

type extensionCheck struct {
	source   *Source
	aliases  map[string]string
	info     *types.Info
	findings []Finding
}

// constantAliases maps each constant that is defined as another constant to that constant. Both are
// qualified names.
func constantAliases(s *Source) map[string]string {
	aliases := map[string]string{}
	for _, pkg := range s.Packages {
		for _, file := range pkg.Files {
			for n := range ast.Preorder(file) {
				spec, ok := n.(*ast.ValueSpec)
				if !ok || len(spec.Values) != len(spec.Names) {
					continue
				}
				for i, id := range spec.Names {
					aliases[constantName(pkg.Info, id)] = constantName(pkg.Info, spec.Values[i])
				}
			}
		}
	}
	delete(aliases, "")
	return aliases
}

// lastIdent returns the identifier that an expression consists of or selects, or nil.
func lastIdent(e ast.Expr) *ast.Ident {
	switch e := ast.Unparen(e).(type) {
	case *ast.Ident:
		return e
	case *ast.SelectorExpr:
		return e.Sel
	}
	return nil
}

// constantName returns the qualified name of a package-level constant, and otherwise "".
func constantName(info *types.Info, e ast.Expr) string {
	c, ok := info.ObjectOf(lastIdent(e)).(*types.Const)
	if !ok || c.Pkg() == nil || c.Parent() != c.Pkg().Scope() {
		return ""
	}
	return c.Pkg().Path() + "." + c.Name()
}

// row returns the row of the tag that an expression names, or nil.
func (c *extensionCheck) row(e ast.Expr) *table.Row {
	for name := constantName(c.info, e); name != ""; name = c.aliases[name] {
		own, ok := strings.CutPrefix(name, extensionPath+".")
		if !ok {
			continue
		}
		row := table.Find(own)
		if row != nil && row.IsTag() {
			return row
		}
	}
	return nil
}

func (c *extensionCheck) node(n ast.Node) {
	switch n := n.(type) {
	case *ast.CallExpr:
		c.call(n)
	case *ast.ValueSpec:
		for i := range min(len(n.Names), len(n.Values)) {
			c.handwritten(n.Names[i], n.Values[i])
		}
	case *ast.CompositeLit:
		for _, element := range n.Elts {
			pair, ok := element.(*ast.KeyValueExpr)
			if ok {
				element = pair.Value
			}
			c.handwritten(n.Type, element)
		}
	}
	comparisons(n, c.handwritten)
}

// comparisons calls f with each pair of expressions that a node tests for equality, in both orders.
func comparisons(n ast.Node, f func(a, b ast.Expr)) {
	switch n := n.(type) {
	case *ast.BinaryExpr:
		if n.Op == token.EQL || n.Op == token.NEQ {
			f(n.X, n.Y)
			f(n.Y, n.X)
		}
	case *ast.SwitchStmt:
		for _, clause := range n.Body.List {
			for _, value := range clause.(*ast.CaseClause).List {
				f(n.Tag, value)
			}
		}
	}
}

func (c *extensionCheck) call(call *ast.CallExpr) {
	f := named(c.info, call.Fun)
	switch {
	case f == nil || f.Pkg() == nil:
	case f.Pkg().Path() == extensionPath:
		c.require(call.Args[0], call.Args[1])
	case f.FullName() == "(*"+kmsgPath+".Tags).Set":
		c.require(call.Fun.(*ast.SelectorExpr).X, call.Args[0])
	case f.FullName() == "(*"+kmsgPath+".Tags).Each":
		c.callback(call.Fun.(*ast.SelectorExpr).X, call.Args[0])
	default:
		for _, argument := range call.Args {
			c.handwritten(call.Fun, argument)
		}
	}
}

// callback checks the numbers with which the argument of kmsg.Tags.Each compares its key.
func (c *extensionCheck) callback(tags, argument ast.Expr) {
	literal, ok := argument.(*ast.FuncLit)
	if !ok || len(literal.Type.Params.List[0].Names) == 0 {
		return
	}
	key := c.info.Defs[literal.Type.Params.List[0].Names[0]]
	for n := range ast.Preorder(literal.Body) {
		comparisons(n, func(a, b ast.Expr) {
			if key != nil && c.info.Uses[lastIdent(a)] == key {
				c.require(tags, b)
			}
		})
	}
}

// handwritten checks a value that appears together with a name.
func (c *extensionCheck) handwritten(name, value ast.Expr) {
	number := c.info.Types[value].Value
	id := lastIdent(name)
	if id == nil || number == nil || number.Kind() != constant.Int {
		return
	}
	n, _ := constant.Int64Val(number)
	_, isVariable := c.info.Uses[id].(*types.Var)
	namesTag := tagName.MatchString(id.Name) || (isVariable && id.Name == "number")
	if namesTag && n >= table.TagMin && n < 2*table.TagMin {
		c.require(nil, value)
	}
}

// require checks that the table defines a number for the struct that has the tags.
func (c *extensionCheck) require(tags, number ast.Expr) {
	row := c.row(number)
	owner := c.ownerOf(tags)
	var finding Finding
	switch {
	case row == nil:
		finding = c.source.finding(number, "tag %s is missing from internal/protocol/extension/table: add a row, and use its constant", types.ExprString(number))
	case owner != nil && !slices.ContainsFunc(row.Messages, func(path string) bool { return isStructAt(owner, path) }):
		finding = c.source.finding(number, "the row of %s in internal/protocol/extension/table does not list %s", row.Name, owner.Obj().Name())
	default:
		return
	}
	if !slices.Contains(c.findings, finding) {
		c.findings = append(c.findings, finding)
	}
}

// ownerOf returns the type of x if tags is x.UnknownTags or its address, and otherwise nil.
func (c *extensionCheck) ownerOf(tags ast.Expr) *types.Named {
	address, ok := tags.(*ast.UnaryExpr)
	if ok {
		tags = address.X
	}
	field, ok := tags.(*ast.SelectorExpr)
	if !ok || field.Sel.Name != "UnknownTags" {
		return nil
	}
	return elementType(c.info.TypeOf(field.X))
}

// elementType returns the named type behind a pointer or slice, or nil.
func elementType(t types.Type) *types.Named {
	switch t := types.Unalias(t).(type) {
	case *types.Pointer:
		return elementType(t.Elem())
	case *types.Slice:
		return elementType(t.Elem())
	case *types.Named:
		return t
	}
	return nil
}

// isStructAt reports whether a type of package kmsg is the struct at a path of the table.
func isStructAt(owner *types.Named, path string) bool {
	pkg := owner.Obj().Pkg()
	names := strings.Split(path, ".")
	object := pkg.Scope().Lookup(names[0])
	for _, name := range names[1:] {
		if object == nil {
			break
		}
		object, _, _ = types.LookupFieldOrMethod(elementType(object.Type()), true, pkg, name)
	}
	return object != nil && elementType(object.Type()) == owner
}

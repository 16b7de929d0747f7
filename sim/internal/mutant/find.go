package mutant

import (
	"crypto/sha256"
	"fmt"
	"go/ast"
	"go/scanner"
	"go/token"
	"go/types"
	"path"
	"strings"

	"github.com/moldau/moldau/sim/internal/tokenedit"
)

// finder collects the mutants of one package.
type finder struct {
	info   *types.Info
	equals map[string]int // number of mutants so far, by ID without the ordinal
	found  []Mutant

	// These fields describe the current position.
	file     *token.File
	source   []byte
	header   int
	function string
}

func (f *finder) findInFile(file *ast.File, source []byte) {
	f.source, f.header = source, f.file.Offset(file.Name.End())
	for _, d := range file.Decls {
		d, ok := d.(*ast.FuncDecl)
		if !ok || d.Body == nil || f.excludedFunction(d) {
			continue
		}
		f.function = tokenedit.Names(d)[0]
		ast.Inspect(d.Body, f.visit)
	}
}

// visit adds the mutants of one node, and reports whether its children are in the population.
func (f *finder) visit(n ast.Node) bool {
	if s, ok := n.(ast.Stmt); ok && f.excludedStatement(s) {
		return false
	}
	switch n := n.(type) {
	case *ast.BlockStmt:
		f.statements(n.List)
	case *ast.CaseClause:
		f.statements(n.Body)
	case *ast.CommClause:
		f.statements(n.Body)
	case *ast.IfStmt:
		if f.needsDisabledRule(n.Cond) {
			if n.Else != nil {
				ast.Inspect(n.Else, f.visit)
			}
			return false
		}
		f.condition(Negate, n.Cond)
		if n.Else == nil && leaves(n.Body) {
			f.condition(Guard, n.Cond)
		}
	case *ast.ForStmt:
		f.condition(Negate, n.Cond)
	case *ast.SwitchStmt:
		for _, clause := range n.Body.List {
			if cases := clause.(*ast.CaseClause).List; n.Tag == nil && len(cases) > 0 {
				f.condition(Negate, cases[0])
			}
		}
	case *ast.CallExpr:
		return !f.excludedCall(n) && !f.formatsText(n) && !f.constant(n)
	case *ast.BinaryExpr:
		if f.constant(n) {
			return false
		}
		f.binary(n)
	}
	return true
}

// leaves reports whether a block ends in return, continue, break or goto.
func leaves(b *ast.BlockStmt) bool {
	if len(b.List) > 0 {
		switch b.List[len(b.List)-1].(type) {
		case *ast.ReturnStmt, *ast.BranchStmt:
			return true
		}
	}
	return false
}

// statements adds the mutants that remove a statement of the list.
func (f *finder) statements(list []ast.Stmt) {
	for _, s := range list {
		if op := removal(s); op != "" && !f.excludedStatement(s) {
			f.add(op, s, "remove "+f.excerpt(s), f.around(s, "if "+switchName+".Keep(%d) { ", " }"))
		}
	}
}

// removal returns the operator that removes a statement, or "" if there is none.
func removal(s ast.Stmt) Operator {
	switch s := s.(type) {
	case *ast.IncDecStmt:
		return Assignment
	case *ast.ExprStmt:
		if _, ok := s.X.(*ast.CallExpr); ok {
			return Call
		}
	case *ast.AssignStmt:
		if s.Tok == token.DEFINE {
			return ""
		}
		for _, target := range s.Lhs {
			if name, ok := target.(*ast.Ident); !ok || name.Name != "_" {
				return Assignment
			}
		}
		if _, ok := s.Rhs[0].(*ast.CallExpr); ok {
			return Call
		}
	}
	return ""
}

// condition adds a mutant that negates a condition or makes it false.
func (f *finder) condition(op Operator, cond ast.Expr) {
	if cond == nil || f.constant(cond) {
		return
	}
	change, function := "negate ", "Negate"
	if op == Guard {
		change, function = "remove the guard ", "Guard"
	}
	f.add(op, cond, change+f.excerpt(cond), f.around(cond, switchName+"."+function+"(%d, bool(", "))"))
}

// binaryMutations describes the mutation of each binary operator.
var binaryMutations = [...]struct {
	from, to token.Token
	op       Operator
	function string
}{
	{token.LSS, token.LEQ, Boundary, "Less"},
	{token.LEQ, token.LSS, Boundary, "LessEqual"},
	{token.GTR, token.GEQ, Boundary, "Greater"},
	{token.GEQ, token.GTR, Boundary, "GreaterEqual"},
	{token.ADD, token.SUB, Arithmetic, "Add"},
	{token.SUB, token.ADD, Arithmetic, "Subtract"},
	{token.LAND, token.LOR, Logic, "And"},
	{token.LOR, token.LAND, Logic, "Or"},
}

// binary adds the mutant that replaces the operator of an expression.
func (f *finder) binary(e *ast.BinaryExpr) {
	for _, m := range binaryMutations {
		if m.from != e.Op || !f.mutable(m.op, e) {
			continue
		}
		open, middle, end := switchName+"."+m.function+"(%d, ", ",", ")"
		if m.op == Logic { // the right operand must be evaluated lazily
			open, middle, end = open+fmt.Sprintf("%t, ", f.pure(e.Y)), ", func() bool { return (", ") })"
		}
		at := f.file.Offset(e.OpPos)
		edits := append(f.around(e, open, end), edit{kind: replacing, at: at, length: len(e.Op.String()), text: middle})
		f.add(m.op, e, fmt.Sprintf("%s ⟨%s → %s⟩ %s", f.excerpt(e.X), m.from, m.to, f.excerpt(e.Y)), edits)
	}
}

// mutable reports whether the switch has a function for the types of an expression.
func (f *finder) mutable(op Operator, e *ast.BinaryExpr) bool {
	if op == Arithmetic {
		result, ok := f.info.TypeOf(e).Underlying().(*types.Basic)
		return ok && result.Info()&(types.IsInteger|types.IsFloat) != 0 && !f.typedByContext(e)
	}
	result, ok := f.info.TypeOf(e).(*types.Basic)
	return ok && result.Info()&types.IsBoolean != 0
}

// typedByContext reports whether an expression, such as 1<<n - 1, may take its type from its
// context. It would have a different type as the argument of a generic function.
func (f *finder) typedByContext(e ast.Expr) bool {
	if b, ok := ast.Unparen(e).(*ast.BinaryExpr); ok {
		return f.typedByContext(b.X) && (b.Op == token.SHL || b.Op == token.SHR || f.typedByContext(b.Y))
	}
	return f.constant(e)
}

func (f *finder) constant(e ast.Expr) bool { return f.info.Types[e].Value != nil }

// pure reports whether an expression has no effect other than a possible panic.
func (f *finder) pure(e ast.Expr) bool {
	pure := true
	ast.Inspect(e, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.UnaryExpr:
			pure = pure && n.Op != token.ARROW
		case *ast.CallExpr:
			pure = pure && (f.info.Types[n.Fun].IsType() || f.callee(n) == types.Universe.Lookup("len"))
		}
		return pure
	})
	return pure
}

// around returns the edits that enclose a node. The text of open is a format for the mutant's
// number.
func (f *finder) around(n ast.Node, open, end string) []edit {
	return []edit{{kind: opening, at: f.file.Offset(n.Pos()), text: open}, {kind: closing, at: f.file.Offset(n.End()), text: end}}
}

func (f *finder) add(op Operator, n ast.Node, change string, edits []edit) {
	dir := path.Dir(f.file.Name())
	sum := sha256.Sum256([]byte(tokens(f.text(n))))
	id := fmt.Sprintf("%s/%s/%s/%x", strings.TrimPrefix(dir, "broker/"), f.function, op, sum[:3])
	if f.equals[id]++; f.equals[id] > 1 {
		id = fmt.Sprintf("%s-%d", id, f.equals[id])
	}
	f.found = append(f.found, Mutant{
		ID: id, Package: dir, File: f.file.Name(), Line: f.file.Line(n.Pos()), Operator: op, Change: change,
		header: f.header, order: len(f.found), edits: edits,
	})
}

func (f *finder) text(n ast.Node) []byte {
	return f.source[f.file.Offset(n.Pos()):f.file.Offset(n.End())]
}

// excerptMax is the maximum number of characters in an excerpt.
const excerptMax = 100

// excerpt returns the start of a node's text on one line.
func (f *finder) excerpt(n ast.Node) string {
	text := []rune(strings.Join(strings.Fields(string(f.text(n))), " "))
	if len(text) > excerptMax {
		return string(text[:excerptMax]) + "…"
	}
	return string(text)
}

// tokens returns source text without its comments and its layout.
func tokens(source []byte) string {
	var s scanner.Scanner
	s.Init(token.NewFileSet().AddFile("", -1, len(source)), source, nil, 0)
	var b strings.Builder
	for {
		switch _, t, literal := s.Scan(); t {
		case token.EOF:
			return b.String()
		case token.SEMICOLON, token.COMMA:
		default:
			fmt.Fprint(&b, t, " ", literal, " ")
		}
	}
}

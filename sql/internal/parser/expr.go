package parser

import (
	"unicode/utf8"

	"github.com/moldau/moldau/sql/internal/ast"
	"github.com/moldau/moldau/sql/internal/sqlerr"
)

func (p *parser) expr() ast.Expr { return p.nested(p.disjunction) }

// value parses an expression where ksqlDB accepts conditions only in parentheses.
func (p *parser) value() ast.Expr {
	if p.strict {
		return p.nested(p.concatenation)
	}
	return p.expr()
}

// nested applies a rule one level deeper. An outermost expression gets a new operator budget.
func (p *parser) nested(rule func() ast.Expr) ast.Expr {
	if p.exprDepth == 0 {
		p.operators = 0
	}
	p.enter()
	p.exprDepth++
	e := rule()
	p.exprDepth--
	p.leave()
	return e
}

// operator counts an operator that the parser has just consumed, and returns its position.
// A chain of operators makes the tree deep without any recursion in the parser.
func (p *parser) operator() ast.Pos {
	if p.operators++; p.operators > MaxOperators {
		panic(sqlerr.New(sqlerr.TooLarge, p.previous.pos, "the expression has more than %d operators", MaxOperators).
			Suggest("use IN for a long list of alternatives"))
	}
	return p.previous.pos
}

// acceptOp consumes one of the operators and returns it, or returns 0.
func (p *parser) acceptOp(ops ...ast.Op) ast.Op {
	for _, op := range ops {
		if p.accept(op.String()) {
			return op
		}
	}
	return 0
}

// chain parses operands that are joined by left-associative operators.
func (p *parser) chain(operand func() ast.Expr, ops ...ast.Op) ast.Expr {
	e := operand()
	for op := p.acceptOp(ops...); op != 0; op = p.acceptOp(ops...) {
		e = &ast.Binary{Pos: p.operator(), Op: op, Left: e, Right: operand()}
	}
	return e
}

func (p *parser) disjunction() ast.Expr   { return p.chain(p.conjunction, ast.Or) }
func (p *parser) conjunction() ast.Expr   { return p.chain(p.negation, ast.And) }
func (p *parser) concatenation() ast.Expr { return p.chain(p.sum, ast.Concat) }
func (p *parser) sum() ast.Expr           { return p.chain(p.product, ast.Add, ast.Sub) }
func (p *parser) product() ast.Expr       { return p.chain(p.signed, ast.Mul, ast.Div, ast.Mod) }

func (p *parser) negation() ast.Expr {
	if p.accept("NOT") {
		return &ast.Unary{Pos: p.operator(), Op: ast.Not, X: p.nested(p.negation)}
	}
	return p.predicate()
}

func (p *parser) predicate() ast.Expr {
	x := p.concatenation()
	op := p.acceptOp(ast.Eq, ast.Ne, ast.Lt, ast.Le, ast.Gt, ast.Ge)
	if op == 0 && p.accept("!=") {
		op = ast.Ne
	}
	if op != 0 {
		return &ast.Binary{Pos: p.operator(), Op: op, Left: x, Right: p.concatenation()}
	}
	pos := p.pos()
	if p.accept("IS") {
		return p.isPredicate(pos, x)
	}
	not := p.accept("NOT")
	switch {
	case p.accept("BETWEEN"):
		low := p.concatenation()
		p.expect("AND")
		return &ast.Between{Pos: pos, Not: not, X: x, Low: low, High: p.concatenation()}
	case p.accept("IN"):
		p.rejectSubquery()
		return &ast.In{Pos: pos, Not: not, X: x, List: parenthesized(p, p.expr)}
	case p.accept("LIKE"):
		return &ast.Like{Pos: pos, Not: not, X: x, Pattern: p.concatenation(), Escape: p.escape()}
	case !p.strict && p.atOperand(1) && p.accept("ILIKE"):
		lower := func(e ast.Expr) ast.Expr { return &ast.Call{Pos: pos, Name: "LOWER", Args: []ast.Expr{e}} }
		return &ast.Like{Pos: pos, Not: not, X: lower(x), Pattern: lower(p.concatenation()), Escape: p.escape()}
	case not:
		p.unexpected("BETWEEN, IN or LIKE")
	}
	return x
}

// atOperand reports whether a token can start an operand, rather than follow an alias.
func (p *parser) atOperand(i int) bool {
	t := p.peek(i)
	return t.kind == stringToken || t.kind == paramToken || t.is("(") || p.isName(t)
}

func (p *parser) isPredicate(pos ast.Pos, x ast.Expr) ast.Expr {
	not := p.accept("NOT")
	if p.choose("NULL", "DISTINCT") == "NULL" {
		return &ast.IsNull{Pos: pos, Not: not, X: x}
	}
	p.expect("FROM")
	op := ast.DistinctFrom
	if not {
		op = ast.NotDistinctFrom
	}
	return &ast.Binary{Pos: pos, Op: op, Left: x, Right: p.concatenation()}
}

func (p *parser) escape() rune {
	if p.peek(1).kind != stringToken || !p.accept("ESCAPE") {
		return 0
	}
	t := p.next()
	r, size := utf8.DecodeRuneInString(t.value)
	if size == 0 || size < len(t.value) || r == 0 {
		panic(sqlerr.New(sqlerr.Literal, t.pos, "ESCAPE must be a single character"))
	}
	return r
}

func (p *parser) rejectSubquery() {
	if p.at("(", "SELECT") {
		panic(syntaxError(p.pos(), "a subquery is not supported in an expression").Suggest("join with it in FROM"))
	}
}

func (p *parser) signed() ast.Expr {
	if !p.atNumber() {
		if op := p.acceptOp(ast.Neg, ast.Plus); op != 0 {
			return &ast.Unary{Pos: p.operator(), Op: op, X: p.nested(p.signed)}
		}
	}
	return p.postfix()
}

func (p *parser) postfix() ast.Expr {
	e := p.primary()
	for {
		switch {
		case p.accept("["):
			e = &ast.Index{Pos: p.operator(), X: e, Index: p.value()}
			p.expect("]")
		case p.at("->", "*"):
			return e // the select item consumes these tokens
		case p.accept("->"):
			e = &ast.Field{Pos: p.operator(), X: e, Name: p.name("the name of a field").Name}
		case p.accept("::"):
			p.extension(p.previous.pos, "the :: operator")
			e = &ast.Cast{Pos: p.operator(), X: e, Type: p.typ()}
		case p.at("AT", "TIME", "ZONE"):
			panic(sqlerr.New(sqlerr.Unsupported, p.pos(), "AT TIME ZONE is not supported").Suggest("use CONVERT_TZ"))
		default:
			return e
		}
	}
}

package parser

import (
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/moldau/moldau/sql/internal/ast"
	"github.com/moldau/moldau/sql/internal/sqlerr"
)

const (
	numberMax = 1000           // the maximum length of a numeric literal
	paramMax  = math.MaxUint16 // the highest parameter number in PostgreSQL's protocol
)

func (p *parser) primary() ast.Expr {
	if literal := p.literal(); literal != nil {
		return literal
	}
	p.rejectSubquery()
	pos := p.pos()
	switch {
	case p.peek(0).kind == paramToken:
		p.extension(pos, "a parameter")
		n, err := strconv.Atoi(p.next().value)
		if err != nil || n < 1 || n > paramMax {
			panic(sqlerr.New(sqlerr.Literal, pos, "parameters are numbered from $1 to $%d", paramMax))
		}
		return &ast.Param{Pos: pos, Index: n}
	case p.accept("("):
		e := p.expr()
		p.expect(")")
		return e
	case p.accept("CASE"):
		return p.caseExpr(pos)
	case p.clause("CAST", "("):
		cast := &ast.Cast{Pos: pos, X: p.expr()}
		p.expect("AS")
		cast.Type = p.typ()
		p.expect(")")
		return cast
	case p.accept("ARRAY", "["):
		return &ast.Array{Pos: pos, Elems: listUntil(p, "]", p.expr)}
	case p.accept("MAP", "("):
		return &ast.Map{Pos: pos, Entries: listUntil(p, ")", p.mapEntry)}
	case p.accept("STRUCT", "("):
		return &ast.Struct{Pos: pos, Fields: listUntil(p, ")", p.structField)}
	case p.peek(1).kind == stringToken && slices.ContainsFunc([]string{"DECIMAL", "DATE", "TIME", "TIMESTAMP"}, p.peek(0).is):
		p.extension(pos, "a typed literal")
		return &ast.TypedLiteral{Pos: pos, Type: p.next().value, Text: p.next().value}
	case !p.strict && p.peek(1).kind == stringToken && p.accept("INTERVAL"):
		text := p.literal()
		if slices.ContainsFunc([]string{"YEAR", "MONTH", "DAY", "HOUR", "MINUTE", "SECOND"}, p.peek(0).is) {
			text.Text += " " + p.next().value
		}
		return &ast.Call{Pos: pos, Name: "TO_INTERVAL", Args: []ast.Expr{text}}
	case !p.strict && p.peek(3).is("FROM") && !p.peek(2).is(")") && p.accept("EXTRACT", "("):
		field := &ast.Literal{Pos: p.pos(), Kind: ast.StringLiteral, Text: p.next().value}
		p.expect("FROM")
		call := &ast.Call{Pos: pos, Name: "EXTRACT", Args: []ast.Expr{field, p.expr()}}
		p.expect(")")
		return call
	}
	return p.reference()
}

// reference parses an expression that starts with a name.
func (p *parser) reference() ast.Expr {
	name := p.name("an expression")
	switch {
	case p.accept("("):
		return p.call(name)
	case p.accept("."):
		column := &ast.Column{Pos: name.Pos, Source: name.Name, Name: p.name("the name of a column").Name}
		if p.at(".") {
			panic(syntaxError(p.pos(), "a column has at most one qualifier").Suggest("access a struct field with ->"))
		}
		return column
	case p.lambdaParams[name.Name] > 0:
		return &ast.LambdaVar{Pos: name.Pos, Name: name.Name}
	}
	return &ast.Column{Pos: name.Pos, Name: name.Name}
}

// literal consumes a literal, or returns nil.
func (p *parser) literal() *ast.Literal {
	pos := p.pos()
	switch {
	case p.atNumber():
		return p.number()
	case p.peek(0).kind == stringToken:
		return &ast.Literal{Pos: pos, Kind: ast.StringLiteral, Text: p.next().value}
	case p.accept("NULL"):
		return &ast.Literal{Pos: pos, Kind: ast.NullLiteral}
	case p.accept("TRUE"), p.accept("FALSE"):
		return &ast.Literal{Pos: pos, Kind: ast.BoolLiteral, Text: strings.ToLower(p.previous.value)}
	}
	return nil
}

func (p *parser) atNumber() bool {
	t := p.peek(0)
	if t.is("-") {
		t = p.peek(1)
	}
	return t.kind == integerToken || t.kind == decimalToken || t.kind == doubleToken
}

func (p *parser) number() *ast.Literal {
	literal := &ast.Literal{Pos: p.pos(), Kind: ast.DecimalLiteral}
	if p.accept("-") {
		literal.Text = "-"
	}
	t := p.next()
	if literal.Text += t.raw; len(t.raw) > numberMax {
		panic(sqlerr.New(sqlerr.Literal, literal, "the number has more than %d digits", numberMax))
	}
	switch t.kind {
	case integerToken:
		n, err := strconv.ParseInt(literal.Text, 10, 64)
		if err != nil {
			panic(sqlerr.New(sqlerr.Literal, literal, "the number %s is out of range for BIGINT", t.describe()).
				Suggest("add a decimal point to make it a DECIMAL"))
		}
		literal.Kind, literal.Text = ast.IntLiteral, strconv.FormatInt(n, 10)
		if n != int64(int32(n)) {
			literal.Kind = ast.BigintLiteral
		}
	case doubleToken:
		if _, err := strconv.ParseFloat(literal.Text, 64); err != nil {
			panic(sqlerr.New(sqlerr.Literal, literal, "the number %s is out of range for DOUBLE", t.describe()))
		}
		literal.Kind = ast.DoubleLiteral
	}
	return literal
}

func (p *parser) mapEntry() ast.MapEntry {
	key := p.expr()
	p.expect(":=")
	return ast.MapEntry{Key: key, Value: p.expr()}
}

func (p *parser) structField() ast.StructField {
	name := p.name("the name of a field")
	p.expect(":=")
	return ast.StructField{Name: name.Name, Value: p.expr()}
}

func (p *parser) caseExpr(pos ast.Pos) ast.Expr {
	c := &ast.Case{Pos: pos}
	if !p.at("WHEN") {
		c.Operand = p.value()
	}
	for p.expect("WHEN"); ; {
		cond := p.expr()
		p.expect("THEN")
		c.Whens = append(c.Whens, ast.When{Cond: cond, Result: p.expr()})
		if !p.accept("WHEN") {
			break
		}
	}
	if p.accept("ELSE") {
		c.Else = p.expr()
	}
	p.expect("END")
	if c.Operand != nil && p.strict {
		panic(sqlerr.New(sqlerr.Unsupported, pos, "CASE with an operand is not supported in strict mode").
			Suggest("write CASE WHEN x = … THEN"))
	}
	return c
}

// call parses a call after its opening parenthesis.
func (p *parser) call(name ast.Ident) ast.Expr {
	c := &ast.Call{Pos: name.Pos, Name: name.Name}
	switch {
	case p.accept("*", ")"):
		c.Star = true
	case p.accept("DISTINCT"):
		p.extension(p.previous.pos, "DISTINCT")
		c.Distinct, c.Args = true, commaList(p, p.expr)
		p.expect(")")
	default:
		c.Args = p.arguments()
	}
	if p.accept("FILTER", "(") {
		p.extension(c.Pos, "FILTER (WHERE …)")
		p.expect("WHERE")
		c.Filter = p.expr()
		p.expect(")")
	}
	if p.accept("OVER", "(") {
		c.Over = p.over()
	}
	return c
}

func (p *parser) arguments() []ast.Expr {
	first, afterLambda := true, false
	return listUntil(p, ")", func() ast.Expr {
		lambda := p.atLambda()
		if lambda && first || !lambda && afterLambda {
			panic(syntaxError(p.pos(), "lambdas must follow all other arguments of a function"))
		}
		first, afterLambda = false, lambda
		if lambda {
			return p.lambda()
		}
		// DAY, HOUR, MINUTE and SECOND can be names of columns, and that meaning takes precedence.
		t := p.peek(0)
		if unit, ok := unitOf(t); ok && ast.ReservedInKsql(t.value) && (p.peek(1).is(",") || p.peek(1).is(")")) {
			return &ast.IntervalUnit{Pos: p.next().pos, Unit: unit}
		}
		return p.expr()
	})
}

func (p *parser) atLambda() bool {
	if !p.at("(") {
		return p.peek(1).is("=>")
	}
	i := 1
	for p.isName(p.peek(i)) && p.peek(i+1).is(",") {
		i += 2
	}
	return p.isName(p.peek(i)) && p.peek(i+1).is(")") && p.peek(i+2).is("=>")
}

func (p *parser) lambda() ast.Expr {
	l := &ast.Lambda{Pos: p.pos()}
	param := func() string { return p.name("the name of a lambda parameter").Name }
	if p.at("(") {
		l.Params = parenthesized(p, param)
	} else {
		l.Params = []string{param()}
	}
	p.expect("=>")
	if p.lambdaParams == nil {
		p.lambdaParams = map[string]int{}
	}
	for _, name := range l.Params {
		p.lambdaParams[name]++
	}
	l.Body = p.expr()
	for _, name := range l.Params {
		p.lambdaParams[name]--
	}
	return l
}

// over parses an OVER clause after its opening parenthesis.
func (p *parser) over() *ast.Over {
	over := &ast.Over{Pos: p.previous.pos}
	p.extension(over.Pos, "OVER")
	if p.clause("PARTITION", "BY") {
		over.PartitionBy = commaList(p, p.expr)
	}
	over.OrderBy = p.orderBy()
	if p.accept("ROWS") {
		between := p.accept("BETWEEN")
		over.Preceding = new(ast.Unbounded)
		if !p.accept("UNBOUNDED") {
			*over.Preceding = int(p.count("the number of rows", math.MaxInt32, sqlerr.Literal))
		}
		if p.expect("PRECEDING"); between {
			p.expect("AND", "CURRENT", "ROW")
		}
	}
	p.expect(")")
	return over
}

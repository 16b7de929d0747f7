package pgsyntax

import (
	"slices"
	"strings"
)

func callOf(name string, offset int, args ...*Expr) *Expr {
	return &Expr{Op: Call, Name: name, Offset: offset, Args: args}
}

func negated(not bool, e *Expr) *Expr {
	if not {
		return callOf("not", e.Offset, e)
	}
	return e
}

func (p *parser) expr() *Expr {
	defer p.ascend(p.depth)
	p.descend()
	return p.chain("or", Or, func() *Expr { return p.chain("and", And, p.negation) })
}

func (p *parser) chain(word string, op Op, operand func() *Expr) *Expr {
	e := operand()
	if !p.peek().Is(word) {
		return e
	}
	e = &Expr{Op: op, Offset: e.Offset, Args: []*Expr{e}}
	for p.take(word) {
		e.Args = append(e.Args, operand())
	}
	return e
}

func (p *parser) negation() *Expr {
	defer p.ascend(p.depth)
	if p.take("not") {
		p.descend()
		return negated(true, p.negation())
	}
	e := p.comparison()
	for p.peek().Is("is", "isnull", "notnull") {
		p.descend()
		e = p.test(e)
		if p.atComparison() {
			e = p.operand(e, p.predicate)
		}
	}
	return e
}

// test parses IS and what follows it.
func (p *parser) test(e *Expr) *Expr {
	t := p.next()
	if !t.Is("is") {
		return negated(t.Is("notnull"), callOf("is null", t.Start, e))
	}
	not := p.take("not")
	if p.take("distinct", "from") {
		return negated(not, callOf("is distinct from", t.Start, e, p.comparison()))
	}
	word := strings.Replace(p.oneOf("null", "unknown", "true", "false"), "unknown", "null", 1)
	return negated(not, callOf("is "+word, t.Start, e))
}

func (p *parser) atComparison() bool {
	return p.peek().Is("=", "<>", "!=", "<", "<=", ">", ">=")
}

func (p *parser) comparison() *Expr {
	e := p.predicate()
	if p.atComparison() {
		return p.operand(e, p.predicate)
	}
	return e
}

// operand parses an operator and its right operand, which may be ANY or ALL.
func (p *parser) operand(left *Expr, right func() *Expr) *Expr {
	t := p.next()
	if t.Is("operator") {
		p.expect("(")
		p.take("pg_catalog", ".")
		t = p.next()
		p.expect(")")
	}
	return p.quantified(callOf(strings.Replace(t.Text, "!=", "<>", 1), t.Start, left), right)
}

func (p *parser) quantified(e *Expr, right func() *Expr) *Expr {
	switch {
	case p.take("any"), p.take("some"):
		e.Op = Any
	case p.take("all"):
		e.Op = All
	default:
		e.Args = append(e.Args, right())
		return e
	}
	if p.atQuery() {
		e.Query = p.subquery()
		return e
	}
	p.expect("(")
	e.Args = append(e.Args, p.expr())
	p.expect(")")
	return e
}

// predicate parses BETWEEN, IN, LIKE and SIMILAR TO.
func (p *parser) predicate() *Expr {
	e := p.operation()
	at := p.peek().Start
	not := p.ahead(1).Is("between", "in", "like", "ilike", "similar") && p.take("not")
	switch {
	case p.take("between"):
		name := "between"
		if p.take("symmetric") {
			name = "between symmetric"
		}
		low := p.operation()
		p.expect("and")
		return negated(not, callOf(name, at, e, low, p.operation()))
	case p.take("in"):
		if p.atQuery() {
			return negated(not, &Expr{Op: Any, Name: "=", Offset: at, Args: []*Expr{e}, Query: p.subquery()})
		}
		return negated(not, &Expr{Op: In, Offset: at, Args: append([]*Expr{e}, parenthesized(p, p.expr)...)})
	case p.peek().Is("like", "ilike", "similar"):
		name := map[string]string{"like": "~~", "ilike": "~~*", "similar": "similar to"}[p.next().Text]
		if name == "similar to" {
			p.expect("to")
		}
		if not {
			name = "!" + name
		}
		e = p.quantified(callOf(name, at, e), p.operation)
		if e.Op == Call && p.take("escape") {
			e.Args = append(e.Args, p.operation())
		}
	}
	return e
}

// operation parses the operators that bind more tightly than predicates.
func (p *parser) operation() *Expr {
	return p.binary(0)
}

func (p *parser) binary(level int) *Expr {
	levels := [...][]string{
		{"||", "~", "!~", "~*", "!~*", "~~", "!~~", "&", "|", "#", "<<", ">>", "->", "->>", "&&", "operator"},
		{"+", "-"},
		{"*", "/", "%"},
		{"^"},
	}
	if level == len(levels) {
		return p.zoned()
	}
	defer p.ascend(p.depth)
	e := p.binary(level + 1)
	for p.peek().Is(levels[level]...) && (!p.peek().Is("operator") || p.ahead(1).Is("(")) {
		p.descend()
		e = p.operand(e, func() *Expr { return p.binary(level + 1) })
	}
	return e
}

func (p *parser) zoned() *Expr {
	e := p.signed()
	for {
		switch {
		case p.take("at", "time", "zone"):
			p.descend()
			e = callOf("timezone", e.Offset, p.signed(), e)
		case p.take("collate"):
			p.take("pg_catalog", ".")
			if !slices.Contains([]string{"C", "POSIX", "default", "ucs_basic"}, p.peek().Text) {
				p.unexpected()
			}
			p.next()
		default:
			return e
		}
	}
}

func (p *parser) signed() *Expr {
	if !p.peek().Is("-", "+", "~") {
		return p.postfix()
	}
	p.descend()
	sign := p.next()
	if sign.Is("~") { // it binds less tightly than arithmetic
		return callOf("~", sign.Start, p.binary(1))
	}
	e := p.signed()
	if !sign.Is("-") || e.Op != Number {
		return callOf(sign.Text, sign.Start, e)
	}
	digits, negative := strings.CutPrefix(e.Name, "-")
	if !negative {
		digits = "-" + digits
	}
	return &Expr{Op: Number, Name: digits, Offset: sign.Start}
}

func (p *parser) postfix() *Expr {
	e := p.primary()
	for p.peek().Is("::", "[", ".") {
		p.descend()
		switch t := p.next(); t.Text {
		case "::":
			e = p.cast(e)
		case "[":
			e = callOf("[]", t.Start, e, p.expr())
			if p.take(":") {
				e.Args = append(e.Args, p.expr())
			}
			p.expect("]")
		default:
			e = &Expr{Op: Field, Name: p.label(), Offset: t.Start, Args: []*Expr{e}}
		}
	}
	return e
}

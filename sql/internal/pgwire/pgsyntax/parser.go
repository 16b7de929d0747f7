package pgsyntax

import (
	"fmt"
	"strings"

	"github.com/moldau/moldau/sql/internal/pgwire/pgtoken"
	"github.com/moldau/moldau/sql/internal/pgwire/pgvalue"
)

// depthMax is the maximum nesting of a statement. Each operator of a chain other than AND and OR counts
// as a level.
const depthMax = 400

// reserved lists the words that cannot name a column or a table without quotes.
const reserved = " all and any array as asc between both case cast collate cross desc distinct else end except false fetch for from full group having ilike in inner " +
	"intersect into is isnull join lateral leading left like limit natural not notnull null offset on only or order outer right select similar some " +
	"table then trailing true union using when where window with "

// IsReserved reports whether a name needs quotes because it is a keyword.
func IsReserved(word string) bool {
	return strings.Contains(reserved, " "+word+" ")
}

// Reserved returns the reserved words.
func Reserved() []string {
	return strings.Fields(reserved)
}

// IsQuery reports whether a statement starts like a query.
func IsQuery(tokens pgtoken.List) bool {
	return tokens.At(0).Is("select", "with", "values", "table", "(")
}

// CutExplain returns the tokens after EXPLAIN if a query follows that word. Otherwise it returns all tokens.
func CutExplain(tokens pgtoken.List) (rest pgtoken.List, found bool) {
	if tokens.At(0).Is("explain") && IsQuery(tokens[1:]) {
		return tokens[1:], true
	}
	return tokens, false
}

// Parse parses the tokens of a query. text is the text from which they were scanned.
func Parse(text string, tokens pgtoken.List) (q *Query, err error) {
	defer pgvalue.Catch(&err)
	p := &parser{text: text, tokens: tokens}
	q = p.query()
	if p.peek().Kind != pgtoken.End {
		p.unexpected()
	}
	return q, nil
}

type parser struct {
	text      string
	tokens    pgtoken.List
	at, depth int
}

func (p *parser) peek() pgtoken.Token {
	return p.tokens.At(p.at)
}

func (p *parser) ahead(n int) pgtoken.Token {
	return p.tokens.At(p.at + n)
}

func (p *parser) next() pgtoken.Token {
	p.at++
	return p.ahead(-1)
}

// take consumes a sequence of words or symbols, and reports whether it was there.
func (p *parser) take(texts ...string) bool {
	for i, text := range texts {
		if !p.ahead(i).Is(text) {
			return false
		}
	}
	p.at += len(texts)
	return true
}

func (p *parser) expect(texts ...string) {
	if !p.take(texts...) {
		p.unexpected()
	}
}

// oneOf consumes one of several words.
func (p *parser) oneOf(texts ...string) string {
	if !p.peek().Is(texts...) {
		p.unexpected()
	}
	return p.next().Text
}

func (p *parser) unexpected() {
	t := p.peek()
	if t.Kind == pgtoken.End {
		pgvalue.Failf(pgvalue.CodeSyntax, "syntax error at end of input")
	}
	message := fmt.Sprintf("syntax error or unsupported syntax at or near %.40q", p.text[t.Start:t.End])
	pgvalue.Check(&pgvalue.Error{Code: pgvalue.CodeSyntax, Message: message, Offset: t.Start + 1})
}

// descend counts a level of nesting.
func (p *parser) descend() {
	p.depth++
	if p.depth > depthMax {
		pgvalue.Failf(pgvalue.CodeDepth, "the query is nested more than %d levels deep", depthMax)
	}
}

// ascend returns to an earlier level.
func (p *parser) ascend(depth int) {
	p.depth = depth
}

// label consumes a name, which may be a keyword.
func (p *parser) label() string {
	if !p.peek().IsName() {
		p.unexpected()
	}
	t := p.next()
	if t.Kind == pgtoken.Backquoted {
		return pgtoken.SwapCase(t.Text)
	}
	return t.Text
}

func (p *parser) atName() bool {
	return p.peek().IsName() && (p.peek().Kind != pgtoken.Word || !IsReserved(p.peek().Text))
}

func (p *parser) name() string {
	if !p.atName() {
		p.unexpected()
	}
	return p.label()
}

// alias consumes an alias, if there is one.
func (p *parser) alias() string {
	if p.take("as") || p.atName() {
		return p.label()
	}
	return ""
}

func list[T any](p *parser, element func() T) []T {
	all := []T{element()}
	for p.take(",") {
		all = append(all, element())
	}
	return all
}

func parenthesized[T any](p *parser, element func() T) []T {
	p.expect("(")
	all := list(p, element)
	p.expect(")")
	return all
}

// atQuery reports whether a query in parentheses follows, and not an expression or a join that starts
// with one.
func (p *parser) atQuery() bool {
	opened := 0
	for p.ahead(opened).Is("(") && opened <= depthMax {
		opened++
	}
	if opened == 0 || !p.ahead(opened).Is("select", "with", "values", "table") {
		return false
	}
	for i, depth := opened, opened; opened > 1 && p.ahead(i).Kind != pgtoken.End; i++ {
		if p.ahead(i).Is("(") {
			depth++
		} else if p.ahead(i).Is(")") {
			depth--
		}
		if depth < opened {
			opened = depth
			if !p.ahead(i+1).Is(")", "union", "intersect", "except", "order", "limit", "offset", "fetch") {
				return false
			}
		}
	}
	return true
}

func (p *parser) subquery() *Query {
	p.expect("(")
	q := p.query()
	p.expect(")")
	return q
}

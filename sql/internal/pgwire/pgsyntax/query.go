package pgsyntax

import (
	"slices"

	"github.com/moldau/moldau/sql/internal/pgwire/pgtoken"
	"github.com/moldau/moldau/sql/internal/pgwire/pgvalue"
)

// groupingSetsMax is the maximum number of grouping sets of a query.
const groupingSetsMax = 256

func (p *parser) query() *Query {
	defer p.ascend(p.depth)
	p.descend()
	var with []*CTE
	if p.take("with") {
		recursive := p.take("recursive")
		with = list(p, func() *CTE { return p.cte(recursive) })
	}
	q := p.setOperation(func() *Query { return p.setOperation(p.simpleQuery, "intersect") }, "union", "except")
	q.With, q.Order = with, p.orderBy()
	p.limits(q)
	return q
}

func (p *parser) cte(recursive bool) *CTE {
	c := &CTE{Name: p.name(), Recursive: recursive}
	if p.peek().Is("(") {
		c.Columns = parenthesized(p, p.name)
	}
	p.expect("as")
	_ = p.take("materialized") || p.take("not", "materialized")
	c.Query = p.subquery()
	return c
}

func (p *parser) setOperation(operand func() *Query, operators ...string) *Query {
	q := operand()
	for p.peek().Is(operators...) {
		p.descend()
		q = &Query{Left: q, Operator: p.next().Text}
		q.All = !p.take("distinct") && p.take("all")
		q.Right = operand()
	}
	return q
}

func (p *parser) limits(q *Query) {
	for {
		switch {
		case q.Limit == nil && p.take("limit", "all"):
			q.Limit = &Expr{Op: Null}
		case q.Limit == nil && p.take("limit"):
			q.Limit = p.expr()
		case q.Offset == nil && p.take("offset"):
			q.Offset = p.expr()
			_ = p.take("row") || p.take("rows")
		case q.Limit == nil && p.take("fetch"):
			p.oneOf("first", "next")
			q.Limit = &Expr{Op: Number, Name: "1"}
			if !p.peek().Is("row", "rows") {
				q.Limit = p.primary()
			}
			p.oneOf("row", "rows")
			q.WithTies = q.Order != nil && p.take("with", "ties")
			if !q.WithTies {
				p.expect("only")
			}
		default:
			return
		}
	}
}

func (p *parser) orderBy() []Ordering {
	if !p.take("order", "by") {
		return nil
	}
	return list(p, func() Ordering {
		o := Ordering{Expr: p.expr(), Desc: !p.take("asc") && p.take("desc")}
		o.NullsFirst = p.take("nulls", "first") || !p.take("nulls", "last") && o.Desc
		return o
	})
}

func (p *parser) simpleQuery() *Query {
	switch {
	case p.peek().Is("("):
		return &Query{Left: p.subquery()}
	case p.take("values"):
		return &Query{Values: list(p, func() []*Expr { return parenthesized(p, p.expr) })}
	case p.take("table"):
		return &Query{Select: &Select{Items: []Item{{Expr: &Expr{Op: Star}}}, From: p.source()}}
	}
	p.expect("select")
	s := &Select{Windows: map[string]*Window{}}
	if p.take("distinct", "on") {
		s.DistinctOn = parenthesized(p, p.expr)
	} else {
		s.Distinct = !p.take("all") && p.take("distinct")
	}
	s.Items = list(p, p.item)
	if p.take("from") {
		s.From = p.joins()
		for p.take(",") {
			p.descend()
			s.From = &Source{Left: s.From, Right: p.joins()}
		}
	}
	if p.take("where") {
		s.Where = p.expr()
	}
	if p.take("group", "by") {
		s.Groups = [][]*Expr{nil}
		for _, sets := range list(p, p.groupingSets) {
			s.Groups = product(s.Groups, sets)
		}
	}
	if p.take("having") {
		s.Having = p.expr()
	}
	for more := p.take("window"); more; more = p.take(",") {
		name := p.name()
		p.expect("as")
		s.Windows[name] = p.window()
	}
	return &Query{Select: s}
}

func (p *parser) item() Item {
	if p.peek().Is("*") {
		return Item{Expr: &Expr{Op: Star, Offset: p.next().Start}}
	}
	return Item{p.expr(), p.alias()}
}

// groupingSets parses an element of GROUP BY.
func (p *parser) groupingSets() (sets [][]*Expr) {
	defer p.ascend(p.depth)
	p.descend()
	switch {
	case p.take("grouping", "sets"):
		return slices.Concat(parenthesized(p, p.groupingSets)...)
	case p.ahead(1).Is("(") && p.take("rollup"):
		units := parenthesized(p, p.groupingUnit)
		checkSets(len(units))
		for n := len(units); n >= 0; n-- {
			sets = append(sets, slices.Concat(units[:n]...))
		}
		return sets
	case p.ahead(1).Is("(") && p.take("cube"):
		sets = [][]*Expr{nil}
		for _, unit := range parenthesized(p, p.groupingUnit) {
			sets = product(sets, [][]*Expr{unit, nil})
		}
		return sets
	}
	return [][]*Expr{p.groupingUnit()}
}

func (p *parser) groupingUnit() []*Expr {
	if p.take("(", ")") {
		return nil
	}
	e := p.expr()
	if e.Op == Row {
		return e.Args
	}
	return []*Expr{e}
}

func checkSets(n int) {
	if n > groupingSetsMax {
		pgvalue.Failf(pgvalue.CodeDepth, "a query can have at most %d grouping sets", groupingSetsMax)
	}
}

func product(left, right [][]*Expr) (sets [][]*Expr) {
	checkSets(len(left) * len(right))
	for _, l := range left {
		for _, r := range right {
			if len(l)+len(r) > depthMax {
				pgvalue.Failf(pgvalue.CodeDepth, "GROUP BY can have at most %d expressions", depthMax)
			}
			sets = append(sets, slices.Concat(l, r))
		}
	}
	return sets
}

func (p *parser) joins() *Source {
	s := p.source()
	for p.peek().Is("join", "inner", "left", "right", "full", "cross", "natural") {
		p.descend()
		s = &Source{Offset: p.peek().Start, Left: s, Natural: p.take("natural")}
		s.KeepsLeft, s.KeepsRight = p.peek().Is("left", "full"), p.peek().Is("right", "full")
		cross := p.peek().Is("cross")
		if !p.take("join") {
			p.oneOf("inner", "left", "right", "full", "cross")
			_ = (s.KeepsLeft || s.KeepsRight) && p.take("outer")
			p.expect("join")
		}
		if cross || s.Natural {
			s.Right = p.source()
			continue
		}
		s.Right = p.joins()
		if p.take("using") {
			s.Using = parenthesized(p, p.name)
		} else {
			p.expect("on")
			s.On = p.expr()
		}
	}
	return s
}

func (p *parser) source() *Source {
	defer p.ascend(p.depth)
	p.descend()
	s := &Source{Lateral: p.take("lateral"), Offset: p.peek().Start}
	switch {
	case p.atQuery():
		s.Query = p.subquery()
	case p.take("("):
		s = p.joins()
		p.expect(")")
		return s
	default:
		p.take("only")
		s.Table = p.name()
		for p.take(".") {
			s.Schema, s.Table = s.Table, p.label()
		}
		last := p.ahead(-1)
		s.Written = p.text[last.Start:last.End]
		if last.Kind == pgtoken.Name {
			s.Written = pgtoken.EngineName(last.Text, true)
		}
		if s.Table == "pg_get_keywords" { // the catalog has this function as a table
			p.expect("(", ")")
		} else if p.peek().Is("(") {
			s.Call, s.Lateral = p.call(s.Table, s.Offset), true
			s.Ordinality = p.take("with", "ordinality")
		}
	}
	s.Alias = p.alias()
	if s.Alias == "" {
		s.Alias = s.Table
	} else if p.peek().Is("(") {
		s.Columns = parenthesized(p, p.name)
	}
	return s
}

func (p *parser) window() *Window {
	w := &Window{}
	p.expect("(")
	if p.atName() && !p.peek().Is("partition", "rows", "range", "groups") {
		w.Base = p.name()
	}
	if p.take("partition", "by") {
		w.Partition = list(p, p.expr)
	}
	w.Order = p.orderBy()
	if p.peek().Is("rows", "range", "groups") {
		w.Mode = p.next().Text
		between := p.take("between")
		w.Start = p.bound()
		if between {
			p.expect("and")
			w.End = p.bound()
		}
	}
	p.expect(")")
	return w
}

func (p *parser) bound() (b Bound) {
	if p.take("current", "row") {
		return b
	}
	if !p.take("unbounded") {
		b.Distance = p.expr()
	}
	b.Direction = 1
	if p.oneOf("preceding", "following") == "preceding" {
		b.Direction = -1
	}
	return b
}

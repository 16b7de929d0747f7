package pgquery

import (
	"slices"
	"strings"

	"github.com/moldau/moldau/sql/internal/pgwire/pgsyntax"
	pg "github.com/moldau/moldau/sql/internal/pgwire/pgvalue"
)

// conjunct is one of the conditions that AND combines.
type conjunct struct {
	value
	usage
	// operator is set for a comparison, whose sides then have the same type.
	operator string
	sides    [2]side
	// list holds the constants of IN, whose operand is the first side.
	list []any
}

type side struct {
	value
	usage
}

func (m *machine) conjuncts(e *pgsyntax.Expr, sc *scope) (all []conjunct) {
	if e == nil {
		return nil
	}
	if e.Op == pgsyntax.And {
		for _, operand := range e.Args {
			all = append(all, m.conjuncts(operand, sc)...)
		}
		return all
	}
	var c conjunct
	c.usage = sc.measure(func() {
		if _, ok := outcomes(e.Name); !ok || e.Op != pgsyntax.Call || len(e.Args) != 2 || e.Args[0].Op == pgsyntax.Row {
			c.value = m.conditions([]*pgsyntax.Expr{e}, sc)[0]
			return
		}
		for i, operand := range e.Args {
			c.sides[i].usage = sc.measure(func() { c.sides[i].value = m.expr(operand, sc) })
		}
		pg.Check(located(e.Offset, func() { c = m.comparison(e.Name, c.sides[0], c.sides[1]) }))
	})
	m.noteList(&c, e, sc)
	return []conjunct{c}
}

func (m *machine) comparison(operator string, a, b side) conjunct {
	a.value, b.value = m.align(operator, a.value, b.value)
	return conjunct{value: m.compare(operator, a.value, b.value), operator: operator, sides: [2]side{a, b}}
}

// noteList recognizes a column that IN or ANY compares with literals or parameters.
func (m *machine) noteList(c *conjunct, e *pgsyntax.Expr, sc *scope) {
	if e.Op == pgsyntax.Or {
		e = m.asList(e, sc)
	}
	isList := e.Op == pgsyntax.In || e.Op == pgsyntax.Any && e.Name == "=" && e.Query == nil
	if !isList || e.Args[0].Op != pgsyntax.Column || slices.ContainsFunc(e.Args[1:], hasQuery) {
		return
	}
	operands := m.exprs(e.Args, sc)
	column := operands[0]
	for _, item := range operands[1:] {
		t := column.Type
		if e.Op == pgsyntax.Any {
			t = t.Array()
		}
		if !item.constant || t == pg.Unknown || !item.ConvertsTo(t) {
			c.list = nil
			return
		}
		v := m.convert(item, t).eval(nil)
		if elements, ok := v.([]any); ok && e.Op == pgsyntax.Any {
			c.list = append(c.list, elements...)
		} else {
			c.list = append(c.list, v)
		}
	}
	c.sides[0].value = column
}

// asList returns the IN that is equivalent to a chain of OR, or else the chain.
func (m *machine) asList(or *pgsyntax.Expr, sc *scope) *pgsyntax.Expr {
	in := &pgsyntax.Expr{Op: pgsyntax.In}
	for _, e := range or.Args {
		if e.Op != pgsyntax.Call || e.Name != "=" || len(e.Args) != 2 || m.identity(e.Args[0], sc) != m.identity(or.Args[0].Args[0], sc) {
			return or
		}
		in.Args = append(in.Args, e.Args[min(len(in.Args), 1):]...)
	}
	return in
}

func hasQuery(e *pgsyntax.Expr) bool {
	return e.Query != nil || slices.ContainsFunc(e.Operands(), hasQuery)
}

// place applies a condition as early as possible within a source.
func (s *source) place(c conjunct) {
	j := s.join
	switch {
	case c.volatile || !c.local():
		s.filters = append(s.filters, c.value)
	case j == nil:
		s.filters = append(s.filters, c.value)
		s.request(c)
	case c.within(j.left) && !j.keepsRight:
		j.left.place(c)
	case c.within(j.right) && !j.keepsLeft:
		j.right.place(c)
	case !j.keepsLeft && !j.keepsRight:
		j.add(c)
	default:
		s.filters = append(s.filters, c.value)
	}
}

// request tells a table about a comparison of one of its columns with constants.
func (s *source) request(c conjunct) {
	column, other, operator := c.sides[0].value, c.sides[1].value, c.operator
	if column.constant {
		column, other, operator = other, column, strings.NewReplacer("<>", "<>", "<", ">", ">", "<").Replace(operator)
	}
	values := c.list
	if values != nil {
		operator = "="
	} else if other.constant {
		values = []any{other.eval(nil)}
	}
	values = slices.DeleteFunc(values, func(v any) bool { return v == nil })
	if column.column != nil && len(column.column.positions) == 1 && len(values) > 0 {
		s.conditions = append(s.conditions, Condition{column.column.positions[0] - s.from, operator, values})
	}
}

// filtered compiles FROM and WHERE. If only WHERE refers to an enclosing query, the rows are read once,
// and looked up by the equalities with that query.
func (m *machine) filtered(s *pgsyntax.Select, sc *scope) frames {
	var from *source
	u := sc.measure(func() { from = m.source(s.From, sc) })
	var correlated []value
	var inner, outer []value
	for _, c := range m.conjuncts(s.Where, sc) {
		a, b := c.sides[0], c.sides[1]
		if a.outer {
			a, b = b, a
		}
		switch {
		case u.outer || !c.outer:
			from.place(c)
		case c.operator == "=" && !c.volatile && !a.outer && !b.local():
			inner, outer = append(inner, a.value), append(outer, b.value)
		default:
			correlated = append(correlated, c.value)
		}
	}
	if inner == nil && correlated == nil {
		return func(enclosing *frame, yield func(*frame) bool) bool {
			f := &frame{outer: enclosing, row: make([]any, sc.width)}
			return from.each(f, func() bool { return yield(f) })
		}
	}
	indexed := once(false, func(f *frame) *index { return newIndex(from, inner, f, m.account()) })
	return func(enclosing *frame, yield func(*frame) bool) bool {
		f := &frame{outer: enclosing, row: make([]any, sc.width)}
		x := indexed(f)
		for _, i := range x.find(outer, f) {
			m.step()
			copy(f.row, x.rows[i])
			if holds(correlated, f) && !yield(f) {
				return false
			}
		}
		return true
	}
}

package pgquery

import (
	"slices"
	"strings"

	"github.com/moldau/moldau/sql/internal/pgwire/pgsyntax"
	pg "github.com/moldau/moldau/sql/internal/pgwire/pgvalue"
)

// alternativesMax is the maximum number of branches of an OR that become keys of a join.
const alternativesMax = 16

// conjunct is one of the conditions that AND combines. It only distinguishes true from other results.
type conjunct struct {
	value
	usage
	expr *pgsyntax.Expr
	// operator is set for a comparison, whose sides then have the same type.
	operator string
	sides    [2]side
	// list holds the constants of IN, whose operand is the first side.
	list []any
	// branches holds the conjuncts of each operand of an OR.
	branches [][]conjunct
}

type side struct {
	value
	usage
}

func (m *machine) conjuncts(e *pgsyntax.Expr, sc *scope) (all []conjunct) {
	if e == nil {
		return nil
	}
	switch simple := simplified(e); {
	case simple.Op == pgsyntax.And:
		for _, operand := range simple.Args {
			all = append(all, m.conjuncts(operand, sc)...)
		}
		return all
	case simple.Op == pgsyntax.Or && !m.Lenient: // only m.expr defers the errors of a lenient query
		all = m.disjunction(simple, sc)
		all[len(all)-1].expr = e
		m.noteList(&all[len(all)-1], e, sc)
		return all
	}
	var c conjunct
	c.usage = sc.measure(func() { c = m.test(e, sc) })
	c.expr = e
	m.noteList(&c, e, sc)
	return []conjunct{c}
}

func callOf(name string, offset int, args ...*pgsyntax.Expr) *pgsyntax.Expr {
	return &pgsyntax.Expr{Op: pgsyntax.Call, Name: name, Offset: offset, Args: args}
}

func isCall(e *pgsyntax.Expr, name string, args int) bool {
	return e.Op == pgsyntax.Call && e.Name == name && len(e.Args) == args
}

// simplified rewrites the conditions that hide equalities between columns: an equality of rows, and IN with
// columns.
func simplified(e *pgsyntax.Expr) *pgsyntax.Expr {
	isColumn := func(e *pgsyntax.Expr) bool { return e.Op == pgsyntax.Column }
	out := &pgsyntax.Expr{Op: pgsyntax.And, Offset: e.Offset}
	switch {
	case isCall(e, "=", 2) && e.Args[0].Op == pgsyntax.Row && e.Args[1].Op == pgsyntax.Row && len(e.Args[0].Args) == len(e.Args[1].Args):
		for i, field := range e.Args[0].Args {
			out.Args = append(out.Args, callOf("=", e.Offset, field, e.Args[1].Args[i]))
		}
	case e.Op == pgsyntax.In && len(e.Args) <= 1+alternativesMax && !slices.ContainsFunc(e.Args, func(e *pgsyntax.Expr) bool { return !isColumn(e) }):
		if len(e.Args) > 2 {
			out.Op = pgsyntax.Or
		}
		for _, item := range e.Args[1:] {
			out.Args = append(out.Args, callOf("=", e.Offset, e.Args[0], item))
		}
	default:
		return e
	}
	return out
}

// test compiles a condition, and keeps the sides of a comparison.
func (m *machine) test(e *pgsyntax.Expr, sc *scope) (c conjunct) {
	call, operator := e, e.Name
	nullSafe := isCall(e, "not", 1) && isCall(e.Args[0], "is distinct from", 2) && !m.Lenient
	if nullSafe {
		call, operator = e.Args[0], "="
	}
	if _, ok := outcomes(operator); !ok || !isCall(call, call.Name, 2) || call.Args[0].Op == pgsyntax.Row {
		return conjunct{value: m.conditions([]*pgsyntax.Expr{e}, sc)[0]}
	}
	for i, operand := range call.Args {
		c.sides[i].usage = sc.measure(func() { c.sides[i].value = m.expr(operand, sc) })
	}
	pg.Check(located(e.Offset, func() { c = m.comparison(operator, c.sides[0], c.sides[1]) }))
	if !nullSafe {
		return c
	}
	for i, s := range c.sides { // in arrays, NULL equals NULL
		c.sides[i].value = value{Type: s.Type, eval: func(f *frame) any { return []any{s.eval(f)} }}
	}
	return m.comparison("=", c.sides[0], c.sides[1])
}

// disjunction compiles an OR. The equalities that all its operands have precede it in the result.
func (m *machine) disjunction(e *pgsyntax.Expr, sc *scope) (all []conjunct) {
	var or conjunct
	var operands []value
	or.usage = sc.measure(func() {
		for _, operand := range e.Args {
			branch := m.conjuncts(operand, sc)
			or.branches = append(or.branches, branch)
			operands = append(operands, value{Type: pg.Bool, eval: func(f *frame) any { return holds(branch, f) }})
		}
	})
	or.value = logic(true, operands...)
	for _, c := range or.branches[0] {
		lacks := func(branch []conjunct) bool {
			return !slices.ContainsFunc(branch, func(other conjunct) bool { return m.identity(other.expr, sc) == m.identity(c.expr, sc) })
		}
		if c.operator == "=" && !c.volatile && !slices.ContainsFunc(or.branches[1:], lacks) {
			all = append(all, c)
		}
	}
	return append(all, or)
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
		s.filters = append(s.filters, c)
	case s.inner != nil:
		s.inner.place(c)
	case j == nil:
		s.filters = append(s.filters, c)
		s.request(c)
	case c.within(j.left) && !j.keepsRight:
		j.left.place(c)
	case c.within(j.right) && !j.keepsLeft:
		j.right.place(c)
	case !j.keepsLeft && !j.keepsRight:
		j.add(c)
	default:
		s.filters = append(s.filters, c)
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
	var correlated []conjunct
	var keys lookup // its left side is the enclosing query
	for _, c := range m.conjuncts(s.Where, sc) {
		a, b := c.sides[0], c.sides[1]
		if a.outer {
			a, b = b, a
		}
		switch {
		case u.outer || !c.outer:
			from.place(c)
		case c.operator == "=" && !c.volatile && !a.outer && !b.local():
			keys.add(c, b, a)
		default:
			correlated = append(correlated, c)
		}
	}
	if m.outline.from = from; keys.left == nil && correlated == nil {
		return func(enclosing *frame, yield func(*frame) bool) bool {
			f := &frame{outer: enclosing, row: make([]any, sc.width)}
			return from.each(f, func() bool { return yield(f) })
		}
	}
	m.outline.add("Lookup" + when(keys.left != nil, " by "+describeAll(keys.conjuncts)) + when(correlated != nil, ", if "+describeAll(correlated)))
	indexed := once(false, func(f *frame) *index { return newIndex(from, []lookup{keys}, f, m.account()) })
	return func(enclosing *frame, yield func(*frame) bool) bool {
		f := &frame{outer: enclosing, row: make([]any, sc.width)}
		x := indexed(f)
		for _, i := range x.find(f) {
			m.step()
			x.load(i, f)
			if holds(correlated, f) && !yield(f) {
				return false
			}
		}
		return true
	}
}

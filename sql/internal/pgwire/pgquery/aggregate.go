package pgquery

import (
	"slices"

	"github.com/moldau/moldau/sql/internal/pgwire/pgfunc"
	"github.com/moldau/moldau/sql/internal/pgwire/pgsyntax"
	pg "github.com/moldau/moldau/sql/internal/pgwire/pgvalue"
)

// aggregate is a compiled call of an aggregate function.
type aggregate struct {
	*pgfunc.Call
	inputs   []value // the arguments, and then the values by which the rows are sorted
	filter   []value
	order    ordering
	distinct bool
	identity int
	buffer   []any
}

// aggregate compiles a call that is computed for each group.
func (m *machine) aggregate(e *pgsyntax.Expr, sc *scope) value {
	g, windows, sets := sc.grouping, sc.windows, sc.sets
	if g == nil {
		pg.Failf(pg.CodeGrouping, "aggregate functions are allowed only in the SELECT list, HAVING and ORDER BY, and cannot be nested")
	}
	i := slices.IndexFunc(g.aggregates, func(a *aggregate) bool { return a.identity == m.identity(e, sc) })
	if i < 0 {
		sc.grouping, sc.windows, sc.sets = nil, nil, nil
		defer func() { sc.grouping, sc.windows, sc.sets = g, windows, sets }()
		var a *aggregate
		if u := sc.measure(func() { a = m.aggregateCall(e, sc) }); u.outer && !u.local() {
			pg.Failf(pg.CodeUnsupported, "an aggregate in a subquery must use a column of that subquery")
		}
		a.identity = m.identity(e, sc)
		i, g.aggregates = len(g.aggregates), append(g.aggregates, a)
		checkColumns(i)
	}
	return value{Type: g.aggregates[i].Result, eval: func(f *frame) any { return f.group[len(g.keys)+i] }}
}

func (m *machine) aggregateCall(e *pgsyntax.Expr, sc *scope) *aggregate {
	if e.WithinGroup != pgfunc.NeedsWithinGroup(e.Name) || e.WithinGroup && (len(e.Order) != 1 || e.Distinct || e.Over != nil) {
		pg.Failf(pg.CodeSyntax, "percentile_cont, percentile_disc and mode need WITHIN GROUP with one expression, and other functions cannot have it")
	}
	a := &aggregate{order: ordering{items: e.Order}, distinct: e.Distinct}
	if u := sc.measure(func() { a.inputs = m.exprs(e.Args, sc) }); e.WithinGroup && u.local() {
		pg.Failf(pg.CodeGrouping, "the argument of %s must be the same for all rows", e.Name)
	}
	if e.WithinGroup {
		a.inputs = append(a.inputs, m.expr(e.Order[0].Expr, sc))
	}
	a.Call = m.resolve(e.Name, a.inputs)
	for i, input := range a.inputs {
		if e.Distinct {
			ordered(input)
		}
		if e.Distinct && e.Order == nil && a.AcceptsNull { // PostgreSQL sorts to find duplicates, which shows in a list
			a.order.items, a.order.positions = append(a.order.items, pgsyntax.Ordering{}), append(a.order.positions, i)
		}
	}
	for _, o := range e.Order {
		a.order.positions, a.inputs = append(a.order.positions, len(a.inputs)), append(a.inputs, ordered(m.expr(o.Expr, sc)))
	}
	if e.Filter != nil {
		a.filter = m.conditions([]*pgsyntax.Expr{e.Filter}, sc)
	}
	return a
}

// aggregation is the state of an aggregate for one group or frame.
type aggregation struct {
	*aggregate
	state   pgfunc.Accumulator
	seen    map[string]int
	pending [][]any // the rows that must be sorted first
	held    *account
}

func (a *aggregate) start(held *account) *aggregation {
	s := &aggregation{aggregate: a, state: a.Start(a.Call), held: held}
	if a.distinct {
		s.seen = map[string]int{}
	}
	return s
}

func (s *aggregation) add(f *frame) {
	if !holds(s.filter, f) {
		return
	}
	s.buffer = evalAll(s.inputs, f, s.buffer[:0])
	switch args := s.buffer[:len(s.Args)]; {
	case !s.AcceptsNull && slices.Contains(args, nil):
	case s.distinct && !s.held.note(s.seen, args...):
	case s.order.items != nil:
		s.pending = append(s.pending, s.held.keep(s.buffer))
	default:
		s.held.add(s.state.Add(args))
	}
}

func (s *aggregation) result() any {
	sortStably(s.pending, s.order.compare)
	for _, row := range s.pending {
		s.state.Add(row[:len(s.Args)])
	}
	s.pending = nil
	return s.state.Result()
}

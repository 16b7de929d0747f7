package pgquery

import (
	"github.com/moldau/moldau/sql/internal/pgwire/pgsyntax"
	pg "github.com/moldau/moldau/sql/internal/pgwire/pgvalue"
)

// nested compiles a query within a scope, and reports whether it depends on the rows of any scope.
func (m *machine) nested(q *pgsyntax.Query, sc *scope) (r relation, correlated bool) {
	between := &scope{outer: sc}
	r = m.query(q, between)
	rows := r.rows
	r.rows = func(f *frame, yield func([]any) bool) bool { return rows(&frame{outer: f}, yield) }
	return m.settled(r), between.outerReads > 0
}

// operand is like nested for a query within an expression.
func (m *machine) operand(q *pgsyntax.Query, sc *scope) (r relation, correlated bool) {
	r, correlated = m.nested(q, sc)
	m.outline.last().add("Subquery, " + map[bool]string{false: "once", true: "for each row"}[correlated]).aside = true
	return r, correlated
}

// once computes a result only the first time, unless it is correlated.
func once[T any](correlated bool, compute func(*frame) T) func(*frame) T {
	var result T
	done := false
	return func(f *frame) T {
		if !done {
			result, done = compute(f), !correlated
		}
		return result
	}
}

// withoutStar replaces the * of a plain SELECT by a constant, so that EXISTS neither reads nor keeps the columns.
func withoutStar(q *pgsyntax.Query) *pgsyntax.Query {
	s := q.Select
	if s == nil || s.From == nil || len(s.Items) != 1 || s.Items[0].Expr.Op != pgsyntax.Star || s.Items[0].Expr.Table != "" {
		return q
	}
	if s.Distinct || s.DistinctOn != nil || s.Groups != nil || s.Having != nil || q.Order != nil {
		return q
	}
	out := *q
	out.Select = new(*s)
	out.Select.Items = []pgsyntax.Item{{Expr: &pgsyntax.Expr{Op: pgsyntax.Number, Name: "1"}}}
	return &out
}

// subquery compiles EXISTS, ARRAY, and a query that is used as a value.
func (m *machine) subquery(e *pgsyntax.Expr, sc *scope) value {
	q := e.Query
	if e.Op == pgsyntax.Exists {
		q = withoutStar(q)
	}
	r, correlated := m.operand(q, sc)
	if e.Op == pgsyntax.Exists {
		return value{Type: pg.Bool, eval: once(correlated, func(f *frame) any { return !r.rows(f, func([]any) bool { return false }) })}
	}
	if len(r.columns) != 1 {
		pg.Failf(pg.CodeSyntax, "the subquery must return only one column")
	}
	if e.Op == pgsyntax.Array {
		held := m.account()
		return value{Type: arrayType(r.columns[0].Type), eval: once(correlated, func(f *frame) any {
			held.release()
			elements := []any{}
			r.rows(f, func(row []any) bool {
				elements = append(elements, held.keep(row)...)
				return true
			})
			return elements
		})}
	}
	return value{Type: r.columns[0].Type, eval: once(correlated, func(f *frame) (result any) {
		found := false
		r.rows(f, func(row []any) bool {
			if found {
				pg.Failf(pg.CodeCardinality, "more than one row returned by a subquery used as an expression")
			}
			result, found = row[0], true
			return true
		})
		return result
	})}
}

// member compiles IN with a subquery.
func (m *machine) member(e *pgsyntax.Expr, sc *scope) value {
	left := m.fields(e.Args[0], sc)
	r, correlated := m.operand(e.Query, sc)
	checkWidths(len(left), len(r.columns))
	for i, v := range left {
		t := comparedAs("=", v.Type, r.columns[i].Type)
		left[i], r = m.convert(v, t), m.converted(r, i, t)
	}
	set := m.newRowSet()
	rows := once(correlated, func(f *frame) *rowSet {
		set.account.release()
		set = m.newRowSet()
		r.rows(f, set.add)
		return set
	})
	return value{Type: pg.Bool, eval: func(f *frame) any { return rows(f).contains(evalAll(left, f, nil)) }}
}

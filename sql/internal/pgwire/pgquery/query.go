package pgquery

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/moldau/moldau/sql/internal/pgwire/pgsyntax"
	pg "github.com/moldau/moldau/sql/internal/pgwire/pgvalue"
)

// rowSource yields rows, given the frame of the enclosing scope. It returns false as soon as yield does.
// A row is valid only during the call of yield.
type rowSource func(outer *frame, yield func([]any) bool) bool

// relation is a compiled query.
type relation struct {
	columns []Column
	rows    rowSource
}

// converted casts one column.
func (m *machine) converted(r relation, i int, to pg.Type) relation {
	if r.columns[i].Type == to {
		return r
	}
	cast, columns := m.Env.Cast(r.columns[i].Type, to), slices.Clone(r.columns)
	columns[i].Type, columns[i].Modifier = to, 0
	return relation{columns, func(f *frame, yield func([]any) bool) bool {
		var out []any
		return r.rows(f, func(row []any) bool {
			out = append(out[:0], row...)
			if out[i] != nil {
				out[i] = cast(out[i])
			}
			return yield(out)
		})
	}}
}

// settled gives the columns that are literals the type text.
func (m *machine) settled(r relation) relation {
	for i, c := range r.columns {
		r = m.converted(r, i, m.common("", c.Type))
	}
	return r
}

func (m *machine) query(q *pgsyntax.Query, outer *scope) (r relation) {
	m.outlined(func() { r = m.clauses(q, outer) })
	return r
}

func (m *machine) clauses(q *pgsyntax.Query, outer *scope) relation {
	if q.With != nil {
		return m.with(q, outer)
	}
	var r relation
	var order ordering
	if q.Select != nil {
		r, order = m.selection(q, outer)
	} else {
		r = m.compound(q, outer)
		order = resultOrder(q.Order, r.columns)
	}
	return m.arranged(q, r, order, outer)
}

// compound compiles VALUES, a set operation or a query in parentheses.
func (m *machine) compound(q *pgsyntax.Query, outer *scope) relation {
	switch {
	case q.Values != nil:
		m.outline.add(fmt.Sprintf("Values: %d rows", len(q.Values))).rows = float64(len(q.Values))
		return m.values(q.Values, outer)
	case q.Right == nil:
		return m.query(q.Left, outer)
	}
	left, right := m.query(q.Left, outer), m.query(q.Right, outer)
	checkWidths(len(left.columns), len(right.columns))
	m.outline.add(strings.ToUpper(q.Operator[:1]) + q.Operator[1:] + when(q.All, " All"))
	for i, c := range left.columns {
		t := m.common(q.Operator, c.Type, right.columns[i].Type)
		left, right = m.converted(left, i, t), m.converted(right, i, t)
		if c.Modifier != right.columns[i].Modifier {
			left.columns[i].Modifier = 0
		}
		if !q.All || q.Operator != "union" {
			ordered(value{Type: t})
		}
	}
	out := relation{left.columns, func(f *frame, yield func([]any) bool) bool { return left.rows(f, yield) && right.rows(f, yield) }}
	if q.Operator != "union" {
		out.rows = m.matched(q, left, right)
	}
	if !q.All {
		out.rows = m.distinct(out.rows, func(row []any) []any { return row })
	}
	return out
}

// matched implements INTERSECT and EXCEPT.
func (m *machine) matched(q *pgsyntax.Query, left, right relation) rowSource {
	return func(f *frame, yield func([]any) bool) bool {
		held, counts := m.account(), map[string]int{}
		defer held.release()
		right.rows(f, func(row []any) bool {
			held.note(counts, row...)
			return true
		})
		return left.rows(f, func(row []any) bool {
			key := string(pg.AppendKey(nil, row...))
			found := counts[key] > 0
			if found && q.All {
				counts[key]--
			}
			return found != (q.Operator == "intersect") || yield(row)
		})
	}
}

// distinct keeps the first row with each key.
func (m *machine) distinct(rows rowSource, key func([]any) []any) rowSource {
	return func(f *frame, yield func([]any) bool) bool {
		held, seen := m.account(), map[string]int{}
		defer held.release()
		return rows(f, func(row []any) bool { return !held.note(seen, key(row)...) || yield(row) })
	}
}

func (m *machine) values(rows [][]*pgsyntax.Expr, outer *scope) (r relation) {
	sc, columns := &scope{outer: outer}, make([][]value, len(rows[0]))
	for _, row := range rows {
		checkWidths(len(columns), len(row))
		for i, v := range m.exprs(row, sc) {
			columns[i] = append(columns[i], v)
		}
	}
	for i, column := range columns {
		r.columns = append(r.columns, Column{Name: "column" + strconv.Itoa(i+1), Type: m.unify("VALUES", column)})
	}
	r.rows = func(outer *frame, yield func([]any) bool) bool {
		f, row := &frame{outer: outer}, make([]any, len(columns))
		for n := range rows {
			m.step()
			for i, column := range columns {
				row[i] = column[n].eval(f)
			}
			if !yield(row) {
				return false
			}
		}
		return true
	}
	return r
}

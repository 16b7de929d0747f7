package pgquery

import (
	"cmp"
	"slices"
	"strings"

	"github.com/moldau/moldau/sql/internal/pgwire/pgfunc"
	"github.com/moldau/moldau/sql/internal/pgwire/pgsyntax"
	pg "github.com/moldau/moldau/sql/internal/pgwire/pgvalue"
)

// frames yields the frames of a SELECT, given the frame of the enclosing scope. It may reuse a frame.
type frames func(outer *frame, yield func(*frame) bool) bool

// output is a value that a SELECT computes: an expression, or a column that * stands for.
type output struct {
	expr     *pgsyntax.Expr
	name     *name
	identity int
}

func (m *machine) output(o output, sc *scope) value {
	if sc.grouping != nil {
		if v, ok := sc.grouping.key(o.identity); ok {
			return v
		}
	}
	if o.name != nil {
		return sc.read(o.name)
	}
	return m.expr(o.expr, sc)
}

// selectList holds the results of a SELECT, followed by the values that only sort its rows.
type selectList struct {
	columns []Column
	outputs []output
}

// position returns the result that an expression names by its position or name, or -1.
func (l *selectList) position(e *pgsyntax.Expr) int {
	return resultPosition(e, l.columns, func(i, j int) bool { return l.outputs[i].identity == l.outputs[j].identity })
}

// sortPosition returns the position of an expression of ORDER BY, which it adds if necessary.
func (m *machine) sortPosition(l *selectList, e *pgsyntax.Expr, sc *scope) int {
	i := l.position(e)
	if i < 0 {
		i = slices.IndexFunc(l.outputs, func(o output) bool { return o.identity == m.identity(e, sc) })
	}
	if i < 0 {
		i, l.outputs = len(l.outputs), append(l.outputs, output{expr: e, identity: m.identity(e, sc)})
	}
	checkColumns(len(l.outputs))
	return i
}

func checkColumns(n int) {
	if n > columnsMax {
		pg.Failf(pg.CodeLimit, "a query can have at most %d columns", columnsMax)
	}
}

func (m *machine) selectList(items []pgsyntax.Item, sc *scope) *selectList {
	l := &selectList{}
	for _, item := range items {
		e := item.Expr
		checkColumns(len(l.columns))
		if e.Op != pgsyntax.Star {
			l.columns = append(l.columns, Column{Name: cmp.Or(item.Alias, title(e))})
			l.outputs = append(l.outputs, output{expr: e, identity: m.identity(e, sc)})
			continue
		}
		if sc.names == nil || e.Table != "" && !sc.hasTable(e.Table) {
			failAt(e.Offset, pg.CodeNoTable, "missing FROM-clause entry for %s*", e.Table)
		}
		for _, n := range sc.names {
			if !n.Hidden && (e.Table == "" && !n.merged || e.Table != "" && e.Table == n.table) {
				l.columns = append(l.columns, Column{Name: n.Name})
				l.outputs = append(l.outputs, output{name: n, identity: m.intern(n.identity())})
			}
		}
	}
	return l
}

// title returns the name of a result column that has no alias.
func title(e *pgsyntax.Expr) string {
	switch e.Op {
	case pgsyntax.Column, pgsyntax.Field:
		return e.Name
	case pgsyntax.Call:
		if e.Name == "[]" {
			return title(e.Args[0])
		}
		if !pgfunc.IsOperator(e.Name) {
			return e.Name
		}
	case pgsyntax.Cast:
		return cmp.Or(innerTitle(e), e.Name)
	case pgsyntax.Case, pgsyntax.Switch:
		return cmp.Or(innerTitle(e), "case")
	case pgsyntax.Array:
		return "array"
	case pgsyntax.Exists:
		return "exists"
	case pgsyntax.Subquery:
		if s := e.Query.Select; s != nil {
			return cmp.Or(s.Items[0].Alias, title(s.Items[0].Expr))
		}
	}
	return untitled
}

const untitled = "?column?"

// innerTitle returns the title of what casts and the defaults of CASE enclose, or "".
func innerTitle(e *pgsyntax.Expr) string {
	for e.Op == pgsyntax.Cast || e.Op == pgsyntax.Case || e.Op == pgsyntax.Switch {
		e = e.Args[len(e.Args)-1]
	}
	return strings.TrimPrefix(title(e), untitled)
}

// selection compiles a SELECT, and returns the order that the caller must give to its rows.
func (m *machine) selection(q *pgsyntax.Query, outer *scope) (relation, ordering) {
	s := q.Select
	sc := &scope{outer: outer, syntax: s}
	rows := m.filtered(s, sc)
	list, order := m.selectList(s.Items, sc), ordering{items: q.Order}
	for _, item := range q.Order {
		order.positions = append(order.positions, m.sortPosition(list, item.Expr, sc))
	}
	for _, e := range s.DistinctOn {
		order.unique = append(order.unique, m.sortPosition(list, e, sc))
	}
	if s.Distinct && len(list.outputs) > len(list.columns) {
		pg.Failf(pg.CodeReference, "for SELECT DISTINCT, ORDER BY expressions must appear in select list")
	}
	if isGrouped(s, list) {
		rows = m.grouped(rows, list, sc)
		m.outline.addGrouping(s)
	}
	var windows []*windowCall
	var sets []setCall
	var values []value
	sc.windows, sc.sets = &windows, &sets
	sortsSets := false
	for i, o := range list.outputs {
		mark := len(sets)
		v := m.output(o, sc)
		sortsSets = sortsSets || len(sets) > mark && (slices.Contains(order.positions, i) || slices.Contains(order.unique, i))
		if s.Distinct || slices.Contains(order.positions, i) || slices.Contains(order.unique, i) {
			ordered(v)
		}
		if i < len(list.columns) {
			list.columns[i].Type, list.columns[i].Modifier = v.Type, v.modifier
		}
		values = append(values, v)
	}
	if windows != nil {
		rows = m.windowed(rows, windows)
		m.outline.add("Window")
	}
	r := relation{list.columns, func(outer *frame, yield func([]any) bool) bool {
		var row []any
		var current *frame
		emit := func() bool {
			row = evalAll(values, current, row[:0])
			return yield(row)
		}
		return rows(outer, func(f *frame) bool {
			current = f
			return m.expand(sets, f, emit)
		})
	}}
	order.expanded = sets != nil && order.unique != nil && order.items != nil && !sortsSets
	if order.expanded {
		r.rows = m.numbered(rows, sets, values)
	}
	if s.Distinct {
		m.outline.add("Distinct")
		r.rows = m.distinct(r.rows, func(row []any) []any { return row })
	}
	return r, order
}

// numbered returns the results of a SELECT with functions that return sets, for DISTINCT ON. Each row ends
// with the number of its frame. A frame without results has one row with the negated number.
func (m *machine) numbered(rows frames, sets []setCall, values []value) rowSource {
	return func(outer *frame, yield func([]any) bool) bool {
		var number int64
		return rows(outer, func(f *frame) bool {
			number++
			empty := true
			more := m.expand(sets, f, func() bool {
				empty = false
				return yield(append(evalAll(values, f, nil), number))
			})
			if !empty {
				return more
			}
			f.sets = make([]any, len(sets))
			return yield(append(evalAll(values, f, nil), -number))
		})
	}
}

package pgquery

import (
	"slices"

	"github.com/moldau/moldau/sql/internal/pgwire/pgsyntax"
	pg "github.com/moldau/moldau/sql/internal/pgwire/pgvalue"
)

// cte is a compiled query of a WITH clause.
type cte struct {
	relation
	name    string
	outline *outline // nil for the rows that a recursive query has added
	uses    int
	// varies reports that the rows can differ each time that they are read.
	varies bool
}

func (m *machine) with(q *pgsyntax.Query, outer *scope) relation {
	sc := &scope{outer: outer}
	var resets []func()
	for _, c := range q.With {
		if slices.ContainsFunc(sc.ctes, func(other *cte) bool { return other.name == c.Name }) {
			pg.Failf(pg.CodeDuplicate, "WITH query name %q specified more than once", c.Name)
		}
		own := &cte{name: c.Name}
		mark := sc.outerReads
		if c.Recursive && c.Query.Operator == "union" && c.Query.With == nil {
			m.outlined(func() { own.relation = m.recursive(c, sc) }).add("Recursive Union")
		} else {
			own.relation, _ = m.nested(c.Query, sc)
		}
		own.outline = m.outline.last().add("With " + c.Name)
		own.columns = renamed(own.columns, c.Columns)
		own.varies = sc.outerReads > mark
		resets = append(resets, m.share(own))
		sc.ctes = append(sc.ctes, own)
	}
	body := *q
	body.With = nil
	r := m.query(&body, sc)
	return relation{r.columns, func(f *frame, yield func([]any) bool) bool {
		for _, reset := range resets {
			reset()
		}
		return r.rows(&frame{outer: f}, yield)
	}}
}

// share makes a query that is used several times keep its rows. The result discards rows that vary.
func (m *machine) share(c *cte) (reset func()) {
	rows, held := c.rows, m.account()
	var kept [][]any
	c.rows = func(f *frame, yield func([]any) bool) bool {
		if c.uses == 1 {
			return rows(f, yield)
		}
		if kept == nil {
			kept = collect(rows, f, held)
		}
		return m.replay(kept, yield)
	}
	return func() {
		if c.varies {
			kept = nil
			held.release()
		}
	}
}

func collect(rows rowSource, f *frame, held *account) [][]any {
	all := [][]any{}
	rows(f, func(row []any) bool {
		all = append(all, held.keep(row))
		return true
	})
	return all
}

func renamed(columns []Column, names []string) []Column {
	columns = slices.Clone(columns)
	for i := range columns {
		if len(names) > 0 && !columns[i].Hidden {
			columns[i].Name, names = names[0], names[1:]
		}
	}
	if len(names) > 0 {
		pg.Failf(pg.CodeReference, "there are more column names than columns")
	}
	return columns
}

// recursive compiles a UNION whose right side may read the rows that the previous round has added.
func (m *machine) recursive(c *pgsyntax.CTE, sc *scope) relation {
	q := c.Query
	start, _ := m.nested(q.Left, sc)
	var working [][]any
	self := &cte{name: c.Name, varies: true}
	self.relation = relation{renamed(start.columns, c.Columns), func(_ *frame, yield func([]any) bool) bool { return m.replay(working, yield) }}
	step := m.query(q.Right, &scope{outer: sc, ctes: []*cte{self}})
	if self.uses == 0 {
		m.countTable() // limits the cost of compiling twice
		m.outline.parts = nil
		r, _ := m.nested(q, sc)
		return r
	}
	if self.uses > 1 || q.Order != nil || q.Limit != nil || q.Offset != nil {
		pg.Failf(pg.CodeUnsupported, "a recursive query must read itself only once, and cannot have ORDER BY, LIMIT or OFFSET")
	}
	checkWidths(len(start.columns), len(step.columns))
	for i, column := range start.columns {
		if !step.columns[i].Type.ConvertsTo(column.Type) {
			pg.Failf(pg.CodeMismatch, "column %d of the recursive query must have the type %s in both parts: add a cast", i+1, column.Type)
		}
		step = m.converted(step, i, column.Type)
		self.columns[i].Modifier = 0
	}
	return relation{self.columns, func(f *frame, yield func([]any) bool) bool {
		held, seen := m.account(), map[string]int{}
		defer held.release()
		var added [][]any
		add := func(row []any) bool {
			if !q.All && !held.note(seen, row...) {
				return true
			}
			added = append(added, held.keep(row)) // the rows stay in the account, which ends a runaway query
			return yield(row)
		}
		more := start.rows(f, add)
		for more && added != nil {
			working, added = added, nil
			more = step.rows(&frame{outer: f}, add)
		}
		return more
	}}
}

// named returns the WITH query with a name, or nil, and its rows within sc.
func (sc *scope) named(name string) (*cte, relation) {
	for s, levels := sc, 0; s != nil; s, levels = s.outer, levels+1 {
		i := slices.IndexFunc(s.ctes, func(c *cte) bool { return c.name == name })
		if i < 0 {
			continue
		}
		c := s.ctes[i]
		c.uses++
		if c.varies {
			sc.reach(levels)
			s.outerReads += min(1, s.outerReads) // a later query of the same clause varies too
		}
		return c, relation{c.columns, func(f *frame, yield func([]any) bool) bool { return c.rows(f.up(levels), yield) }}
	}
	return nil, relation{}
}

package pgquery

import (
	"cmp"
	"slices"
	"strings"

	"github.com/moldau/moldau/sql/internal/pgwire/pgsyntax"
	pg "github.com/moldau/moldau/sql/internal/pgwire/pgvalue"
)

// source is a compiled item of a FROM clause. It has the positions from <= i < to in the rows.
type source struct {
	scope    *scope
	from, to int
	// members marks the positions instead, if the source joins a part of an innerJoin.
	members   []bool
	positions []int // see used
	// produce stores each row in the frame and calls next, until next returns false.
	produce func(f *frame, next func() bool) bool
	filters []conjunct
	lateral bool // it reads the columns of earlier sources

	// At most one of join, inner and query is set.
	join  *join
	inner *innerJoin
	query *outline // of a subquery

	label      string
	rows       func() float64 // estimates the rows of a source that is not a join; it may be nil
	size       float64        // the result of rows, or 0
	conditions []Condition    // for a table
}

func (s *source) has(position int) bool {
	if s.members != nil {
		return s.members[position]
	}
	return s.from <= position && position < s.to
}

// used returns the positions that the query reads. The query must be compiled.
func (s *source) used() []int {
	if s.positions == nil {
		s.positions = slices.DeleteFunc(append([]int{}, s.scope.reads...), func(position int) bool { return !s.has(position) })
		slices.Sort(s.positions)
		s.positions = slices.Compact(s.positions)
	}
	return s.positions
}

// each is like produce, but applies the filters.
func (s *source) each(f *frame, next func() bool) bool {
	return s.produce(f, func() bool { return !holds(s.filters, f) || next() })
}

func holds[C interface{ isTrue(*frame) bool }](conditions []C, f *frame) bool {
	for _, c := range conditions {
		if !c.isTrue(f) {
			return false
		}
	}
	return true
}

func (v value) isTrue(f *frame) bool {
	return v.eval(f) == true
}

func (m *machine) source(from *pgsyntax.Source, sc *scope) *source {
	if from == nil {
		return &source{scope: sc, label: "Result", rows: func() float64 { return 1 }, produce: func(_ *frame, next func() bool) bool { return next() }}
	}
	if from.Left != nil {
		return m.join(from, sc)
	}
	s := &source{scope: sc, from: sc.width}
	var r relation
	u := sc.measure(func() {
		pg.Check(located(from.Offset, func() { r = m.relation(from, s, sc) }))
	})
	if from.Alias != "" && sc.hasTable(from.Alias) {
		failAt(from.Offset, pg.CodeDuplicate, "table name %q specified more than once", from.Alias)
	}
	for _, c := range renamed(r.columns, from.Columns) {
		i := sc.width
		sc.names = append(sc.names, &name{Column: c, table: from.Alias, positions: []int{i}, eval: func(f *frame) any { return f.row[i] }, open: c.Name == ""})
		sc.width++
	}
	checkColumns(sc.width)
	s.to, s.lateral = sc.width, u.local()
	s.produce = func(f *frame, next func() bool) bool {
		return r.rows(f, func(row []any) bool {
			copy(f.row[s.from:s.to], row)
			return next()
		})
	}
	return s
}

// relation compiles a source that is not a join. Its rows get the frame of sc.
func (m *machine) relation(from *pgsyntax.Source, s *source, sc *scope) relation {
	switch {
	case from.Call != nil:
		s.label = "Function " + describe(from.Call)
		return m.function(from, sc)
	case from.Query != nil:
		names := sc.names
		if !from.Lateral {
			sc.names = nil
		}
		r, _ := m.nested(from.Query, sc)
		sc.names, s.query = names, m.outline.pop()
		s.label, s.rows = strings.TrimSpace("Subquery "+from.Alias), s.query.estimate
		return r
	case from.Schema == "":
		if c, r := sc.named(from.Table); c != nil {
			s.label, s.rows = "Read "+aliased(from), c.outline.estimate
			return r
		}
	}
	m.countTable()
	t, err := m.Table(from)
	pg.Check(err)
	s.label = "Scan " + aliased(from)
	if t.Rows != nil {
		s.rows = func() float64 { return float64(t.Rows()) }
	}
	if t.Open {
		return relation{[]Column{{Hidden: true}}, func(*frame, func([]any) bool) bool { return true }}
	}
	return relation{t.Columns, m.scan(t, s)}
}

func (m *machine) countTable() {
	m.tables++
	if m.tables > tablesMax {
		pg.Failf(pg.CodeLimit, "a query can read at most %d tables", tablesMax)
	}
}

// scan reads a table. If it must read the table again, it keeps the rows for any further time.
func (m *machine) scan(t *Table, s *source) rowSource {
	m.scans[t.ID] = append(m.scans[t.ID], s)
	read := func(_ *frame, yield func([]any) bool) bool {
		request := Request{Used: usedColumns(t, s), Conditions: s.conditions}
		if all := m.scans[t.ID]; t.ID != "" && len(all) > 1 {
			request.Shared = usedColumns(t, all...)
		}
		more := true
		var failure error // must not unwind the stack of the table
		err := t.Scan(m.ctx, request, func(row []any) bool {
			failure = pg.Try(func() {
				m.step()
				more = yield(row)
			})
			return more && failure == nil
		})
		pg.Check(cmp.Or(failure, err))
		return more
	}
	kept, first := once(false, func(f *frame) [][]any { return collect(read, f, m.account()) }), true
	return func(f *frame, yield func([]any) bool) bool {
		if first {
			first = false
			return read(f, yield)
		}
		return m.replay(kept(f), yield)
	}
}

func usedColumns(t *Table, scans ...*source) []bool {
	used := make([]bool, len(t.Columns))
	for _, s := range scans {
		for _, position := range s.used() {
			used[position-s.from] = true
		}
	}
	return used
}

// function compiles a function in FROM. One that does not return a set has one row.
func (m *machine) function(from *pgsyntax.Source, sc *scope) relation {
	var sets []setCall
	sc.sets = &sets
	v := m.expr(from.Call, sc)
	sc.sets = nil
	columns := []Column{{Name: from.Alias, Type: v.Type}}
	if v.Type == pg.Record {
		columns = []Column{{Name: "x", Type: pg.Int4}, {Name: "n", Type: pg.Int4}}
	}
	if from.Ordinality {
		columns = append(columns, Column{Name: "ordinality", Type: pg.Int8})
	}
	return relation{columns, func(f *frame, yield func([]any) bool) bool {
		n := int64(0)
		return m.expand(sets, f, func() bool {
			n++
			row := []any{v.eval(f)}
			if v.Type == pg.Record {
				row = slices.Clone(row[0].([]any))
			}
			return yield(append(row, n))
		})
	}}
}

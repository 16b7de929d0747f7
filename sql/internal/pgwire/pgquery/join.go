package pgquery

import (
	"slices"

	"github.com/moldau/moldau/sql/internal/pgwire/pgsyntax"
	pg "github.com/moldau/moldau/sql/internal/pgwire/pgvalue"
)

// join keeps the rows of its right side in a hash table, and streams those of its left side.
type join struct {
	left, right           *source
	keepsLeft, keepsRight bool
	keys                  lookup
	conditions            []conjunct
}

// lookup is a list of equalities between the sides of a join.
type lookup struct {
	left, right []value
	conjuncts   []conjunct
}

func (l *lookup) add(c conjunct, left, right side) {
	l.left, l.right, l.conjuncts = append(l.left, left.value), append(l.right, right.value), append(l.conjuncts, c)
}

// take adds a condition if it is an equality between two sources, and reports whether it is.
func (l *lookup) take(c conjunct, left, right *source) bool {
	a, b := c.sides[0], c.sides[1]
	if a.within(right) {
		a, b = b, a
	}
	ok := c.operator == "=" && !c.volatile && a.within(left) && b.within(right)
	if ok {
		l.add(c, a, b)
	}
	return ok
}

func (m *machine) join(from *pgsyntax.Source, sc *scope) *source {
	first := len(sc.names)
	j := &join{left: m.source(from.Left, sc), keepsLeft: from.KeepsLeft, keepsRight: from.KeepsRight}
	middle := len(sc.names)
	j.right = m.source(from.Right, sc)
	if j.right.lateral && j.keepsRight {
		failAt(from.Offset, pg.CodeReference, "a LATERAL source needs an INNER or LEFT join")
	}
	earlier := sc.names[:first:first]
	sc.names = sc.names[first:]
	conditions := append(m.conjuncts(from.On, sc), m.using(from, sc, middle-first)...)
	sc.names = append(earlier, sc.names...)
	s := &source{scope: sc, from: j.left.from, to: j.right.to, lateral: j.left.lateral || j.right.lateral}
	if !j.keepsLeft && !j.keepsRight && !j.right.lateral {
		s.inner = m.newInnerJoin(j.left, j.right)
		s.produce = func(f *frame, next func() bool) bool { return s.inner.ordered().each(f, next) }
		for _, c := range conditions {
			s.place(c)
		}
		return s
	}
	for _, c := range conditions {
		switch {
		case c.within(j.left) && !j.keepsLeft && !c.volatile:
			j.left.place(c)
		case c.within(j.right) && !j.keepsRight && !c.volatile:
			j.right.place(c)
		default:
			j.add(c)
		}
	}
	return m.withJoin(s, j)
}

func (m *machine) withJoin(s *source, j *join) *source {
	s.join, s.produce = j, func(f *frame, next func() bool) bool { return m.joinRows(j, f, next) }
	return s
}

// add adds a condition that decides whether two rows match.
func (j *join) add(c conjunct) {
	if !j.keys.take(c, j.left, j.right) {
		j.conditions = append(j.conditions, c)
	}
}

// lookups returns the keys by which a row finds its possible partners. Without an equality, an OR provides
// them if each of its operands has one. Otherwise the only lookup is empty, and finds all rows.
func (j *join) lookups() []lookup {
	for i := 0; j.keys.left == nil && i < len(j.conditions); i++ {
		if all := j.alternatives(j.conditions[i]); all != nil {
			return all
		}
	}
	return []lookup{j.keys}
}

func (j *join) alternatives(or conjunct) (all []lookup) {
	for _, branch := range or.branches {
		var l lookup
		for _, c := range branch {
			l.take(c, j.left, j.right)
		}
		if all = append(all, l); l.left == nil || len(all) > alternativesMax {
			return nil
		}
	}
	return all
}

// using merges the columns of USING or NATURAL, and returns their equalities. The names of the right
// side start at middle.
func (m *machine) using(from *pgsyntax.Source, sc *scope, middle int) (equalities []conjunct) {
	left, right := &scope{names: sc.names[:middle]}, &scope{names: sc.names[middle:]}
	columns := from.Using
	for _, n := range left.names {
		if from.Natural && !n.Hidden && !n.merged && right.find("", n.Name) != nil {
			columns = append(columns, n.Name)
		}
	}
	var merged []*name
	for _, column := range columns {
		pair := [2]*name{left.find("", column), right.find("", column)}
		var sides [2]side
		for i, n := range pair {
			if n == nil {
				failAt(from.Offset, pg.CodeNoColumn, "column %q of USING does not exist on both sides", column)
			}
			sides[i].usage = sc.measure(func() { sides[i].value = sc.read(n) })
			n.merged = true
		}
		c := m.comparison("=", sides[0], sides[1])
		named := func(n *name) *pgsyntax.Expr { return &pgsyntax.Expr{Op: pgsyntax.Column, Table: n.table, Name: n.Name} }
		c.usage, c.expr = sides[0].with(sides[1].usage), callOf("=", from.Offset, named(pair[0]), named(pair[1]))
		values := []value{sides[0].value, sides[1].value}
		if from.KeepsRight && !from.KeepsLeft {
			slices.Reverse(values)
		}
		v, _ := m.conditional("coalesce", values)
		equalities = append(equalities, c)
		merged = append(merged, &name{Column: Column{Name: column, Type: v.Type}, positions: slices.Concat(pair[0].positions, pair[1].positions), eval: v.eval})
	}
	sc.names = append(merged, sc.names...)
	return equalities
}

// index holds the used columns of a source by the keys of each lookup. A key with a NULL matches nothing.
type index struct {
	positions []int
	rows      [][]any
	lookups   []lookup
	byKey     map[string][]int
	key       []byte
}

func newIndex(s *source, lookups []lookup, f *frame, held *account) *index {
	x := &index{positions: s.used(), lookups: lookups, byKey: map[string][]int{}}
	var row []any
	s.each(f, func() bool {
		for i, l := range lookups {
			if x.setKey(i, l.right, f) {
				held.add(len(x.key) + pg.Size(nil))
				x.byKey[string(x.key)] = append(x.byKey[string(x.key)], len(x.rows))
			}
		}
		row = row[:0]
		for _, position := range x.positions {
			row = append(row, f.row[position])
		}
		x.rows = append(x.rows, held.keep(row))
		return true
	})
	return x
}

func (x *index) setKey(lookup int, keys []value, f *frame) bool {
	x.key = append(x.key[:0], byte(lookup))
	for _, key := range keys {
		v := key.eval(f)
		if v == nil {
			return false
		}
		x.key = pg.AppendKey(x.key, v)
	}
	return true
}

// find returns the numbers of the rows that any lookup finds for a frame.
func (x *index) find(f *frame) (found []int) {
	for i, l := range x.lookups {
		switch {
		case len(x.rows) == 0 || !x.setKey(i, l.left, f):
		case found == nil:
			found = x.byKey[string(x.key)]
		default:
			found = slices.Concat(found, x.byKey[string(x.key)])
			slices.Sort(found)
			found = slices.Compact(found)
		}
	}
	return found
}

// load stores a row in a frame.
func (x *index) load(i int, f *frame) {
	for n, position := range x.positions {
		f.row[position] = x.rows[i][n]
	}
}

func (m *machine) joinRows(j *join, f *frame, next func() bool) bool {
	held, lookups := m.account(), j.lookups()
	defer held.release()
	var x *index
	var matched []bool
	build := func() {
		held.release()
		x = newIndex(j.right, lookups, f, held)
		matched = make([]bool, len(x.rows))
	}
	if !j.right.lateral { // the left side is not yet being read
		build()
	}
	more := j.left.each(f, func() bool {
		if j.right.lateral {
			build()
		}
		found := false
		for _, i := range x.find(f) {
			m.step()
			x.load(i, f)
			if !holds(j.conditions, f) {
				continue
			}
			found, matched[i] = true, true
			if !next() {
				return false
			}
		}
		if found || !j.keepsLeft {
			return true
		}
		clear(f.row[j.right.from:j.right.to])
		return next()
	})
	for i := 0; more && j.keepsRight && i < len(matched); i++ {
		clear(f.row[j.left.from:j.left.to])
		x.load(i, f)
		more = matched[i] || next()
	}
	return more
}

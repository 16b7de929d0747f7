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
	leftKeys, rightKeys   []value
	conditions            []value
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
	produce := func(f *frame, next func() bool) bool { return m.joinRows(j, f, next) }
	return &source{from: j.left.from, to: j.right.to, join: j, produce: produce, lateral: j.left.lateral || j.right.lateral}
}

// add adds a condition that decides whether two rows match.
func (j *join) add(c conjunct) {
	a, b := c.sides[0], c.sides[1]
	if a.within(j.right) {
		a, b = b, a
	}
	if c.operator == "=" && !c.volatile && a.within(j.left) && b.within(j.right) {
		j.leftKeys, j.rightKeys = append(j.leftKeys, a.value), append(j.rightKeys, b.value)
	} else {
		j.conditions = append(j.conditions, c.value)
	}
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
		c.usage = usage{from: sides[0].from, to: sides[1].to}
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

// index holds the rows of a source by a key. A key with a NULL matches nothing.
type index struct {
	rows  [][]any
	byKey map[string][]int
	key   []byte
}

func newIndex(s *source, keys []value, f *frame, held *account) *index {
	x := &index{byKey: map[string][]int{}}
	s.each(f, func() bool {
		if x.setKey(keys, f) {
			held.add(len(x.key) + pg.Size(nil))
			x.byKey[string(x.key)] = append(x.byKey[string(x.key)], len(x.rows))
		}
		x.rows = append(x.rows, held.keep(f.row[s.from:s.to]))
		return true
	})
	return x
}

func (x *index) setKey(keys []value, f *frame) bool {
	x.key = x.key[:0]
	for _, key := range keys {
		v := key.eval(f)
		if v == nil {
			return false
		}
		x.key = pg.AppendKey(x.key, v)
	}
	return true
}

// find returns the numbers of the rows with a key.
func (x *index) find(keys []value, f *frame) []int {
	if len(x.rows) == 0 || !x.setKey(keys, f) {
		return nil
	}
	return x.byKey[string(x.key)]
}

func (m *machine) joinRows(j *join, f *frame, next func() bool) bool {
	held := m.account()
	defer held.release()
	left, right := f.row[j.left.from:j.left.to], f.row[j.right.from:j.right.to]
	var x *index
	var matched []bool
	build := func() {
		held.release()
		x = newIndex(j.right, j.rightKeys, f, held)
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
		for _, i := range x.find(j.leftKeys, f) {
			m.step()
			copy(right, x.rows[i])
			if !holds(j.conditions, f) {
				continue
			}
			found, matched[i] = true, true
			if !next() {
				return false
			}
		}
		clear(right)
		return found || !j.keepsLeft || next()
	})
	for i := 0; more && j.keepsRight && i < len(matched); i++ {
		clear(left)
		copy(right, x.rows[i])
		more = matched[i] || next()
	}
	return more
}

package pgquery

import (
	"fmt"
	"slices"

	"github.com/moldau/moldau/sql/internal/pgwire/pgfunc"
	"github.com/moldau/moldau/sql/internal/pgwire/pgsyntax"
	pg "github.com/moldau/moldau/sql/internal/pgwire/pgvalue"
)

// groupBytes is the assumed size of the state of one aggregate, without the values that it collects.
const groupBytes = 128

// grouping is a compiled GROUP BY with its aggregates.
type grouping struct {
	machine    *machine
	keys       []value
	identities []int    // of the keys
	absent     [][]bool // for each grouping set, the keys that it does not have
	aggregates []*aggregate
	// copies holds, by the identity of an expression, the key of a later result that repeats it.
	copies map[int]int
}

func isAggregate(e *pgsyntax.Expr) bool {
	return e.Op == pgsyntax.Call && e.Over == nil && pgfunc.Builtin().IsAggregate(e.Name)
}

func hasAggregate(e *pgsyntax.Expr) bool {
	return e != nil && (isAggregate(e) || slices.ContainsFunc(e.Operands(), hasAggregate))
}

func isGrouped(s *pgsyntax.Select, list *selectList) bool {
	for _, w := range s.Windows { //det:ok any match gives the same result
		if slices.ContainsFunc(w.Operands(), hasAggregate) {
			return true
		}
	}
	return s.Groups != nil || s.Having != nil || slices.ContainsFunc(list.outputs, func(o output) bool { return hasAggregate(o.expr) })
}

// position returns the position of the key with an identity, or -1.
func (g *grouping) position(identity int) int {
	if i, ok := g.copies[identity]; ok && !slices.Contains(g.identities, identity) {
		return i
	}
	return slices.Index(g.identities, identity)
}

// key returns the grouping value with an identity, and whether there is one.
func (g *grouping) key(identity int) (value, bool) {
	i := g.position(identity)
	if i < 0 {
		return value{}, false
	}
	return value{Type: g.keys[i].Type, modifier: g.keys[i].modifier, eval: func(f *frame) any { return f.group[i] }}, true
}

// column returns a column that is a grouping value. Any other column must belong to a table whose primary
// key is grouped, and then has the value of the group's first row.
func (g *grouping) column(sc *scope, n *name) (value, bool) {
	if v, ok := g.key(g.machine.intern(n.identity())); ok {
		return v, true
	}
	keys := slices.DeleteFunc(slices.Clone(sc.names), func(other *name) bool { return !other.Key || other.table != n.table })
	ungrouped := func(key *name) bool { return !slices.Contains(g.identities, g.machine.intern(key.identity())) }
	if len(keys) == 0 || len(g.absent) > 1 || slices.ContainsFunc(keys, ungrouped) {
		pg.Failf(pg.CodeGrouping, "column %q must appear in the GROUP BY clause or be used in an aggregate function", n.Name)
	}
	return value{}, false
}

// grouped compiles GROUP BY and HAVING. From then on, the expressions of the scope see groups.
func (m *machine) grouped(rows frames, list *selectList, sc *scope) frames {
	g := &grouping{machine: m, copies: map[int]int{}}
	var sets [][]int
	for _, set := range sc.syntax.Groups {
		var keys []int
		for _, e := range set {
			keys = append(keys, m.groupingKey(g, e, list, sc))
		}
		sets = append(sets, keys)
	}
	if sets == nil {
		sets = [][]int{nil}
	}
	for _, keys := range sets {
		absent := slices.Repeat([]bool{true}, len(g.keys))
		for _, i := range keys {
			absent[i] = false
		}
		g.absent = append(g.absent, absent)
	}
	sc.grouping = g
	var having []value
	if sc.syntax.Having != nil {
		having = m.conditions([]*pgsyntax.Expr{sc.syntax.Having}, sc)
	}
	return func(outer *frame, yield func(*frame) bool) bool {
		held := m.account()
		defer held.release()
		for _, group := range g.collect(rows, outer, sc.width, held) {
			m.step()
			for _, state := range group.states {
				group.group = append(group.group, state.result())
			}
			if holds(having, &group.frame) && !yield(&group.frame) {
				return false
			}
		}
		return true
	}
}

// groupingKey adds an expression of GROUP BY. A name is that of an input column, or else of a result.
func (m *machine) groupingKey(g *grouping, e *pgsyntax.Expr, list *selectList, sc *scope) int {
	o := output{expr: e, identity: m.identity(e, sc)}
	if e.Op != pgsyntax.Column || sc.find(e.Table, e.Name) == nil {
		if i := list.position(e); i >= 0 {
			m.separate(g, list, i, sc)
			o = list.outputs[i]
		}
	}
	if !slices.Contains(g.identities, o.identity) {
		g.identities, g.keys = append(g.identities, o.identity), append(g.keys, ordered(m.output(o, sc)))
	}
	return slices.Index(g.identities, o.identity)
}

// separate gives a result its own key if it repeats an earlier result. A grouping set can have one of them
// without the other.
func (m *machine) separate(g *grouping, list *selectList, i int, sc *scope) {
	o := &list.outputs[i]
	if len(sc.syntax.Groups) > 1 && slices.ContainsFunc(list.outputs[:i], func(other output) bool { return other.identity == o.identity }) {
		g.copies[o.identity] = len(g.keys)
		o.identity = m.intern(fmt.Sprintf("%p", o))
	}
}

// group is the state of one group.
type group struct {
	frame
	states []*aggregation
}

// collect returns the groups of each grouping set in order of their first rows.
func (g *grouping) collect(rows frames, outer *frame, width int, held *account) []*group {
	bySet, byKey := make([][]*group, len(g.absent)), map[string]*group{}
	var key []byte
	var values, present []any
	find := func(set int, f *frame) *group {
		present = append(present[:0], values...)
		for i, absent := range g.absent[set] {
			if absent {
				present[i] = nil
			}
		}
		key = pg.AppendKey(pg.AppendKey(key[:0], int64(set)), present...)
		found := byKey[string(key)]
		if found == nil {
			found = &group{frame: frame{outer: outer, row: held.keep(f.row), group: held.keep(present), absent: g.absent[set]}}
			for _, a := range g.aggregates {
				found.states = append(found.states, a.start(held))
			}
			held.add(len(key) + groupBytes*(1+len(g.aggregates)))
			byKey[string(key)], bySet[set] = found, append(bySet[set], found)
		}
		return found
	}
	rows(outer, func(f *frame) bool {
		values = evalAll(g.keys, f, values[:0])
		for set := range g.absent {
			for _, state := range find(set, f).states {
				state.add(f)
			}
		}
		return true
	})
	values = make([]any, len(g.keys))
	for set, absent := range g.absent {
		if !slices.Contains(absent, false) { // the empty set has a group even without rows
			find(set, &frame{row: make([]any, width)})
		}
	}
	return slices.Concat(bySet...)
}

// absence compiles GROUPING, which has one bit for each argument that the grouping set does not have.
func (m *machine) absence(e *pgsyntax.Expr, sc *scope) value {
	const bitsMax = 31
	var keys []int
	for _, arg := range e.Args {
		if sc.grouping == nil || len(keys) == bitsMax || sc.grouping.position(m.identity(arg, sc)) < 0 {
			pg.Failf(pg.CodeGrouping, "the arguments of GROUPING must be at most %d expressions of GROUP BY", bitsMax)
		}
		keys = append(keys, sc.grouping.position(m.identity(arg, sc)))
	}
	return value{Type: pg.Int4, eval: func(f *frame) any {
		bits := int64(0)
		for _, i := range keys {
			bits <<= 1
			if f.absent[i] {
				bits++
			}
		}
		return bits
	}}
}

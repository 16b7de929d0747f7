package pgquery

import (
	"slices"
)

// The estimates have no statistics apart from the sizes of the tables. They assume that an equality between
// two sources compares a foreign key with the key of the smaller one.
const (
	unknownRows      = 100 // of a source without an estimate
	equalSelectivity = 0.1 // the share of the rows that an equality with a constant keeps
	otherSelectivity = 0.5
	groupSelectivity = 0.1 // the groups for each row
)

// innerJoin is a set of sources that can be joined in any order.
type innerJoin struct {
	machine *machine
	inputs  []*source
	pending []conjunct // each reads several inputs
	filters []conjunct // apply to the joined rows
	plan    *source    // see ordered
}

func (m *machine) newInnerJoin(sides ...*source) *innerJoin {
	g := &innerJoin{machine: m}
	for _, s := range sides {
		if s.inner == nil {
			g.inputs = append(g.inputs, s)
			continue
		}
		g.inputs, g.pending = append(g.inputs, s.inner.inputs...), append(g.pending, s.inner.pending...)
		g.filters = slices.Concat(g.filters, s.inner.filters, s.filters)
	}
	return g
}

func (g *innerJoin) place(c conjunct) {
	if i := slices.IndexFunc(g.inputs, c.within); i >= 0 {
		g.inputs[i].place(c)
	} else {
		g.pending = append(g.pending, c)
	}
}

// input is a source with its estimated rows before and after its filters.
type input struct {
	*source
	total, kept float64
}

// ordered returns the tree of joins. The query must be compiled.
//
// The largest input streams through hash tables of the others. Each step adds the input that multiplies the
// rows least. Inputs that no equality connects form trees of their own, which are combined last.
func (g *innerJoin) ordered() *source {
	if g.plan != nil {
		return g.plan
	}
	var rest []input
	totals := make([]float64, g.inputs[0].scope.width) // of the input with each position
	for _, s := range g.inputs {
		in := input{s, s.total(), s.estimate()}
		for position := s.from; position < s.to; position++ {
			totals[position] = in.total
		}
		rest = append(rest, in)
	}
	for len(rest) > 0 {
		largest := 0
		for i, in := range rest {
			if in.kept > rest[largest].kept {
				largest = i
			}
		}
		tree := rest[largest].source
		for i := largest; i >= 0; {
			rest = slices.Delete(rest, i, i+1)
			if i = g.cheapest(tree, rest, totals); i >= 0 {
				tree = g.pair(tree, rest[i].source)
			}
		}
		if g.plan == nil {
			g.plan = tree
		} else {
			g.plan = g.pair(g.plan, tree)
		}
	}
	g.plan.filters = g.filters
	return g.plan
}

// cheapest returns the input with the fewest estimated partners for a row of tree. It returns -1 if none has
// a key.
func (g *innerJoin) cheapest(tree *source, rest []input, totals []float64) int {
	best, least := -1, 0.0
	touching := slices.DeleteFunc(slices.Clone(g.pending), func(c conjunct) bool { return !slices.ContainsFunc(c.reads, tree.has) })
	for i, in := range rest {
		trial, both := join{left: tree, right: in.source}, func(position int) bool { return tree.has(position) || in.has(position) }
		for _, c := range touching {
			if c.readsOnly(both) {
				trial.add(c)
			}
		}
		partners, lookups := 0.0, trial.lookups()
		for _, l := range lookups {
			partners += in.kept / l.distinctKeys(totals)
		}
		if lookups[0].left != nil && (best < 0 || partners < least) {
			best, least = i, partners
		}
	}
	return best
}

// distinctKeys estimates the number of different keys.
func (l lookup) distinctKeys(totals []float64) float64 {
	keys := 1.0
	for _, c := range l.conjuncts {
		keys = max(keys, min(totals[c.sides[0].reads[0]], totals[c.sides[1].reads[0]]))
	}
	return keys
}

// pair joins two sources by the pending conditions that read no others.
func (g *innerJoin) pair(left, right *source) *source {
	s, j := &source{scope: left.scope, members: make([]bool, left.scope.width)}, &join{left: left, right: right}
	for position := range s.members {
		s.members[position] = left.has(position) || right.has(position)
	}
	g.pending = slices.DeleteFunc(g.pending, func(c conjunct) bool {
		ready := c.within(s)
		if ready {
			j.add(c)
		}
		return ready
	})
	return g.machine.withJoin(s, j)
}

// total estimates the rows of a source before its filters.
func (s *source) total() (rows float64) {
	switch {
	case s.inner != nil:
		for _, in := range s.inner.inputs {
			rows = max(rows, in.estimate())
		}
		return rows
	case s.join != nil:
		return max(s.join.left.estimate(), s.join.right.estimate())
	case s.rows != nil:
		if s.size == 0 { // nested joins would otherwise repeat the estimates of their inputs
			s.size = max(1, s.rows())
		}
		return s.size
	}
	return unknownRows
}

// estimate estimates the rows of a source after its filters.
func (s *source) estimate() float64 {
	rows := s.total()
	for _, c := range s.filters {
		if c.operator == "=" || c.list != nil {
			rows *= equalSelectivity
		} else {
			rows *= otherSelectivity
		}
	}
	return rows
}

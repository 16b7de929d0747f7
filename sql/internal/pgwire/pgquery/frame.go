package pgquery

import (
	"math"
	"sort"

	"github.com/moldau/moldau/sql/internal/pgwire/pgsyntax"
	pg "github.com/moldau/moldau/sql/internal/pgwire/pgvalue"
)

// edge returns the first row of the frame of a row, or the row after its last one. The result may be
// outside the partition.
type edge func(p *partition, i int) int

// frame returns the rows from <= n < to that form the frame of a row.
func (p *partition) frame(i int) (from, to int) {
	from = min(max(p.start(p, i), 0), len(p.rows))
	return from, min(max(p.end(p, i), from), len(p.rows))
}

func (m *machine) frameOf(w *windowCall, syntax pgsyntax.Window) {
	if syntax.Mode == "" {
		syntax.Mode, syntax.Start = "range", pgsyntax.Bound{Direction: -1}
	}
	start, end := syntax.Start, syntax.End
	if start.Direction > end.Direction || start == (pgsyntax.Bound{Direction: 1}) || end == (pgsyntax.Bound{Direction: -1}) {
		pg.Failf(pg.CodeWindow, "a frame cannot start after its end")
	}
	w.start, w.end = m.edge(w, syntax.Mode, start, 0), m.edge(w, syntax.Mode, end, 1)
}

// edge compiles a bound. after is 0 for the start of a frame, and 1 for its end.
func (m *machine) edge(w *windowCall, mode string, b pgsyntax.Bound, after int) edge {
	if b.Direction != 0 && b.Distance == nil {
		return func(p *partition, _ int) int { return b.Direction * len(p.rows) }
	}
	steps := 0
	if b.Distance != nil {
		distance := m.expr(b.Distance, &scope{})
		if mode == "range" {
			return m.valueEdge(w, distance, b.Direction, after)
		}
		steps = b.Direction * int(min(checkDistance(m.convert(distance, pg.Int8), int64(0)).(int64), math.MaxInt32))
	}
	if mode == "rows" {
		return func(_ *partition, i int) int { return i + steps + after }
	}
	return func(p *partition, i int) int { return p.peers[min(max(p.rows[i].peer+steps+after, 0), len(p.peers)-1)] }
}

// checkDistance returns the distance of a bound.
func checkDistance(distance value, zero any) any {
	if !distance.constant {
		pg.Failf(pg.CodeUnsupported, "the distance of a frame must be a constant")
	}
	v := distance.eval(nil)
	if v == nil || pg.Compare(v, zero) < 0 {
		pg.Failf("22013", "the distance of a frame must not be NULL or negative")
	}
	return v
}

// valueEdge compiles a bound of RANGE, which is at a distance from the row's value in the order.
func (m *machine) valueEdge(w *windowCall, distance value, direction, after int) edge {
	if len(w.order.items) != 1 {
		pg.Failf(pg.CodeWindow, "RANGE with a distance needs exactly one ORDER BY column")
	}
	item, position := w.order.items[0], w.order.positions[0]
	var own, other any
	t, distanceType, zero := w.keys[position].Type, pg.Interval, any(pg.Span{})
	compared := t
	switch {
	case t == pg.Date:
		compared = pg.Timestamp
	case t.IsInteger() || t == pg.Numeric: // numeric cannot overflow
		compared, distanceType, zero = pg.Numeric, pg.Numeric, pg.DecimalOf(0)
	case t == pg.Float4 || t == pg.Float8:
		compared, distanceType, zero = pg.Float8, pg.Float8, 0.0
	case t != pg.Timestamp && t != pg.Timestamptz:
		pg.Failf(pg.CodeUnsupported, "RANGE with a distance is not supported for the type %s", t)
	}
	distance = m.coerce(distance, distanceType, "the distance of the frame")
	checkDistance(distance, zero)
	operator := "+"
	if (direction < 0) != item.Desc {
		operator = "-"
	}
	bound := m.apply(operator, m.convert(value{Type: t, eval: func(*frame) any { return own }}, compared), distance)
	candidate := m.convert(value{Type: t, eval: func(*frame) any { return other }}, compared)
	return func(p *partition, i int) int {
		own = p.rows[i].keys[position]
		limit := bound.eval(nil)
		return sort.Search(len(p.rows), func(n int) bool {
			other = p.rows[n].keys[position]
			return compareBy(item, candidate.eval(nil), limit) >= after
		})
	}
}

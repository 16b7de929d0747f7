package pgquery

import (
	"slices"

	"github.com/moldau/moldau/sql/internal/pgwire/pgfunc"
	"github.com/moldau/moldau/sql/internal/pgwire/pgsyntax"
	pg "github.com/moldau/moldau/sql/internal/pgwire/pgvalue"
)

// windowCall is a compiled call with an OVER clause.
type windowCall struct {
	// keys holds the values of PARTITION BY, and then those of ORDER BY.
	keys                []value
	partitioning, order ordering
	start, end          edge
	// compute returns the function that gives the result for each row of a partition, in order.
	compute func(p *partition) func(i int) any
}

// partition holds the sorted rows of one partition.
type partition struct {
	*windowCall
	rows []windowRow
	// peers holds the first row of each group of rows that are equal in the order, and then len(rows).
	peers []int
	held  *account
}

type windowRow struct {
	*frame
	keys []any
	peer int // the index in peers
}

func (m *machine) window(e *pgsyntax.Expr, sc *scope) value {
	windows, sets := sc.windows, sc.sets
	if windows == nil {
		pg.Failf(pg.CodeWindow, "window functions are allowed only in the SELECT list and ORDER BY, and cannot be nested")
	}
	if e.Distinct || e.Order != nil {
		pg.Failf(pg.CodeUnsupported, "a window function cannot have DISTINCT or ORDER BY in its arguments")
	}
	sc.windows, sc.sets = nil, nil
	defer func() { sc.windows, sc.sets = windows, sets }()
	syntax := inherited(*e.Over, sc.syntax.Windows)
	w := &windowCall{order: ordering{items: syntax.Order}}
	for i, key := range syntax.Operands() {
		w.keys = append(w.keys, ordered(m.expr(key, sc)))
		if i < len(syntax.Partition) {
			w.partitioning.items, w.partitioning.positions = append(w.partitioning.items, pgsyntax.Ordering{}), append(w.partitioning.positions, i)
		} else {
			w.order.positions = append(w.order.positions, i)
		}
	}
	m.frameOf(w, syntax)
	t, i := m.windowFunction(w, e, sc), len(*windows)
	*windows = append(*windows, w)
	checkColumns(i)
	return value{Type: t, eval: func(f *frame) any { return f.windows[i] }}
}

// inherited completes a window with the windows that it names.
func inherited(w pgsyntax.Window, named map[string]*pgsyntax.Window) pgsyntax.Window {
	for range len(named) + 1 {
		base := named[w.Base]
		if w.Base == "" {
			return w
		}
		if base == nil || w.Partition != nil || w.Order != nil && base.Order != nil || w.Mode != "" && base.Mode != "" {
			break
		}
		w.Base, w.Partition, w.Order = base.Base, base.Partition, slices.Concat(base.Order, w.Order)
		if w.Mode == "" {
			w.Mode, w.Start, w.End = base.Mode, base.Start, base.End
		}
	}
	pg.Failf(pg.CodeWindow, "window %q does not exist, or its clauses cannot be replaced", w.Base)
	return w
}

// windowFunction sets the function of a call, and returns its type.
func (m *machine) windowFunction(w *windowCall, e *pgsyntax.Expr, sc *scope) pg.Type {
	if pgfunc.Builtin().IsAggregate(e.Name) {
		a := m.aggregateCall(e, sc)
		w.compute = func(p *partition) func(int) any { return (&moving{machine: m, aggregate: a, partition: p}).at }
		return a.Result
	}
	args := m.exprs(e.Args, sc)
	t, result := ranking(e.Name)
	switch n := len(args); {
	case e.Filter != nil:
		result = nil
	case result != nil && n == 0:
	case e.Name == "ntile" && n == 1:
		t, result = pg.Int4, tile(m.coerce(args[0], pg.Int4, "the argument of ntile"))
	case (e.Name == "lag" || e.Name == "lead") && n >= 1 && n <= 3:
		args = append(args, []value{constant(pg.Int4, int64(1)), constant(pg.Unknown, nil)}[n-1:]...)
		values := []value{args[0], args[2]}
		t = m.unify(e.Name, values)
		result = neighbor(values[0], m.coerce(args[1], pg.Int4, "the offset"), values[1], e.Name == "lag")
	case (e.Name == "first_value" || e.Name == "last_value") && n == 1, e.Name == "nth_value" && n == 2:
		t = m.unify(e.Name, args[:1])
		args = append(args, constant(pg.Int4, int64(1)))
		result = nth(args[0], m.coerce(args[1], pg.Int4, "the position"), e.Name == "last_value")
	default:
		result = nil
	}
	if result == nil {
		pg.Failf(pg.CodeNoFunction, "window function %.70s with these arguments does not exist", e.Name)
	}
	w.compute = func(p *partition) func(int) any {
		return func(i int) any { return result(p, i) }
	}
	return t
}

// windowResult returns the result for a row of a partition.
type windowResult func(p *partition, i int) any

func ranking(name string) (pg.Type, windowResult) {
	switch name {
	case "row_number":
		return pg.Int8, func(_ *partition, i int) any { return int64(i + 1) }
	case "rank":
		return pg.Int8, func(p *partition, i int) any { return int64(p.peers[p.rows[i].peer] + 1) }
	case "dense_rank":
		return pg.Int8, func(p *partition, i int) any { return int64(p.rows[i].peer + 1) }
	case "percent_rank":
		return pg.Float8, func(p *partition, i int) any {
			return float64(p.peers[p.rows[i].peer]) / float64(max(1, len(p.rows)-1))
		}
	case "cume_dist":
		return pg.Float8, func(p *partition, i int) any { return float64(p.peers[p.rows[i].peer+1]) / float64(len(p.rows)) }
	}
	return pg.Unknown, nil
}

// positive evaluates a count, and reports whether it is not NULL.
func positive(v value, f *frame) (int, bool) {
	n, ok := v.eval(f).(int64)
	if ok && n <= 0 {
		pg.Failf(pg.CodeArgument, "the argument of ntile or nth_value must be greater than zero")
	}
	return int(n), ok
}

func tile(count value) windowResult {
	return func(p *partition, i int) any {
		n, ok := positive(count, p.rows[0].frame)
		if !ok {
			return nil
		}
		size, larger := len(p.rows)/n, len(p.rows)%n
		if i < larger*(size+1) {
			return int64(i/(size+1) + 1)
		}
		return int64((i-larger)/size + 1)
	}
}

func neighbor(v, offset, otherwise value, backward bool) windowResult {
	return func(p *partition, i int) any {
		n, ok := offset.eval(p.rows[i].frame).(int64)
		if backward {
			n = -n
		}
		switch at := i + int(n); {
		case !ok:
			return nil
		case at < 0 || at >= len(p.rows):
			return otherwise.eval(p.rows[i].frame)
		default:
			return v.eval(p.rows[at].frame)
		}
	}
}

func nth(v, position value, last bool) windowResult {
	return func(p *partition, i int) any {
		from, to := p.frame(i)
		n, ok := positive(position, p.rows[i].frame)
		if !ok || n > to-from {
			return nil
		}
		if last {
			n = to - from
		}
		return v.eval(p.rows[from+n-1].frame)
	}
}

// windowed computes the window functions. The rows have the order of the last one.
func (m *machine) windowed(input frames, calls []*windowCall) frames {
	return func(outer *frame, yield func(*frame) bool) bool {
		held := m.account()
		defer held.release()
		var rows []windowRow
		input(outer, func(f *frame) bool {
			held.add(2 * groupBytes)
			rows = append(rows, windowRow{frame: &frame{outer: outer, row: held.keep(f.row), group: held.keep(f.group), absent: f.absent}})
			return true
		})
		for _, w := range calls {
			for i, r := range rows {
				rows[i].keys = evalAll(w.keys, r.frame, r.keys[:0])
			}
			both := ordering{items: slices.Concat(w.partitioning.items, w.order.items), positions: slices.Concat(w.partitioning.positions, w.order.positions)}
			sortStably(rows, func(a, b windowRow) int { return both.compare(a.keys, b.keys) })
			for rest := rows; len(rest) > 0; {
				p := w.firstPartition(rest, held)
				result := w.compute(p)
				for i, r := range p.rows {
					m.step()
					r.windows = append(r.windows, result(i))
					held.add(pg.Size(r.windows[len(r.windows)-1]))
				}
				rest = rest[len(p.rows):]
			}
		}
		return !slices.ContainsFunc(rows, func(r windowRow) bool { return !yield(r.frame) })
	}
}

func (w *windowCall) firstPartition(rows []windowRow, held *account) *partition {
	p, n := &partition{windowCall: w, held: held}, 0
	for ; n < len(rows) && w.partitioning.compare(rows[0].keys, rows[n].keys) == 0; n++ {
		if n == 0 || w.order.compare(rows[n-1].keys, rows[n].keys) != 0 {
			p.peers = append(p.peers, n)
		}
		rows[n].peer = len(p.peers) - 1
	}
	p.rows, p.peers = rows[:n], append(p.peers, n)
	return p
}

package pgquery

import (
	"math"
	"slices"
	"strconv"

	"github.com/moldau/moldau/sql/internal/pgwire/pgsyntax"
	pg "github.com/moldau/moldau/sql/internal/pgwire/pgvalue"
)

// ordering describes how the rows of a query are sorted. The rows may have more values than the query
// has columns.
type ordering struct {
	items     []pgsyntax.Ordering
	positions []int
	// unique holds the positions of DISTINCT ON.
	unique []int
	// expanded reports that DISTINCT ON precedes the functions that return sets. See machine.numbered.
	expanded bool
}

func (o ordering) compare(a, b []any) int {
	for i, item := range o.items {
		if c := compareBy(item, a[o.positions[i]], b[o.positions[i]]); c != 0 {
			return c
		}
	}
	return 0
}

func compareBy(o pgsyntax.Ordering, a, b any) int {
	hasNull := a == nil || b == nil
	if hasNull && o.NullsFirst || !hasNull && o.Desc {
		return pg.Compare(b, a)
	}
	return pg.Compare(a, b)
}

// resultPosition returns the result column that an expression names by its position or name, or -1.
// same reports whether two columns with the same name have the same values.
func resultPosition(e *pgsyntax.Expr, columns []Column, same func(i, j int) bool) int {
	if e.Op == pgsyntax.Number || e.Op == pgsyntax.String || e.Op == pgsyntax.Null {
		n, _ := strconv.Atoi(e.Name)
		if e.Op != pgsyntax.Number || n < 1 || n > len(columns) {
			failAt(e.Offset, pg.CodeReference, "a constant must be a position in the SELECT list, between 1 and %d", len(columns))
		}
		return n - 1
	}
	found := -1
	for i, c := range columns {
		if e.Op != pgsyntax.Column || e.Table != "" || c.Name != e.Name {
			continue
		}
		if found >= 0 && !same(found, i) {
			failAt(e.Offset, pg.CodeAmbiguous, "the result has several columns named %q", e.Name)
		}
		found = i
	}
	return found
}

func resultOrder(items []pgsyntax.Ordering, columns []Column) ordering {
	o := ordering{items: items}
	for _, item := range items {
		i := resultPosition(item.Expr, columns, func(int, int) bool { return false })
		if i < 0 {
			failAt(item.Expr.Offset, pg.CodeReference, "ORDER BY must name a result column here")
		}
		ordered(value{Type: columns[i].Type})
		o.positions = append(o.positions, i)
	}
	return o
}

// count compiles LIMIT or OFFSET.
func (m *machine) count(e *pgsyntax.Expr, outer *scope, otherwise int64) func(*frame) int64 {
	v := constant(pg.Int8, nil)
	if e != nil {
		v = m.convert(m.expr(e, &scope{outer: outer}), pg.Int8)
	}
	return func(f *frame) int64 {
		n, ok := v.eval(&frame{outer: f}).(int64)
		if !ok {
			return otherwise
		}
		if n < 0 {
			pg.Failf("2201W", "LIMIT and OFFSET must not be negative")
		}
		return min(n, unlimited)
	}
}

// unlimited is more rows than a query can have.
const unlimited = math.MaxInt64 / 8

// arranged applies ORDER BY, DISTINCT ON, OFFSET and LIMIT.
func (m *machine) arranged(q *pgsyntax.Query, r relation, o ordering, outer *scope) relation {
	limitOf, offsetOf := m.count(q.Limit, outer, unlimited), m.count(q.Offset, outer, 0)
	m.outline.addOrder(q)
	return relation{r.columns, func(f *frame, yield func([]any) bool) bool {
		offset, limit := offsetOf(f), limitOf(f)
		rows, needed := r.rows, offset+limit
		if o.unique != nil || q.WithTies {
			needed = unlimited
		}
		if o.items != nil {
			rows = m.sorted(rows, o, needed)
		}
		if o.expanded {
			rows = m.firstFrames(rows, o.unique)
		} else if o.unique != nil {
			rows = m.distinct(rows, func(row []any) []any { return pick(row, o.unique) })
		}
		if limit == 0 {
			return true
		}
		more := true
		var last []any
		rows(f, func(row []any) bool {
			offset--
			if offset >= 0 {
				return true
			}
			if last != nil && o.compare(last, row) != 0 {
				return false
			}
			limit--
			if limit == 0 {
				last = slices.Clone(row)
			}
			more = yield(row[:len(r.columns)])
			return more && (limit > 0 || q.WithTies)
		})
		return more
	}}
}

// firstFrames is like distinct for the rows of machine.numbered. It keeps all results of the first frame with
// each key.
func (m *machine) firstFrames(rows rowSource, unique []int) rowSource {
	return func(f *frame, yield func([]any) bool) bool {
		held, seen := m.account(), map[string]int{}
		defer held.release()
		var chosen int64
		return rows(f, func(row []any) bool {
			number := row[len(row)-1].(int64)
			if held.note(seen, pick(row, unique)...) {
				chosen = number
			}
			return number != chosen || number < 0 || yield(row)
		})
	}
}

func pick(row []any, positions []int) (picked []any) {
	for _, i := range positions {
		picked = append(picked, row[i])
	}
	return picked
}

// sorted sorts rows. It keeps only a multiple of the number of rows that the caller needs.
func (m *machine) sorted(rows rowSource, o ordering, needed int64) rowSource {
	const slack = 1000
	return func(f *frame, yield func([]any) bool) bool {
		held := m.account()
		defer held.release()
		var all [][]any
		rows(f, func(row []any) bool {
			all = append(all, held.keep(row))
			if int64(len(all)) > 2*needed+slack {
				sortStably(all, o.compare)
				for _, dropped := range all[needed:] {
					held.add(-pg.Size(dropped...) - pg.Size(nil))
				}
				all = all[:needed]
			}
			return true
		})
		sortStably(all, o.compare)
		return m.replay(all, yield)
	}
}

// sortStably sorts with n log n moves, which slices.SortStableFunc does not.
func sortStably[T any](all []T, compare func(a, b T) int) {
	original, positions := slices.Clone(all), make([]int, len(all))
	for i := range positions {
		positions[i] = i
	}
	slices.SortFunc(positions, func(i, j int) int {
		if c := compare(original[i], original[j]); c != 0 {
			return c
		}
		return i - j
	})
	for i, position := range positions {
		all[i] = original[position]
	}
}

func (m *machine) replay(rows [][]any, yield func([]any) bool) bool {
	for _, row := range rows {
		m.step()
		if !yield(row) {
			return false
		}
	}
	return true
}

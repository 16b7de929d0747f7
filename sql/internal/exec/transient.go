package exec

import (
	"github.com/moldau/moldau/sql/internal/plan"
	"github.com/moldau/moldau/sql/internal/row"
	"github.com/moldau/moldau/streams"
)

// Output is a result of a query that is not persistent. The row is valid until the receiving
// function returns. In a tombstone, only the key columns are set.
type Output struct {
	Row       row.Row
	Tombstone bool
}

// Transient builds the topology of a query whose mode is Push or PullStream. The topology calls emit
// for each result. The caller enforces the limit of the query.
func Transient(q *plan.Query, env Env, emit func(Output)) (*Topology, error) {
	b := newBuilder(q, env)
	first, width := q.Root.Out().Prefix(), len(q.Columns)
	send := func(r record) {
		if r.nokey && q.Table { // a table ignores records without a key
			return
		}
		if !r.null {
			emit(Output{Row: r.row[first : first+width]})
		} else if q.Table {
			out := b.arena.row(width)
			for i, position := range q.KeyOf {
				if position >= 0 {
					out[i] = r.row[position]
				}
			}
			emit(Output{out, true})
		}
	}
	if q.Mode == plan.PullStream && (q.Table || len(q.OrderBy) > 0 || q.Offset > 0) {
		b.holder = b.newHolder(emit)
		send = b.holder.add
	}
	b.flow(q.Root)(func(streams.Task, func(item)) func(record) { return send })
	return b.build()
}

package exec

import (
	"slices"

	"github.com/moldau/moldau/sql/internal/plan"
	"github.com/moldau/moldau/sql/internal/row"
	"github.com/moldau/moldau/streams"
)

// The results of an aggregation are not stored, but computed from its entries. A replacement of the query can
// change HAVING and the SELECT list, so each entry names the version that wrote it. That version computes its
// result for the topic, for pull queries, and when the entry is replaced.

// steps holds filters and projections. A step returns nil to drop the row.
type steps []func(row.Row) row.Row

// stepsBetween returns the filters and projections above bottom, up to n. onError may be nil.
func stepsBetween(n, bottom plan.Node, onError func(error)) steps {
	if n == bottom {
		return nil
	}
	switch n := n.(type) {
	case *plan.Filter:
		keep := n.Cond.Predicate(onError)
		return append(stepsBetween(n.Input, bottom, onError), func(r row.Row) row.Row {
			if !keep(r) {
				return nil
			}
			return r
		})
	case *plan.Project:
		projection, out := newProjection(n, nil, onError), make(row.Row, len(n.Columns))
		return append(stepsBetween(n.Input, bottom, onError), func(r row.Row) row.Row { return projection.apply(out, r, false) })
	}
	return nil
}

func (s steps) apply(r row.Row) row.Row {
	for i := 0; i < len(s) && r != nil; i++ {
		r = s[i](r)
	}
	return r
}

// resultsOf returns a function that computes the input of the sink from a state of g. The function returns nil
// if the state has no result. Its rows are valid until the next call.
func resultsOf(q *plan.Query, g *aggregator, onError func(error)) func(prefix, state row.Row) row.Row {
	var aggregators []aggregator
	var views []steps
	for _, version := range append(slices.Clip(q.Earlier), q) {
		own := *g
		own.n = version.State.Node.(*plan.Aggregate) // the versions may use different calls
		aggregators, views = append(aggregators, own), append(views, stepsBetween(version.Root.Inputs()[0], own.n, onError))
	}
	in, out := make(row.Row, len(g.n.Columns)), make(row.Row, len(q.Root.Out().Columns))
	return func(prefix, state row.Row) row.Row {
		version := g.versionOf(state)
		copy(in, prefix)
		r := views[version].apply(aggregators[version].result(in, state))
		if r == nil {
			return nil
		}
		clear(out[copy(out, r):])
		return out
	}
}

// results returns the input of the sink of a query that has earlier versions.
func (a aggregatedBy[K]) results() flow {
	before, after := resultsOf(a.b.q, a.g, nil), resultsOf(a.b.q, a.g, a.b.problem)
	return start(a.b, streams.Changes(a.states), func(_ streams.Task, next func(record)) func(streams.Item[K, streams.Change[row.Row]]) {
		deleted := make(row.Row, len(a.b.q.Root.Out().Columns))
		prefix := deleted[:a.g.n.Prefix()]
		return func(it streams.Item[K, streams.Change[row.Row]]) {
			a.prefix(prefix, it.Key)
			var r row.Row
			if it.Value.Has {
				r = after(prefix, it.Value.New)
			}
			if r != nil {
				next(record{row: r, time: it.Time})
			} else if it.Value.Had && before(prefix, it.Value.Old) != nil {
				next(record{row: deleted, time: it.Time, null: true})
			}
		}
	})
}

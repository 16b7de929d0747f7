package exec

import (
	"github.com/moldau/moldau/sql/internal/plan"
	"github.com/moldau/moldau/sql/internal/row"
	"github.com/moldau/moldau/streams"
)

// table is a streams table whose values are rows. It hides the type of the keys, which differs for
// windows.
type table interface {
	filter(keep func(row.Row) bool) table
	project(n *plan.Project) table
	ascending(name string) table // see streams.Table.Ascending
	flow() flow
	// changes returns a stream with one record for each update. Its key is the replaced row and its
	// value is the new row. Either may be null.
	changes() stream
	group(f func(row.Row) (key, value row.Row)) streams.Grouped[row.Row, row.Row]
}

type tableOf[K any] struct {
	b      *builder
	t      streams.Table[K, row.Row]
	width  int
	prefix func(K) row.Row // converts a key
}

func (t tableOf[K]) filter(keep func(row.Row) bool) table {
	t.t = t.t.Filter(func(_ K, r row.Row) bool { return keep(r) })
	return t
}

func (t tableOf[K]) project(n *plan.Project) table {
	p, a, width := newProjection(n, nil, t.b.problem), t.b.arena, len(n.Columns)
	mapped := streams.MapTable(t.t, func(r row.Row) row.Row { return p.apply(a.row(width), r, false) })
	return tableOf[K]{t.b, mapped, width, func(key K) row.Row {
		in := a.row(t.width)
		copy(in, t.prefix(key))
		return p.apply(a.row(width), in, true)[:n.Prefix()]
	}}
}

func (t tableOf[K]) ascending(name string) table {
	t.t = t.t.Ascending(name)
	return t
}

func (t tableOf[K]) flow() flow { return rows(t.b, t.t.ToStream(), t.width, t.prefix) }

func (t tableOf[K]) changes() stream {
	return streams.Transform(streams.Changes(t.t), func(_ streams.Task, emit func(item)) func(streams.Item[K, streams.Change[row.Row]]) {
		return func(it streams.Item[K, streams.Change[row.Row]]) {
			c := it.Value
			emit(item{Key: c.Old, Value: c.New, Time: it.Time, NoKey: !c.Had, Null: !c.Has})
		}
	})
}

func (t tableOf[K]) group(f func(row.Row) (key, value row.Row)) streams.Grouped[row.Row, row.Row] {
	return streams.GroupTable(t.t, func(_ K, r row.Row) (row.Row, row.Row) { return f(r) })
}

// table returns the rows of an operator whose shape is Stored.
func (b *builder) table(n plan.Node) table {
	var t streams.Table[row.Row, row.Row]
	switch n := n.(type) {
	case *plan.Filter:
		return b.table(n.Input).filter(n.Cond.Predicate(b.problem))
	case *plan.Project:
		return b.table(n.Input).project(n)
	case *plan.Aggregate:
		return b.aggregate(n).table()
	case *plan.Join:
		t = b.joinTables(n)
	case *plan.Materialize:
		t = b.stream(b.withValidTimes(b.flow(n.Input), n), &n.Shape, false).ToTable(n.Name)
		if deletesBlindly(n.Input) {
			t = t.Filter(func(_, _ row.Row) bool { return true }) // drops the deletions of missing rows
		}
	}
	return tableOf[row.Row]{b, t, len(n.Out().Columns), same}
}

// deletesBlindly reports whether the updates of a table include the deletions of a filter that does not know
// the replaced rows.
func deletesBlindly(n plan.Node) bool {
	switch n := n.(type) {
	case *plan.Filter:
		return !n.Stored
	case *plan.Project, *plan.Repartition:
		return deletesBlindly(n.Inputs()[0])
	}
	return false
}

// joinable returns a side of a join. The planner repartitions the result of a windowed aggregation
// before a join, so the keys are rows.
func (b *builder) joinable(n plan.Node) streams.Table[row.Row, row.Row] {
	return b.table(n).(tableOf[row.Row]).t
}

package exec

import (
	"github.com/moldau/moldau/sql/internal/ast"
	"github.com/moldau/moldau/sql/internal/catalog"
	"github.com/moldau/moldau/sql/internal/plan"
)

// need is what later operators use of an operator's results, apart from its final rows. To sort its input
// costs a store and some latency, so an operator does that only if there is a need.
type need struct {
	times   bool // the timestamps of the rows
	history bool // the rows that a table had at each time, because a stream joins it
	// inPlace marks a side of joinWithHistory, which repartitions the rows itself. An earlier repartition
	// would lose their order.
	inPlace bool
}

func needsOf(q *plan.Query) map[plan.Node]need {
	needs := map[plan.Node]need{}
	plan.Walk(q.Root, func(n plan.Node) {
		below := needs[n]
		below.inPlace = false
		switch n := n.(type) {
		case *plan.Materialize, *plan.Filter, *plan.Project:
			below = needs[n]
		case *plan.Aggregate:
			below.times = below.times || n.Windows != nil
		case *plan.Over:
			below.times = true
		case *plan.Join:
			if n.Method == plan.StreamTable && q.Mode != plan.PullStream { // a query that ends joins the final rows
				needs[n.Left], needs[n.Right] = need{times: true, history: below.history}, need{history: true}
				return
			}
			below.times, below.inPlace = below.times || n.Method == plan.StreamStream, keepsHistory(n, below)
		}
		for _, input := range n.Inputs() {
			needs[input] = below
		}
	})
	return needs
}

// inOrder returns the repartitioned input of an operator, in timestamp order if its history is needed.
func (b *builder) inOrder(n plan.Node, name string, s stream) stream {
	if b.needs[n].history {
		return s.InOrder(name + "-waiting")
	}
	return s
}

// inputTable returns the input of an operator that sends the replaced rows through inOrder.
func (b *builder) inputTable(n plan.Node, name string) table {
	t := b.table(n.Inputs()[0])
	if b.needs[n].history {
		return t.ascending(name + "-ascending")
	}
	return t
}

// WithoutHistory names an operator that cannot provide the earlier rows of a table that a stream joins, and
// an alternative. The results of that join depend on the order of arrival. Both are "" if there is none.
func WithoutHistory(q *plan.Query) (operator, remedy string) {
	needs := needsOf(q)
	plan.Walk(q.Root, func(n plan.Node) {
		if needs[n].history && operator == "" {
			operator, remedy = withoutHistory(n, needs[n])
		}
	})
	return operator, remedy
}

// withoutHistory finds the operators that combine inputs in their order of arrival, that date an update
// back, or that hold back rows for longer than a lookup waits.
func withoutHistory(n plan.Node, needed need) (operator, remedy string) {
	switch n := n.(type) {
	case *plan.Scan:
		if n.Table && n.Columns.Index(n.Source.TimestampColumn) >= n.KeyLen { // see reader.retime
			return "a TIMESTAMP column, which a tombstone lacks", "declare the table without TIMESTAMP"
		}
	case *plan.Join:
		switch {
		case losesHistory(n) && n.Window.Type != catalog.NoWindow:
			return "a join of windowed tables", "join the stream with each table in turn"
		case n.Method == plan.StreamStream && n.Kind != ast.InnerJoin:
			return "an outer join of streams", "use an inner join"
		}
	case *plan.Aggregate:
		switch {
		case n.Windows == nil:
		case n.Windows.Final:
			return "EMIT FINAL", "omit EMIT FINAL"
		case n.Windows.Type == catalog.Session:
			return "session windows", "use tumbling or hopping windows"
		}
	case *plan.Over:
		if Mixes(n.Input) {
			return "OVER across partitions", "use the key of the source in PARTITION BY"
		}
	case *plan.Distinct:
		if needed.times {
			return "a window or a join over DISTINCT", "use DISTINCT inside the aggregate functions"
		}
	}
	return "", ""
}

// JoinsRepartitionedTable reports whether a stream joins a table whose updates pass through a repartition
// topic. Without watermarks, the stream can overtake them.
func JoinsRepartitionedTable(q *plan.Query) (does bool) {
	plan.Walk(q.Root, func(n plan.Node) {
		join, ok := n.(*plan.Join)
		does = does || ok && join.Method == plan.StreamTable && q.Mode != plan.PullStream && repartitions(join.Right)
	})
	return does
}

// repartitions reports whether any rows below an operator pass through a repartition topic.
func repartitions(root plan.Node) (does bool) {
	plan.Walk(root, func(n plan.Node) {
		switch n := n.(type) {
		case *plan.Repartition:
			does = true
		case *plan.Join:
			does = does || n.Method == plan.ForeignKey
		case *plan.Aggregate:
			does = does || n.Repartition || n.Input.Out().Table
		case *plan.Rank:
			does = does || n.Repartition
		}
	})
	return does
}

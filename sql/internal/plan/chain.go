package plan

import (
	"slices"

	"github.com/moldau/moldau/sql/internal/catalog"
	"github.com/moldau/moldau/sql/internal/sqlerr"
)

// Watermarks do not cross a topic. A query can write its results out of order by as much as one partition was ahead of
// another, and its topic looks idle while it has stopped. No grace period covers that, because a backlog can have any
// length. A single partition is no exception, because a topic can grow.

// Disorder returns the reason why the backlog of another query can change the results of a query, or nil. It does not
// name the other query, which the caller may not be allowed to describe.
func Disorder(c *catalog.Catalog, q *Query) *sqlerr.Error {
	for _, s := range timedStreams(q.Root) {
		if len(writersOf(c, s)) > 0 {
			const problem = "a query writes the records of %s, " +
				"so its backlog can make them late for a window or a join"
			return sqlerr.New(sqlerr.Window, nil, problem, s.Name).
				Suggest("write the chain as one query, with a subquery for each step and UNION ALL for INSERT INTO")
		}
	}
	for _, s := range joinedTables(q.Root) {
		if len(writersOf(c, s)) > 0 {
			const problem = "a query writes %s, so its backlog can make a stream join outdated rows"
			return sqlerr.New(sqlerr.JoinKind, nil, problem, s.Name).
				Suggest("write the chain as one query, with a subquery for the table")
		}
	}
	return nil
}

// joinedTables returns the sources of the tables that a stream joins.
func joinedTables(root Node) (sources []*catalog.Source) {
	Walk(root, func(n Node) {
		if join, ok := n.(*Join); ok && join.Method == StreamTable {
			Walk(join.Right, func(n Node) {
				if scan, ok := n.(*Scan); ok {
					sources = append(sources, scan.Source)
				}
			})
		}
	})
	return sources
}

// writersOf returns the queries that write the topic of a source. Another source may be declared over a query's topic.
func writersOf(c *catalog.Catalog, s *catalog.Source) []*catalog.Query {
	return slices.DeleteFunc(c.Queries(), func(writer *catalog.Query) bool {
		sink := Of(writer).Sink
		return sink == nil || sink.Topic != s.Topic
	})
}

// timedStreams returns the streams whose rows reach an operator that can find them late.
func timedStreams(root Node) (streams []*catalog.Source) {
	add := func(input Node) {
		Walk(input, func(n Node) {
			scan, ok := n.(*Scan)
			if ok && scan.Source.Kind == catalog.Stream {
				streams = append(streams, scan.Source)
			}
		})
	}
	Walk(root, func(n Node) {
		switch n := n.(type) {
		case *Aggregate:
			if n.Windows != nil {
				add(n)
			}
		case *Join:
			if !n.Table {
				add(n)
			}
		}
	})
	return streams
}

package plan

import (
	"slices"

	"github.com/moldau/moldau/sql/internal/ast"
	"github.com/moldau/moldau/sql/internal/catalog"
	"github.com/moldau/moldau/sql/internal/sqlerr"
)

// checkOrder notes a window or a join without GRACE PERIOD whose input another query can write out of order.
// Watermarks do not cross a topic, so the disorder is as large as that query's backlog, which only the user can judge.
func (p *planner) checkOrder(at ast.Node, input Node) {
	if p.mode != Persistent || !p.followsDatabase() {
		return
	}
	Walk(input, func(n Node) {
		scan, ok := n.(*Scan)
		if !ok || !p.isReordered(scan.Source, map[*catalog.Source]bool{}) {
			return
		}
		const problem = "a query writes %s from several partitions, so its backlog can make records late here"
		p.hazard = sqlerr.New(sqlerr.Window, at, problem, scan.Source.Name).
			Suggest("read its query as a subquery, or add a GRACE PERIOD that covers the longest backlog")
	})
}

// isReordered reports whether queries merge several partitions into a partition of a stream.
func (p *planner) isReordered(s *catalog.Source, seen map[*catalog.Source]bool) bool {
	if s.Kind != catalog.Stream || seen[s] {
		return false
	}
	seen[s] = true
	writers := p.Catalog.Writers(s.Name)
	return len(writers) > 1 || slices.ContainsFunc(writers, func(writer *catalog.Query) bool {
		q := Of(writer)
		return slices.ContainsFunc(q.Sources, func(from *catalog.Source) bool {
			merges := q.topics[from.Topic].Partitions > 1 && movesRows(q.Root)
			return merges || p.isReordered(from, seen)
		})
	})
}

// movesRows reports whether a query can write a row to another partition than that of its record.
func movesRows(root Node) (moves bool) {
	Walk(root, func(n Node) {
		switch n := n.(type) {
		case *Repartition, *Union, *Join:
			moves = true
		case *Aggregate:
			moves = moves || n.Repartition
		case *Project:
			moves = moves || n.Rekey
		case *Sink:
			moves = moves || len(n.Key) == 0
		}
	})
	return moves
}

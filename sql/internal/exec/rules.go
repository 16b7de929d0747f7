package exec

import (
	"cmp"

	"github.com/moldau/moldau/sql/internal/plan"
	"github.com/moldau/moldau/streams"
)

// Rules holds the choices that the state of a query depends on, apart from its plan. A persistent query
// keeps them for life. The zero value is the rules of version 0.3.0.
type Rules struct {
	// Watermarks makes operators take their time from all partitions. A partition is idle after IdleMs.
	Watermarks bool
	IdleMs     int64
	// Ordered makes outer joins without GRACE PERIOD, and OVER, wait for the watermark. It also applies
	// needs.go, and estimates the event time of tombstones. It needs Watermarks.
	Ordered bool
	// Tombstones makes a repartitioned source compare tombstones with rows as newest.go describes.
	Tombstones bool
	// Multisets makes an aggregation keep the arguments that it must remember in a store of their own.
	Multisets bool
	// Origins makes the dead letters behind a repartition topic hold the records of the sources.
	Origins bool
	// Batches selects the formats that make the commit the unit of work: packs in repartition topics, partial
	// states, slices of hopping windows, and segments in joins. It needs Ordered. See batch.go.
	Batches bool
	// JoinGraceMs is the minimum of streams.Watermarks.JoinGrace. With 0, a join has no grace period.
	JoinGraceMs int64
}

func (b *builder) applyRules() {
	b.env.Rules.Batches = b.env.Rules.Batches && b.env.Rules.Ordered && b.q.Mode == plan.Persistent
	if b.env.Rules.Origins && b.DeadLetters != "" {
		b.b.KeepOrigins()
	}
	if b.env.Rules.Ordered {
		b.needs = needsOf(b.q)
	}
	if b.q.Mode == plan.Persistent && b.q.Revision >= plan.Revision06 && !b.q.Strict && combinesRecords(b.q.Root) {
		b.b.LimitAllEventTimes()
	}
	b.b.WithoutWatermarks()
	if b.env.Rules.Watermarks {
		b.b.UseWatermarks(streams.Watermarks{
			Idle: millis(b.env.Rules.IdleMs), Frozen: b.q.Mode == plan.PullStream && mayWithhold(b.q.Root),
			InexactJoins: true, // WithoutHistory checks new queries, and the stored ones must keep running
			Segmented:    b.env.Rules.Batches,
			JoinGrace:    cmp.Or(millis(b.joinGraceMs()), -1), // 0 would select the default of Streams
		})
	}
}

// combinesRecords reports whether a result of a query can have the timestamp of an earlier record.
func combinesRecords(root plan.Node) (does bool) {
	plan.Walk(root, func(n plan.Node) {
		switch n.(type) {
		case *plan.Aggregate, *plan.Rank, *plan.Join:
			does = true
		}
	})
	return does
}

// joinGraceMs returns the grace period of the stream-table joins. A row that a window or a join of streams still
// accepts must have joined the right row.
func (b *builder) joinGraceMs() int64 {
	longest := b.env.Rules.JoinGraceMs
	if longest == 0 || b.q.Mode == plan.PullStream { // a query that ends joins the final rows
		return 0
	}
	plan.Walk(b.q.Root, func(n plan.Node) {
		switch n := n.(type) {
		case *plan.Aggregate:
			if n.Windows != nil {
				longest = max(longest, n.Windows.SizeMs+n.Windows.GraceMs)
			}
		case *plan.Join:
			longest = max(longest, n.Within.GraceMs)
		}
	})
	return longest
}

// mayWithhold reports whether a query that ends may hold back rows until the end of its input. They
// would be behind any watermark.
func mayWithhold(root plan.Node) (may bool) {
	plan.Walk(root, func(n plan.Node) {
		switch n := n.(type) {
		case *plan.Scan, *plan.Filter, *plan.Project, *plan.Expand, *plan.Repartition, *plan.Materialize, *plan.Union, *plan.Aggregate, *plan.Distinct, *plan.Over:
		case *plan.Join:
			may = may || n.Method == plan.StreamTable
		default:
			may = true
		}
	})
	return may
}

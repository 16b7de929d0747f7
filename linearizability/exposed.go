package linearizability

import (
	"slices"

	"github.com/moldau/moldau/linearizability/history"
)

// exposure is an end offset that an operation has exposed. The zero value means that there is none.
type exposure struct {
	op  *history.Op
	end int64
}

// exposed holds the highest offsets that the completed operations on a partition have exposed.
type exposed struct {
	x             *index
	transactional bool // the partition may have had transactions
	committed     exposure
	stable        exposure // by a read_committed read
}

func newExposed(x *index, p *partition) *exposed {
	inTransaction := func(op *history.Op) bool { return op.Produce.Txn != "" }
	return &exposed{x: x, transactional: p.topic.Sparse && !p.topic.Compacted || slices.ContainsFunc(p.produces, inTransaction)}
}

// add records a completed operation.
func (e *exposed) add(op *history.Op) {
	if end := shown(op); end > e.committed.end {
		e.committed = exposure{op, end}
	}
	if op.Read != nil && op.Read.Committed && lastOffset(op) >= e.stable.end && !e.recovered(op) {
		e.stable = exposure{op, lastOffset(op) + 1}
	}
}

// recovered reports whether a read may depend on a marker that its node found in a recovery. Such a
// marker need not be committed, so the next leader can have a lower last stable offset.
func (e *exposed) recovered(read *history.Op) bool {
	last := e.x.appends[read.Read.Records[len(read.Read.Records)-1].Value]
	return last == nil || slices.ContainsFunc(e.x.restarts, func(restart *history.Event) bool {
		return (read.Node == restart.Node || read.Node == history.Unknown) && last.first.Invoke <= restart.At && restart.At <= read.Return
	})
}

// to returns the end of the offsets that a lookup must see. An open transaction hides the later
// offsets from a read_committed lookup.
func (e *exposed) to(lookup *history.ListOffsets) exposure {
	if lookup.Committed && e.transactional {
		return e.stable
	}
	return e.committed
}

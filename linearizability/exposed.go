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
	p             *partition
	transactional bool // the partition may have had transactions
	committed     exposure
	stable        exposure // to read_committed
}

func newExposed(x *index, p *partition) *exposed {
	inTransaction := func(op *history.Op) bool { return op.Produce.Txn != "" }
	return &exposed{x: x, p: p, transactional: p.topic.Sparse && !p.topic.Compacted || slices.ContainsFunc(p.produces, inTransaction)}
}

// add records a completed operation.
func (e *exposed) add(op *history.Op) {
	if end := shown(op); end > e.committed.end {
		e.committed = exposure{op, end}
	}
	if end, since := e.stableEnd(op); end > e.stable.end && !e.recovered(op, since) {
		e.stable = exposure{op, end}
	}
}

// stableEnd returns the end offset that an operation has exposed to read_committed, or 0. The last of
// those offsets was not written before since.
func (e *exposed) stableEnd(op *history.Op) (end, since int64) {
	// The last stable offset rises with the log start offset, and the next leader can start lower.
	if op.ListOffsets != nil && op.ListOffsets.Committed && shown(op) > e.p.final.start {
		return shown(op), 0
	}
	if op.Read == nil || !op.Read.Committed || len(op.Read.Records) == 0 {
		return 0, 0
	}
	last := op.Read.Records[len(op.Read.Records)-1]
	if a := e.x.appends[last.Value]; a != nil {
		since = a.first.Invoke
	}
	return last.Offset + 1, since
}

// recovered reports whether a response may depend on a marker that its node found in a recovery after
// the given time. Such a marker need not be committed, so the next leader can have a lower last stable offset.
func (e *exposed) recovered(op *history.Op, since int64) bool {
	return slices.ContainsFunc(e.x.restarts, func(restart *history.Event) bool {
		return (op.Node == restart.Node || op.Node == history.Unknown) && since <= restart.At && restart.At <= op.Return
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

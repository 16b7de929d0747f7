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
	p             *partition
	transactional bool // the partition may have had transactions
	committed     exposure
	stable        exposure // the last stable offset that follows from committed
}

func newExposed(p *partition) *exposed {
	inTransaction := func(op *history.Op) bool { return op.Produce.Txn != "" }
	return &exposed{p: p, transactional: p.topic.Sparse && !p.topic.Compacted || slices.ContainsFunc(p.produces, inTransaction)}
}

// add records a completed operation.
func (e *exposed) add(op *history.Op) {
	end := shown(op)
	if end <= e.committed.end {
		return
	}
	e.committed = exposure{op, end}
	if e.transactional && e.p.tree != nil {
		e.stable = exposure{op, e.p.tree.stable(end, op.Return)}
	}
}

// to returns the end of the offsets that a lookup must see. An open transaction hides the later
// offsets from a read_committed lookup.
func (e *exposed) to(lookup *history.ListOffsets) exposure {
	if lookup.Committed && e.transactional {
		return e.stable
	}
	return e.committed
}

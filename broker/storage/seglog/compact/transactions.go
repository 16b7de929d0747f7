package compact

import (
	"cmp"
	"slices"

	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/seglog"
)

// transactions tracks the transactions of a log whose batches are processed in order.
type transactions struct {
	upcoming  []seglog.AbortedTxn // not reached yet, ordered by first offset
	aborted   map[int64]*aborted  // by producer, until the marker
	committed map[int64]bool      // producers with a batch since their last marker
}

type aborted struct {
	txn  seglog.AbortedTxn
	seen bool // the log still has a batch of the transaction
}

func newTransactions(list []seglog.AbortedTxn) transactions {
	t := transactions{upcoming: slices.Clone(list), aborted: map[int64]*aborted{}, committed: map[int64]bool{}}
	slices.SortFunc(t.upcoming, func(a, b seglog.AbortedTxn) int { return cmp.Compare(a.FirstOffset, b.FirstOffset) })
	return t
}

func (t *transactions) reach(offset int64) {
	for len(t.upcoming) > 0 && t.upcoming[0].FirstOffset <= offset {
		if x := t.upcoming[0]; t.aborted[x.ProducerID] == nil {
			t.aborted[x.ProducerID] = &aborted{txn: x}
		}
		t.upcoming = t.upcoming[1:]
	}
}

// data processes a data batch and reports whether its records were aborted.
func (t *transactions) data(h *batch.Header) bool {
	t.reach(h.LastOffset())
	if !h.IsTransactional() {
		return false
	}
	if x := t.aborted[h.ProducerID]; x != nil {
		x.seen = true
		return true
	}
	t.committed[h.ProducerID] = true
	return false
}

// marker processes a control batch and reports whether no batch of its transaction is left. For an
// aborted transaction that still had batches, it also returns the index entry.
func (t *transactions) marker(h *batch.Header, kind seglog.Marker) (empty bool, entry seglog.AbortedTxn, listed bool) {
	t.reach(h.LastOffset())
	switch {
	case h.Count == 0: // cleaned before
		return true, entry, false
	case kind == seglog.MarkerAbort:
		x := t.aborted[h.ProducerID]
		delete(t.aborted, h.ProducerID)
		if x != nil && x.seen {
			return false, x.txn, true
		}
		return true, entry, false
	case kind == seglog.MarkerCommit:
		empty = !t.committed[h.ProducerID]
		delete(t.committed, h.ProducerID)
		return empty, entry, false
	}
	return false, entry, false
}

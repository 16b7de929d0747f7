package seglog

import (
	"cmp"
	"fmt"
	"slices"
)

// This file tracks the transactions of a log: the open transactions, the last stable offset and the
// entries of the transaction index.

// AbortedTxn is one entry of a .txnindex file.
type AbortedTxn struct {
	ProducerID       int64
	FirstOffset      int64
	LastOffset       int64 // of the marker
	LastStableOffset int64 // at the time of the marker
}

// txn is a transaction: its producer, its first offset and the offset of its marker (-1 while it is
// open).
type txn struct {
	producer    int64
	first, last int64
	// began is the timestamp of the first batch in ms. For a transaction that was open when the
	// node started, it is the timestamp of the last batch.
	began int64
	// before is the producer's state before the marker. It is restored if the marker is truncated,
	// which reopens the transaction.
	before *producer
}

func (x txn) String() string {
	return fmt.Sprintf("{%d %d %d %d}", x.producer, x.first, x.last, x.began)
}

// end applies the marker b of the producer p.
func (t *ProducerTable) end(p *producer, b *Batch) (aborted AbortedTxn, ok bool) {
	before := *p
	before.reopens = nil
	p.setEpoch(b.ProducerEpoch)
	p.timestamp, p.coordinatorEpoch, p.attempt = b.MaxTimestamp, b.CoordinatorEpoch, b.Attempt
	if p.txnFirst < 0 {
		return aborted, false
	}
	ended := txn{producer: p.id, first: p.txnFirst, last: b.BaseOffset, before: &before}
	p.txnFirst = -1
	if i := slices.IndexFunc(t.open, func(x txn) bool { return x.first == ended.first }); i >= 0 {
		ended.began = t.open[i].began
	}
	t.open = removeTxn(t.open, ended.first)
	if b.BaseOffset >= t.hw {
		p.marker, p.reopens = b.BaseOffset, &before
		t.ended = insertTxn(t.ended, ended)
	}
	if b.Marker != MarkerAbort {
		return aborted, false
	}
	stable := b.BaseOffset + 1
	if len(t.open) > 0 {
		stable = t.open[0].first
	}
	return AbortedTxn{ProducerID: p.id, FirstOffset: ended.first, LastOffset: ended.last, LastStableOffset: stable}, true
}

// endDeleted ends the open transactions that have no batch at or above offset, without a marker.
func (t *ProducerTable) endDeleted(offset int64) {
	t.open = slices.DeleteFunc(slices.Clone(t.open), func(x txn) bool {
		p := t.producers[x.producer]
		if p.lastOffset() >= offset {
			return false
		}
		p.txnFirst = -1
		return true
	})
}

// Begins reports whether a batch would be the first of a transaction.
func (t *ProducerTable) Begins(b *Batch) bool {
	p := t.producers[b.ProducerID]
	return b.Transactional && !b.Control && (p == nil || p.txnFirst < 0 || p.epoch != b.ProducerEpoch)
}

// OpenSince returns the first offset of a producer's open transaction, or -1.
func (t *ProducerTable) OpenSince(producerID int64) int64 {
	if p := t.producers[producerID]; p != nil {
		return p.txnFirst
	}
	return -1
}

// Transactional reports whether any producer has an open transaction or has written a marker.
func (t *ProducerTable) Transactional() bool {
	for _, p := range t.producers { //det:ok the result does not depend on the order
		if p.txnFirst >= 0 || p.coordinatorEpoch >= 0 {
			return true
		}
	}
	return false
}

// OldestOpen returns the record timestamp (ms) at which the oldest open transaction started, or -1
// if none is open.
func (t *ProducerTable) OldestOpen() int64 {
	if len(t.open) == 0 {
		return -1
	}
	return t.open[0].began
}

// FirstUnstable returns the first offset of the oldest transaction that is open or whose marker is
// not below the last reported high watermark. It returns -1 if there is none.
func (t *ProducerTable) FirstUnstable() int64 {
	first := int64(-1)
	if len(t.open) > 0 {
		first = t.open[0].first
	}
	if len(t.ended) > 0 && (first < 0 || t.ended[0].first < first) {
		first = t.ended[0].first
	}
	return first
}

// HighWatermark drops the completed transactions whose markers are below hw.
func (t *ProducerTable) HighWatermark(hw int64) {
	t.hw = hw
	if !slices.ContainsFunc(t.ended, func(x txn) bool { return x.last < hw }) {
		return
	}
	var rest []txn
	for _, x := range t.ended {
		if x.last >= hw {
			rest = append(rest, x)
		} else if p := t.producers[x.producer]; p != nil && p.marker == x.last {
			p.reopens = nil
		}
	}
	t.ended = rest
}

// truncateTxns drops the transactions that started at or above offset, and returns the transactions
// that lose their marker.
func (t *ProducerTable) truncateTxns(offset int64) (reopened []txn) {
	var open, ended []txn
	for _, x := range t.open {
		if x.first < offset {
			open = append(open, x)
		}
	}
	for _, x := range t.ended {
		switch {
		case x.last < offset:
			ended = append(ended, x)
		case x.first < offset:
			reopened = append(reopened, x)
		}
	}
	t.open, t.ended = open, ended
	return reopened
}

// insertTxn returns a copy of ts with x inserted in order.
func insertTxn(ts []txn, x txn) []txn {
	i, _ := slices.BinarySearchFunc(ts, x.first, func(a txn, first int64) int { return cmp.Compare(a.first, first) })
	return slices.Insert(slices.Clip(slices.Clone(ts)), i, x)
}

// removeTxn returns a copy of ts without the transaction that started at first.
func removeTxn(ts []txn, first int64) []txn {
	return slices.DeleteFunc(slices.Clone(ts), func(x txn) bool { return x.first == first })
}

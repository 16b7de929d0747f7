package txn

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/coord"
	"github.com/moldau/moldau/internal/simhook/mark"
)

// ownEpochFrom is the first EndTxn version in which each transaction has its own epoch. The
// response contains the next epoch (KIP-890).
const ownEpochFrom = 5

// handleEnd handles EndTxn (key 26), versions 0 to 5. The response is sent when the decision is
// committed. The partitions receive their markers afterward.
//
// From version 5, the epoch distinguishes a retry from a request for the next transaction: the
// previous epoch can only belong to the most recently ended transaction. For older clients the
// coordinator can only use the state, so a delayed request may end a later transaction.
func (m *Machine) handleEnd(req *coord.Request, r *kmsg.EndTxnRequest) {
	x := m.txns[r.TransactionalID]
	if r.TransactionalID == "" || x == nil {
		code := kafka.ErrInvalidProducerIDMapping
		if r.TransactionalID == "" {
			code = kafka.ErrInvalidRequest
		}
		m.reply(req, Refuse(r, code))
		return
	}
	code, again := m.checkEnd(x, r)
	switch {
	case code == kafka.ErrConcurrentTransactions:
		m.hold(x, req)
		return
	case code != kafka.ErrNone:
		m.reply(req, Refuse(r, code))
		return
	case again && r.Version >= ownEpochFrom && x.epoch > m.cfg.EpochLast:
		mark.Hit("txn.timeout-in-last-epoch")
		m.replaceProducerID(req, r, x)
		return
	case again:
		mark.Hit("txn.end-retried")
		m.replyCommitted(req, x.ended(r))
		return
	case r.Version >= ownEpochFrom && m.exhausted(x) && req.ProducerID < 0:
		m.reply(req, Refuse(r, kafka.ErrCoordinatorLoadInProgress))
		return
	}
	x.version = 0
	if r.Version >= ownEpochFrom {
		x.version = 2
		x.lastEpoch, x.nextID = x.epoch, none
		if m.exhausted(x) {
			mark.Hit("txn.epoch-exhausted-at-end")
			x.nextID = req.ProducerID
		}
		x.epoch++
	}
	if x.state != Ongoing { // the transaction has no partitions
		x.startMs, x.partitions = m.now.Wall, nil
	}
	m.replyCommitted(req, x.ended(r))
	if r.Commit {
		m.prepare(x, PrepareCommit)
	} else {
		m.prepare(x, PrepareAbort)
	}
}

// replaceProducerID completes the abort of a producer whose transaction timed out in its last epoch. The
// coordinator has used the epoch that is reserved for fencing, so the producer continues with a new ID (KAFKA-20090).
func (m *Machine) replaceProducerID(req *coord.Request, r *kmsg.EndTxnRequest, x *transaction) {
	if req.ProducerID < 0 {
		m.reply(req, Refuse(r, kafka.ErrCoordinatorLoadInProgress))
		return
	}
	x.previousID = x.producerID
	x.producerID = req.ProducerID
	x.epoch = 0
	m.become(x, CompleteAbort)
	m.replyCommitted(req, x.ended(r))
}

// ended returns the response to a successful EndTxn, with the producer ID and epoch for the next
// transaction.
func (x *transaction) ended(r *kmsg.EndTxnRequest) kmsg.Response {
	resp := kmsg.NewPtrEndTxnResponse()
	if r.Version < ownEpochFrom {
		return resp
	}
	resp.ProducerID, resp.ProducerEpoch = x.producerID, x.epoch
	if x.nextID != none {
		resp.ProducerID, resp.ProducerEpoch = x.nextID, 0
	}
	return resp
}

// checkEnd validates an EndTxn request. again is true if the request is a retry of a request that
// was already executed.
func (m *Machine) checkEnd(x *transaction, r *kmsg.EndTxnRequest) (code kafka.ErrorCode, again bool) {
	if m.precedesRestore(r.ProducerID) {
		return kafka.ErrProducerFenced, false
	}
	if r.Version < ownEpochFrom {
		return x.checkEndShared(r)
	}
	if x.isNextProducer(r.ProducerID, r.ProducerEpoch) {
		return kafka.ErrConcurrentTransactions, false
	}
	rotated := x.previousID == r.ProducerID && r.ProducerEpoch == m.cfg.EpochLast && x.epoch == 0
	again = rotated || int32(x.epoch) == int32(r.ProducerEpoch)+1
	current := r.ProducerEpoch == x.epoch
	switch {
	case x.producerID != r.ProducerID && !rotated:
		return kafka.ErrInvalidProducerIDMapping, false
	case again && x.version < 2: // the last transaction kept its epoch, so it was a successor's
		return kafka.ErrProducerFenced, false
	case x.state.ending() && current && !r.Commit: // aborts the next transaction, whose batches wait for these markers
		return kafka.ErrConcurrentTransactions, false
	case x.state.ending() && !again,
		(x.state == Ongoing || x.state == Empty) && !current,
		!again && !current:
		return kafka.ErrProducerFenced, false
	case x.state == Ongoing:
		return kafka.ErrNone, false
	case x.state.ending() && r.Commit == (x.state == PrepareCommit):
		return kafka.ErrConcurrentTransactions, true
	case again && (x.state == CompleteCommit && r.Commit || x.state == CompleteAbort && !r.Commit):
		return kafka.ErrNone, true
	case again && r.Commit && (x.state == PrepareAbort || x.state == CompleteAbort):
		// The coordinator's abort has overtaken the commit. Applications recover from this error, but
		// INVALID_TXN_STATE is fatal (KAFKA-20785).
		return kafka.ErrProducerFenced, false
	case !again && !r.Commit && !x.state.ending():
		return kafka.ErrNone, false // aborting an empty transaction starts a new epoch
	}
	return kafka.ErrInvalidTxnState, again
}

// checkEndShared is checkEnd for clients whose transactions share an epoch.
func (x *transaction) checkEndShared(r *kmsg.EndTxnRequest) (code kafka.ErrorCode, again bool) {
	switch {
	case x.producerID != r.ProducerID:
		return kafka.ErrInvalidProducerIDMapping, false
	case x.epoch != r.ProducerEpoch:
		return kafka.ErrProducerFenced, false
	case x.state == Ongoing:
		return kafka.ErrNone, false
	case x.state == CompleteCommit && r.Commit, x.state == CompleteAbort && !r.Commit:
		return kafka.ErrNone, true
	case x.state == PrepareCommit && r.Commit, x.state == PrepareAbort && !r.Commit:
		return kafka.ErrConcurrentTransactions, true
	}
	return kafka.ErrInvalidTxnState, false
}

// prepare records the outcome of a transaction. The markers are sent after that record is
// committed.
func (m *Machine) prepare(x *transaction, s State) {
	m.become(x, s)
	x.unmarked, x.marking, x.pause = slices.Clone(x.partitions), 0, 0
	m.sendMarkers(x)
	m.schedule(x)
}

// complete finishes a transaction after every partition has its marker, and then handles the held
// requests.
func (m *Machine) complete(x *transaction) {
	next := CompleteAbort
	if x.state == PrepareCommit {
		next = CompleteCommit
	}
	x.previousID = x.producerID
	if x.nextID != none {
		x.producerID, x.epoch, x.nextID = x.nextID, 0, none
	}
	x.partitions, x.unmarked, x.resendAt = nil, nil, 0
	m.become(x, next)
	waiting := x.held
	x.held = nil
	m.schedule(x)
	for i := range waiting {
		m.dispatch(&waiting[i].req)
	}
}

package txn

import (
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/coord"
	"github.com/moldau/moldau/internal/simhook/bound"
	"github.com/moldau/moldau/internal/simhook/mark"
)

func millis(ms int64) time.Duration { return time.Duration(ms) * time.Millisecond }

// handleInit handles InitProducerId (key 22) with a transactional ID, versions 0 to 5. It assigns
// the next epoch, which fences all previous producers.
//
//   - An open transaction is aborted first. The response waits for the abort to complete, whereas
//     Kafka makes the client retry.
//   - From version 3, a producer that recovers from an error sends its ID and epoch (KIP-360). They
//     are stale if another producer has started, or if the request is a delayed duplicate and the
//     producer has already used the new epoch. A stale request is rejected and does not affect an
//     open transaction. A retry after a lost response gets the same result as the first attempt.
func (m *Machine) handleInit(req *coord.Request, r *kmsg.InitProducerIDRequest) {
	x := m.txns[*r.TransactionalID]
	timeout := r.TransactionTimeoutMillis
	continues, named := r.ProducerID != none, newest
	if x != nil && continues {
		named = x.producerStatus(r.ProducerID, r.ProducerEpoch)
	}
	switch {
	case timeout <= 0 || int64(timeout) > m.cfg.TimeoutMax.Milliseconds():
		m.reply(req, Refuse(r, kafka.ErrInvalidTransactionTimeout))
		return
	case m.precedesRestore(r.ProducerID):
		m.reply(req, Refuse(r, kafka.ErrProducerFenced))
		return
	case x == nil && req.ProducerID < 0:
		m.reply(req, Refuse(r, kafka.ErrCoordinatorLoadInProgress))
		return
	case x == nil: // new, or a recovering producer whose ID expired (transactional.id.expiration.ms)
		x = m.create(strings.Clone(*r.TransactionalID))
		x.producerID, x.previousID = req.ProducerID, r.ProducerID
		x.epoch = bound.Raise("txn.epoch", x.epoch, m.cfg.EpochLast-1)
	case named == replaced:
		mark.Hit("txn.init-by-replaced-producer")
		m.reply(req, Refuse(r, kafka.ErrProducerFenced))
		return
	case x.state.ending():
		mark.Hit("txn.init-while-ending")
		m.hold(x, req)
		return
	case x.state == Ongoing:
		mark.Hit("txn.init-fences")
		m.hold(x, req)
		m.fence(x)
		return
	}
	switch {
	case named == retrying && x.epoch <= m.cfg.EpochLast: // return the same epoch again
		mark.Hit("txn.init-retried")
	case m.exhausted(x) && req.ProducerID < 0:
		m.reply(req, Refuse(r, kafka.ErrCoordinatorLoadInProgress))
		return
	case m.exhausted(x):
		mark.Hit("txn.epoch-exhausted-at-init")
		x.producerID, x.previousID, x.epoch = req.ProducerID, x.producerID, 0
	default:
		x.epoch++
	}
	x.lastEpoch = none
	if continues {
		x.lastEpoch = r.ProducerEpoch
	}
	x.timeout, x.partitions, x.startMs = timeout, nil, none
	m.become(x, Empty)
	m.schedule(x)
	resp := kmsg.NewPtrInitProducerIDResponse()
	resp.ProducerID, resp.ProducerEpoch = x.producerID, x.epoch
	m.replyCommitted(req, resp)
}

// fence aborts an open transaction and fences its producer. The marker carries an epoch that was
// not assigned to any producer. The fenced producer may request that epoch, unless another producer
// replaces it first.
func (m *Machine) fence(x *transaction) {
	x.lastEpoch = x.epoch
	x.epoch = min(x.epoch, m.cfg.EpochLast) + 1
	x.nextID, x.version = none, fencedVersion
	m.prepare(x, PrepareAbort)
}

// fencedVersion is the transaction.version of an abort that the coordinator initiates. The marker's
// epoch is higher than the transaction's epoch, as it is for version 2 clients.
const fencedVersion = 2

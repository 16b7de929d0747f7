package shard

import (
	"time"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/coord"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/simhook/mark"
)

// The first batch of a transaction in a partition is written only after the transaction coordinator
// confirms that the partition is part of the transaction (KIP-890). Otherwise a batch that was in
// flight when the transaction ended would start a hanging transaction. Later batches wait behind
// the first, in order.

// Admission is a request to a transaction coordinator to verify a partition.
type Admission struct {
	TransactionalID string
	Producer        coord.Producer
	Topic           string
	Partition       int32
	// Adds requests that the partition be added to the transaction if it is missing.
	Adds bool
	// Done is called once, from any goroutine, and must not block.
	Done func(code kafka.ErrorCode)
}

const (
	// admissionRetryDelay is the delay before a retry while the coordinator is still completing the
	// previous transaction.
	admissionRetryDelay = 5 * time.Millisecond
	// admissionAttemptsMax is the maximum number of requests to a coordinator for one batch.
	admissionAttemptsMax = 200
	// failoverWait is how long a leader retries while the coordinator is unavailable. An error would make the
	// client refresh its metadata before the failover has ended, and franz-go refreshes only every five seconds.
	failoverWait       = 3 * time.Second
	failoverRetryDelay = 50 * time.Millisecond
)

// admission is a verification in progress, with the callbacks that wait for its result.
type admission struct {
	h        *Handle
	of       Admission
	waiting  []func(code kafka.ErrorCode)
	attempts int
	stale    bool  // the producer's transaction ended in this partition after the request was sent
	epoch    int32 // the leader epoch when the request was sent
	again    clock.Mono
	// failoverEnd is when the wait for an unavailable coordinator ends, or 0 if it has not started.
	failoverEnd clock.Mono
}

// admit calls then when a producer's batches may be written in its transaction. It does so
// immediately if the transaction is open in this partition, and otherwise when the coordinator
// responds.
func (s *Shard) admit(h *Handle, b *seglog.Batch, of *Admission, then func(code kafka.ErrorCode)) {
	by := coord.Producer{ID: b.ProducerID, Epoch: b.ProducerEpoch}
	a := h.admissions[by]
	switch {
	case a != nil:
		a.waiting = append(a.waiting, then)
	case !h.machine.Begins(b):
		then(kafka.ErrNone)
	default:
		a = &admission{h: h, of: *of, waiting: []func(kafka.ErrorCode){then}}
		a.of.Producer, a.of.Topic, a.of.Partition = by, h.Topic, h.ID.Partition
		if h.admissions == nil {
			h.admissions = make(map[coord.Producer]*admission)
		}
		h.admissions[by] = a
		s.requestAdmission(a)
	}
}

func (s *Shard) requestAdmission(a *admission) {
	a.attempts++
	a.stale, a.epoch = false, a.h.machine.LeaderEpoch()
	of := a.of
	of.Done = func(code kafka.ErrorCode) { s.in.Offer(&admitted{a, code}) }
	s.admitter(of)
}

// admitted is a coordinator's response to an admission.
type admitted struct {
	a    *admission
	code kafka.ErrorCode
}

func (m *admitted) on(s *Shard) {
	a, code := m.a, m.code
	if a.epoch != a.h.machine.LeaderEpoch() { // another leader may have written the marker
		mark.Hit("txn.election-overtook-verification")
		a.h.ended(a.of.Producer.ID)
	}
	if isUnavailable(code) && a.failoverEnd == 0 {
		a.failoverEnd = s.now.Mono.Add(failoverWait)
	}
	switch again := a.attempts < admissionAttemptsMax; {
	case a.h.closed: // regardless of the response
	case again && code == kafka.ErrConcurrentTransactions:
		mark.Hit("txn.verification-retried")
		s.delayAdmission(a, admissionRetryDelay)
		return
	case isUnavailable(code) && s.now.Mono < a.failoverEnd && a.h.machine.Status().Leader:
		s.delayAdmission(a, failoverRetryDelay)
		return
	case again && a.stale:
		mark.Hit("txn.marker-overtook-verification")
		s.requestAdmission(a)
		return
	case a.stale:
		code = kafka.ErrNotEnoughReplicas // makes the client retry
	}
	delete(a.h.admissions, a.of.Producer)
	for _, then := range a.waiting {
		then(code)
	}
}

func (s *Shard) delayAdmission(a *admission, delay time.Duration) {
	a.again = s.now.Mono.Add(delay)
	s.retrying = append(s.retrying, a)
	s.wantTick(a.again)
}

// isUnavailable reports whether a code means that the coordinator has failed or is moving.
func isUnavailable(code kafka.ErrorCode) bool {
	switch code {
	case kafka.ErrCoordinatorLoadInProgress, kafka.ErrCoordinatorNotAvailable, kafka.ErrNotCoordinator:
		return true
	}
	return false
}

// retryAdmissions retries the admissions whose coordinators were busy.
func (s *Shard) retryAdmissions() {
	due := s.retrying
	s.retrying = nil
	for _, a := range due {
		if a.again > s.now.Mono {
			s.retrying = append(s.retrying, a)
			s.wantTick(a.again)
			continue
		}
		s.requestAdmission(a)
	}
}

// ended records that a producer's transaction ended, or may have ended, in this partition.
func (h *Handle) ended(producerID int64) {
	for by, a := range h.admissions { //det:ok the entries are independent
		if by.ID == producerID {
			a.stale = true
		}
	}
}

// notAdmitted returns the error code for a client whose batch the coordinator did not admit.
// knowsAbortable reports whether the version of the Produce or TxnOffsetCommit request supports
// TRANSACTION_ABORTABLE. As in Kafka, transient errors become NOT_ENOUGH_REPLICAS, which all
// clients retry.
func notAdmitted(code kafka.ErrorCode, knowsAbortable bool) kafka.ErrorCode {
	switch {
	case code == kafka.ErrProducerFenced:
		return kafka.ErrInvalidProducerEpoch
	case code == kafka.ErrTransactionAbortable && !knowsAbortable:
		return kafka.ErrInvalidTxnState
	case code == kafka.ErrConcurrentTransactions, isUnavailable(code):
		return kafka.ErrNotEnoughReplicas
	}
	return code
}

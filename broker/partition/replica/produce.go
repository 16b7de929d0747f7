package replica

import (
	"fmt"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/internal/base/invariant"
	"github.com/moldau/moldau/internal/simhook/bound"
	"github.com/moldau/moldau/internal/simhook/mark"
)

// Produce appends a batch or rejects it with an Ack. With acks=1, the Ack follows when the batch is
// durable on this replica (rule P5), or written with durability `os`. With acks=all, it follows
// when the high watermark passes the batch. With acks=0, there is no Ack.
//
// A duplicate is not appended. It is acknowledged under the same condition as the original batch
// and with the original's offsets. If those offsets are no longer known, the result is
// DUPLICATE_SEQUENCE_NUMBER, which producers treat as success without an offset. Conditions that
// prevent an append do not affect duplicates: an error would imply that the records are not in the
// log, and the producer might write them again.
func (r *Replica) Produce(now Times, p Produce, ready *Ready) {
	if invariant.Enabled {
		defer r.auditStep(r.view(ready), p.results(), ready)
		defer r.auditAppend(p.Acks, r.log.Next())
	}
	if p.Mirror != nil || r.readOnly() || p.Batch.ResetsProducers() {
		r.produceMirrored(now, &p, ready)
		return
	}
	code, message := r.checkLeader(&p)
	checked := r.log.Producers().Check(&p.Batch, !p.Coordinator)
	if code == kafka.ErrNone && (checked.Verdict == seglog.Duplicate || checked.Verdict == seglog.Past) {
		mark.Hit("replica.duplicate-batch")
		p.Data.Release()
		r.await(&p, wait{base: checked.BaseOffset, end: checked.LastOffset + 1, token: p.Token, appendTime: checked.Timestamp}, ready)
		return
	}
	if code == kafka.ErrNone {
		code, message = r.checkAppend(&p)
	}
	if checked.Unknown && !p.Coordinator && p.Acks != AcksNone { // a batch with acks=0 is never retried
		if code == kafka.ErrNone {
			code, message = r.checkFirstBatch(now, &p)
		} else {
			r.recordRejection(now, &p.Batch)
		}
	}
	if code == kafka.ErrNone && checked.Unknown {
		code, message = r.checkTransactionStart(&p)
	}
	if code == kafka.ErrNone && checked.Verdict != seglog.Accept {
		code, message = r.sequenceError(&p.Batch, checked)
	}
	if code == kafka.ErrNone && r.uncleanEpoch > 0 && p.Batch.ProducerEpoch > checked.Epoch {
		code, message = r.checkPreviousTransaction(&p)
	}
	if code != kafka.ErrNone {
		p.Data.Release()
		r.reject(p.Token, code, message, ready)
		return
	}
	if first := bound.Raise[int64]("log.offset", 0, 1<<31, 1<<32); first > 0 && r.log.Config().Compact {
		r.fill(now, first, ready) // only the readers of a compacted log expect missing offsets
	}
	w := wait{base: r.log.Next(), token: p.Token, appendTime: -1}
	if p.Batch.AppendTime {
		w.appendTime = p.Batch.MaxTimestamp
	}
	ready.Ops = append(ready.Ops, r.log.Append(now.Wall, p.Batch, r.role.LeaderEpoch, p.Data))
	w.end = r.log.Next()
	if p.Exposed() {
		r.noteExposed(p.Acks, w.end)
	}
	if roll := ready.Ops[len(ready.Ops)-1].Append.Roll; roll != nil {
		r.rolled(roll, w.base, ready)
	}
	r.flushAppended(now, w.base, ready)
	r.await(&p, w, ready)
}

// Takes reports whether a batch like p would be appended now, provided that its sequence number is
// valid. It does not count the reserve of the queues, so that all batches of a coordinator's next
// change fit.
func (r *Replica) Takes(p *Produce) bool {
	first := *p
	first.Coordinator = false
	code, _ := r.checkLeader(&first)
	if code == kafka.ErrNone {
		code, _ = r.checkAppend(&first)
	}
	return code == kafka.ErrNone
}

// queueReserve is the part of each queue that only the broker's own batches can use. A coordinator
// whose append is rejected must reload its state, which restarts its timers.
const queueReserve = 1 << 12

// acksWaitingMax returns the number of waiting appends at which p is rejected.
func (p *Produce) acksWaitingMax() int {
	if p.Coordinator {
		return AcksWaitingMax
	}
	return bound.Of("replica.acks-waiting", AcksWaitingMax-queueReserve, 4, 16)
}

// outstandingMax returns the number of unwritten batches at which p is rejected.
func (p *Produce) outstandingMax() int {
	if p.Coordinator {
		return seglog.OutstandingMax
	}
	return bound.Of("replica.outstanding", seglog.OutstandingMax-queueReserve, 4, 16)
}

// Refuses returns the error with which the producer state would reject a batch that a coordinator
// writes under a producer's ID, or ErrNone.
func (r *Replica) Refuses(p *Produce) kafka.ErrorCode {
	if c := r.log.Producers().Check(&p.Batch, false); c.Verdict != seglog.Accept {
		code, _ := r.sequenceError(&p.Batch, c)
		return code
	}
	return kafka.ErrNone
}

// Begins reports whether a client's batch would be the first of a transaction in this partition.
func (r *Replica) Begins(b *seglog.Batch) bool {
	return r.leading() && r.log.Producers().Begins(b)
}

// checkLeader returns the error, if any, that currently applies to every batch, including
// duplicates.
func (r *Replica) checkLeader(p *Produce) (kafka.ErrorCode, string) {
	switch {
	case r.offline():
		return kafka.ErrKafkaStorageError, "the replica is offline"
	case !r.leading():
		return kafka.ErrNotLeaderOrFollower, fmt.Sprintf("broker %d is not the leader of the partition", r.cfg.NodeID)
	case p.LeaderEpoch != NoEpoch && p.LeaderEpoch != r.role.LeaderEpoch:
		return kafka.ErrNotLeaderOrFollower, fmt.Sprintf("the leader epoch is %d, but the writer has %d", r.role.LeaderEpoch, p.LeaderEpoch)
	case r.waiting() >= p.acksWaitingMax():
		mark.Hit("replica.acks-at-bound")
		return kafka.ErrNotLeaderOrFollower, "too many appends are waiting for their acknowledgement"
	}
	return kafka.ErrNone, ""
}

// LateMessage is the error message for a late batch that reaches the leader and is no duplicate.
const LateMessage = "too many appends are in progress"

// checkAppend returns the error, if any, that currently prevents appending a new batch.
func (r *Replica) checkAppend(p *Produce) (kafka.ErrorCode, string) {
	switch {
	case p.Acks == AcksAll && r.belowMinISR():
		return kafka.ErrNotEnoughReplicas, fmt.Sprintf("%d in-sync replicas, min.insync.replicas is %d", len(r.role.ISR), r.role.MinISR)
	case r.logState == logFull:
		mark.Hit("replica.directory-full")
		return kafka.ErrKafkaStorageError, "the log directory is full"
	case p.Batch.Transactional && r.lacksMarkers():
		return kafka.ErrNotLeaderOrFollower, "the leader is reading the outcomes of transactions from the object store after an unclean election"
	case p.Late || r.log.Outstanding() >= p.outstandingMax():
		// All clients retry this error. After a timeout, librdkafka before 2.3 assumes that the
		// batch was written and then fails with OUT_OF_ORDER_SEQUENCE_NUMBER on the next batch.
		// Older clients do not retry KAFKA_STORAGE_ERROR.
		return kafka.ErrNotLeaderOrFollower, LateMessage
	}
	return kafka.ErrNone, ""
}

// await queues w for acknowledgement, or acknowledges it immediately if it is due.
func (r *Replica) await(p *Produce, w wait, ready *Ready) {
	if p.Acks == AcksNone {
		return
	}
	queue := queueOf(p.Acks)
	if w.end <= r.reached(queue) {
		r.acknowledge(w, ready)
		return
	}
	r.waits[queue].add(w)
}

// rolled emits the event for a new segment at base.
func (r *Replica) rolled(roll *seglog.Roll, base int64, ready *Ready) {
	ready.Events = append(ready.Events, SegmentRolled{Source: r.source(), Closed: roll.Closed, Base: base})
}

// sequenceError returns the error for a batch that the producer table rejects.
func (r *Replica) sequenceError(b *seglog.Batch, c seglog.Check) (kafka.ErrorCode, string) {
	switch c.Verdict {
	case seglog.OutOfOrder:
		return kafka.ErrOutOfOrderSequenceNumber, fmt.Sprintf("producer %d epoch %d: sequence %d after %d of epoch %d",
			b.ProducerID, b.ProducerEpoch, b.BaseSequence, c.LastSequence, c.Epoch)
	case seglog.InvalidEpoch:
		mark.Hit("replica.producer-fenced")
		return kafka.ErrInvalidProducerEpoch, fmt.Sprintf("producer %d: epoch %d is older than %d", b.ProducerID, b.ProducerEpoch, c.Epoch)
	case seglog.CoordinatorFenced:
		mark.Hit("replica.coordinator-fenced")
		return kafka.ErrTransactionCoordinatorFenced, fmt.Sprintf("producer %d: marker is from an older coordinator with epoch %d", b.ProducerID, b.CoordinatorEpoch)
	}
	return kafka.ErrInvalidTxnState, fmt.Sprintf("producer %d: non-transactional batch during an open transaction", b.ProducerID)
}

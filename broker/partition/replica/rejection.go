package replica

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/simhook/mark"
)

const (
	// rejectionsMax is the maximum number of producers whose rejections are remembered. The oldest
	// entry is evicted first.
	rejectionsMax = 256
	// rejectionTTL is how long a rejection is remembered. By then the client has abandoned the
	// batch and started a new epoch; delivery.timeout.ms defaults to two minutes.
	rejectionTTL = 2 * time.Minute
	// abandonedAfter is how long a batch must be retried, with no earlier batch arriving, before
	// the earlier batches count as abandoned. Clients retry a batch within about this time.
	abandonedAfter = time.Second
)

// rejection records the sequence number with which an unknown producer must start. The batch was
// rejected temporarily, because the replica was not the leader, the disk was full or the ISR was
// too small, and the client will retry it. Later batches are already in flight. If the log accepted
// one of them first, it would skip the rejected batch, whose records would never be written.
type rejection struct {
	id       int64
	epoch    int16
	sequence int32
	next     int64      // the log's Next at the last rejection
	at       clock.Mono // the time of the last rejection
	// behind is the lowest sequence number that has arrived since sequence last did, or -1.
	behind       int32
	since, again clock.Mono // first and last arrival of behind
}

// observe records the arrival of a batch. The client may have abandoned the rejected batch and
// continued with later ones. Clients retry in order, so a batch does not arrive twice before its
// predecessors do, unless they were abandoned. However, batches from a broken connection can arrive
// among the retries on the next connection, so a second arrival counts only after abandonedAfter.
func (x *rejection) observe(now clock.Mono, sequence int32) {
	switch {
	case !ahead(sequence, x.sequence), sequence == x.behind && now.Sub(x.since) >= abandonedAfter:
		x.sequence, x.behind = sequence, -1
	case sequence == x.behind:
		x.again = now
	case x.behind < 0, ahead(x.behind, sequence), now.Sub(x.again) >= 2*abandonedAfter:
		x.behind, x.since, x.again = sequence, now, now
	}
}

// checkFirstBatch returns the error, if any, that currently prevents appending a batch from an
// unknown producer. A rejected batch must be appended first, unless the client has abandoned it.
//
// If the first sequence number to arrive is not 0, there are two possibilities. The earlier batches
// may no longer exist, because they were deleted (KIP-360) or the topic was recreated. Or they were
// rejected before they reached this replica, by another broker or before this broker had the
// replica. Only the client knows which, and it retries batches in order. The batch is therefore
// rejected, and it is accepted as the first if it arrives again before any other. If there is no
// room to remember the rejection, or if the batch is known to be in order, it is accepted immediately.
//
// All clients retry after NOT_LEADER_OR_FOLLOWER. OUT_OF_ORDER_SEQUENCE_NUMBER either is fatal to
// librdkafka or makes it start a new epoch, which can duplicate batches in flight to other
// partitions.
func (r *Replica) checkFirstBatch(now Times, p *Produce) (kafka.ErrorCode, string) {
	b := &p.Batch
	i := r.findRejection(b)
	switch {
	case i >= 0:
		x := &r.rejections[i]
		if x.observe(now.Mono, b.BaseSequence); x.sequence == b.BaseSequence || x.next < r.log.LogStart() {
			mark.Hit("replica.first-batch-retried")
			r.rejections = slices.Delete(r.rejections, i, i+1)
			return kafka.ErrNone, ""
		}
	case b.BaseSequence == 0 || p.InOrder || len(r.rejections) == rejectionsMax:
		return kafka.ErrNone, ""
	default:
		r.recordRejection(now, b)
	}
	return kafka.ErrNotLeaderOrFollower, fmt.Sprintf("producer %d epoch %d is unknown: retry sequence %d after any earlier batches",
		b.ProducerID, b.ProducerEpoch, b.BaseSequence)
}

// checkTransactionStart rejects a batch from an unknown producer that continues a transaction whose
// earlier batches this log never held, as after the topic was recreated. The producer must then
// abort, because a commit would omit those batches. If records were deleted from the log, the
// earlier batches may have been among them, and the batch is accepted.
func (r *Replica) checkTransactionStart(p *Produce) (kafka.ErrorCode, string) {
	b := &p.Batch
	if !p.OwnEpoch || !b.Transactional || b.BaseSequence == 0 || r.log.LogStart() > 0 {
		return kafka.ErrNone, ""
	}
	mark.Hit("replica.transaction-start-missing")
	return kafka.ErrOutOfOrderSequenceNumber, fmt.Sprintf("producer %d epoch %d: the transaction's batches before sequence %d are not in the partition",
		b.ProducerID, b.ProducerEpoch, b.BaseSequence)
}

// checkPreviousTransaction rejects the first batch of a new producer epoch if the producer's transaction
// from before an unclean election is still open. The coordinator has completed that transaction, so its
// marker is lost, and the next marker ends both. The rejection makes that an abort marker, because a commit
// could expose aborted records (ADR 0075).
func (r *Replica) checkPreviousTransaction(p *Produce) (kafka.ErrorCode, string) {
	b := &p.Batch
	first := r.log.Producers().OpenSince(b.ProducerID)
	if p.Coordinator || b.Control || first < 0 || r.log.EpochOf(first) >= r.uncleanEpoch {
		return kafka.ErrNone, ""
	}
	return kafka.ErrOutOfOrderSequenceNumber, fmt.Sprintf("producer %d epoch %d: an unclean election has lost the marker of the transaction at offset %d: "+
		"abort the current transaction, which ends both", b.ProducerID, b.ProducerEpoch, first)
}

// Missed records that the caller has rejected a client's batch temporarily, so that later ones wait for it.
func (r *Replica) Missed(now Times, b *seglog.Batch) {
	if !r.knows(b.ProducerID) {
		r.recordRejection(now, b)
	}
}

// knows reports whether the log has the state of a producer.
func (r *Replica) knows(producer int64) bool {
	return !r.log.Producers().Check(&seglog.Batch{ProducerID: producer}, false).Unknown
}

// recordRejection records that the unknown producer of b must start with b or an earlier batch.
func (r *Replica) recordRejection(now Times, b *seglog.Batch) {
	i := r.findRejection(b)
	if i < 0 {
		if len(r.rejections) == rejectionsMax {
			r.rejections = slices.Delete(r.rejections, 0, 1)
		}
		i = len(r.rejections)
		r.rejections = append(r.rejections, rejection{id: b.ProducerID, epoch: b.ProducerEpoch, sequence: b.BaseSequence, behind: -1})
	}
	x := &r.rejections[i]
	x.observe(now.Mono, b.BaseSequence)
	x.next, x.at = r.log.Next(), now.Mono
}

// findRejection returns the index of the rejection for the producer of b, or -1.
func (r *Replica) findRejection(b *seglog.Batch) int {
	return slices.IndexFunc(r.rejections, func(x rejection) bool { return x.id == b.ProducerID && x.epoch == b.ProducerEpoch })
}

// expireRejections removes the rejections that are older than rejectionTTL, and those of producers that
// another leader has accepted. Such a rejection would apply again once the log has forgotten the producer.
func (r *Replica) expireRejections(now Times) {
	r.rejections = slices.DeleteFunc(r.rejections, func(x rejection) bool {
		return now.Mono.Sub(x.at) >= rejectionTTL || r.knows(x.id)
	})
	if len(r.rejections) == 0 {
		r.rejections = nil
	}
}

// ahead reports whether one sequence number follows another. Sequence numbers wrap around, so half
// of all numbers are ahead of any given number.
func ahead(sequence, of int32) bool {
	d := (sequence - of) & math.MaxInt32
	return d > 0 && d <= math.MaxInt32/2
}

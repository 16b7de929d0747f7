package producer

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/admin/topicadmin"
	"github.com/moldau/moldau/rest/internal/wire"
)

// batchBytesMax keeps a batch below the default of max.message.bytes.
const batchBytesMax = 1_000_000

// queue is the state machine for the records of one request in one partition.
type queue struct {
	partition int32
	records   []*Record // without a result, in order
	sequence  *sequence
	// countMax limits the next batch. It shrinks after a rejection, to isolate the invalid records.
	countMax int
	// sent is the number of records in the current batch. A retry must contain the same records.
	sent int
	// cause is the last retriable error of the current batch. If inDoubt is true, the batch may be in the log.
	cause   error
	inDoubt bool
	// brokers lists the brokers to which the current batch was sent.
	brokers []int32
}

// batch returns the records to send to a broker.
func (q *queue) batch(broker int32) []*Record {
	if q.sent == 0 {
		q.brokers = q.brokers[:0]
		size := 0
		for _, r := range q.records[:min(len(q.records), q.countMax)] {
			if size += r.size(); size > batchBytesMax && q.sent > 0 {
				break
			}
			q.sent++
		}
	}
	if !slices.Contains(q.brokers, broker) {
		q.brokers = append(q.brokers, broker)
	}
	return q.records[:q.sent]
}

// responded applies a broker's response. It reports whether the next attempt needs a delay and fresh metadata.
func (q *queue) responded(p *kmsg.ProduceResponseTopicPartition) (delay bool) {
	err := topicadmin.CodeError(p.ErrorCode, p.ErrorMessage)
	switch kerr.TypedErrorForCode(p.ErrorCode) {
	case nil:
		q.acknowledge(p.BaseOffset, p.LogAppendTime)
	case kerr.OutOfOrderSequenceNumber, kerr.UnknownProducerID, kerr.DuplicateSequenceNumber:
		// The broker's state of the producer has expired, or the log was truncated or restored.
		if p.ErrorCode == kerr.OutOfOrderSequenceNumber.Code && len(q.brokers) == 1 {
			// The producer has sent no later batch, so the broker would have recognized this one in its log.
			// That says nothing about another broker, which may be a newer leader.
			q.inDoubt = false
		}
		if q.inDoubt || q.sequence.next == 0 {
			q.inDoubt = true
			q.abandon(err)
			break
		}
		q.restart()
	case kerr.InvalidRecord, kerr.InvalidTimestamp, kerr.CorruptMessage, kerr.MessageTooLarge, kerr.RecordListTooLarge:
		q.reject(p, err)
	default:
		return q.failed(err)
	}
	return false
}

// failed applies an error that is not specific to any record. Its result is that of responded.
func (q *queue) failed(err error) (delay bool) {
	switch {
	case !wire.Retriable(err):
		q.abandon(err)
		return false
	case !errors.Is(err, context.DeadlineExceeded):
		q.cause = err
	}
	// NOT_LEADER_OR_FOLLOWER leaves a doubt, because a leader also returns it after the append.
	q.inDoubt = q.inDoubt || !errors.Is(err, kerr.NotEnoughReplicas) && !errors.Is(err, kerr.LeaderNotAvailable)
	return true
}

func (q *queue) acknowledge(baseOffset, appendTime int64) {
	for i, r := range q.records[:q.sent] {
		r.Offset = baseOffset + int64(i)
		if appendTime >= 0 {
			r.Timestamp = appendTime
		}
	}
	q.sequence.next = (q.sequence.next + int32(q.sent)) & math.MaxInt32
	q.records = q.records[q.sent:]
	q.countMax = min(2*q.countMax, len(q.records))
	q.sent, q.cause, q.inDoubt = 0, nil, false
}

// reject fails the records that the broker names, and keeps the other records for smaller batches.
func (q *queue) reject(p *kmsg.ProduceResponseTopicPartition, err error) {
	if q.inDoubt { // an earlier attempt may have been accepted, so the records must not be sent in a new batch
		q.abandon(err)
		return
	}
	batch := q.records[:q.sent]
	if len(batch) == 1 {
		batch[0].Err = wire.Errorf(wire.KafkaBadRequest, "%v", err)
	}
	for _, e := range p.ErrorRecords {
		if e.RelativeOffset >= 0 && int(e.RelativeOffset) < len(batch) {
			batch[e.RelativeOffset].Err = wire.Errorf(wire.KafkaBadRequest, "%v", topicadmin.CodeError(p.ErrorCode, cmp.Or(e.ErrorMessage, p.ErrorMessage)))
		}
	}
	valid := slices.DeleteFunc(batch, func(r *Record) bool { return r.Err != nil })
	q.records = q.records[len(batch)-len(valid):]
	copy(q.records, valid)
	q.sent, q.countMax = 0, max(len(batch)/2, 1)
}

// abandon fails all remaining records.
func (q *queue) abandon(err error) {
	if errors.Is(err, context.DeadlineExceeded) {
		err = cmp.Or(q.cause, admin.ErrTimeout)
	}
	if q.inDoubt && wire.ErrorOf(err).Code != wire.Unauthorized {
		err = wire.Errorf(wire.KafkaRetriable, "The record was not acknowledged, and may or may not be in the topic: %v", err)
	}
	for _, r := range q.records {
		r.Err = err
	}
	q.records = nil
	q.restart()
}

// restart starts a new epoch, so that the broker cannot take the next batch for a duplicate of an abandoned batch.
func (q *queue) restart() { *q.sequence = sequence{epoch: q.sequence.epoch + 1} }

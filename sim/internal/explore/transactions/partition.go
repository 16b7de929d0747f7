package transactions

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/coord"
	"github.com/moldau/moldau/broker/storage/seglog"
)

// partition models a partition whose leader never changes and whose appends commit immediately.
type partition struct {
	table *seglog.ProducerTable
	log   []entry
	asks  []*admission
}

// entry is a transactional batch or a transaction marker.
type entry struct {
	by     coord.Producer
	txn    int // 0 for markers
	commit bool
}

// admission is a batch that waits for the coordinator's verification, as in package shard.
type admission struct {
	by    coord.Producer
	stale bool // a marker for the producer was written after the request to the coordinator
}

// take validates a batch against its producer's state and appends it.
func (p *partition) take(b *seglog.Batch, e entry, client bool) kafka.ErrorCode {
	b.BaseOffset = int64(len(p.log))
	switch p.table.Check(b, client).Verdict {
	case seglog.Accept:
	case seglog.Duplicate, seglog.Past:
		return kafka.ErrNone
	case seglog.InvalidEpoch:
		return kafka.ErrInvalidProducerEpoch
	case seglog.CoordinatorFenced:
		return kafka.ErrTransactionCoordinatorFenced
	default:
		return kafka.ErrOutOfOrderSequenceNumber
	}
	p.table.Append(b)
	p.log = append(p.log, e)
	p.table.HighWatermark(int64(len(p.log)))
	return kafka.ErrNone
}

// produce sends a transaction's only batch for a partition. The partition accepts it after the
// coordinator has added the partition to the transaction.
func (x *world) produce(r *request, done func(kafka.ErrorCode)) {
	p := x.parts[r.partition]
	b := &seglog.Batch{ProducerID: r.by.ID, ProducerEpoch: r.by.Epoch, Transactional: true}
	if !p.table.Begins(b) {
		done(p.take(b, entry{by: r.by, txn: r.txn}, true))
		return
	}
	a := &admission{by: r.by}
	p.asks = append(p.asks, a)
	x.admit(r, p, a, done)
}

func (x *world) admit(r *request, p *partition, a *admission, done func(kafka.ErrorCode)) {
	req := &kmsg.AddPartitionsToTxnRequest{Version: 5, Transactions: []kmsg.AddPartitionsToTxnRequestTransaction{{
		TransactionalID: transactionalID, ProducerID: r.by.ID, ProducerEpoch: r.by.Epoch,
		Topics: []kmsg.AddPartitionsToTxnRequestTransactionTopic{{Topic: topicName, Partitions: []int32{int32(r.partition)}}},
	}}}
	a.stale = false
	x.send("admission of "+r.String(), req, func(resp kmsg.Response) {
		code := kafka.ErrorCode(resp.(*kmsg.AddPartitionsToTxnResponse).Transactions[0].Topics[0].Partitions[0].ErrorCode)
		if a.stale && code == kafka.ErrNone {
			x.admit(r, p, a, done)
			return
		}
		p.asks = slices.DeleteFunc(p.asks, func(other *admission) bool { return other == a })
		if code == kafka.ErrNone {
			code = p.take(&seglog.Batch{ProducerID: r.by.ID, ProducerEpoch: r.by.Epoch, Transactional: true}, entry{by: r.by, txn: r.txn}, true)
		}
		done(code)
	})
}

// mark writes markers as a leader does.
func (x *world) mark(req *kmsg.WriteTxnMarkersRequest) kmsg.Response {
	m := &req.Markers[0]
	var out kmsg.WriteTxnMarkersResponseMarker
	for _, t := range m.Topics {
		topic := kmsg.WriteTxnMarkersResponseMarkerTopic{Topic: t.Topic}
		for _, n := range t.Partitions {
			p := x.parts[n]
			for _, a := range p.asks {
				a.stale = a.stale || a.by.ID == m.ProducerID
			}
			b := seglog.Batch{ProducerID: m.ProducerID, ProducerEpoch: m.ProducerEpoch, BaseSequence: -1, Transactional: true}
			b.EndsTransaction(m.Committed, m.CoordinatorEpoch, m.TransactionVersion)
			code := p.take(&b, entry{by: coord.Producer{ID: m.ProducerID, Epoch: m.ProducerEpoch}, commit: m.Committed}, false)
			topic.Partitions = append(topic.Partitions, kmsg.WriteTxnMarkersResponseMarkerTopicPartition{Partition: n, ErrorCode: int16(code)})
		}
		out.Topics = append(out.Topics, topic)
	}
	return &kmsg.WriteTxnMarkersResponse{Markers: []kmsg.WriteTxnMarkersResponseMarker{out}}
}

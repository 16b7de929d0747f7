package unrecorded

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/actor"
)

// This file has the probes that change nothing.

// describeProducer checks and returns the leader's state of the producer. It returns nil if there is no
// valid response.
func (p *prober) describeProducer() *kmsg.DescribeProducersResponseTopicPartitionActiveProducer {
	state, wrong := p.describeOnce()
	if wrong == "" {
		return state
	}
	// Followers respond too, and a reassignment may have replaced the broker's replica with an empty one.
	if got := p.produce(p.last().link, p.topic, p.last().raw); got != nil && got[0].ErrorCode == 0 {
		if _, wrong = p.describeOnce(); wrong != "" {
			p.fail("%s", wrong)
		}
	}
	return nil
}

// describeOnce returns a broker's state of the producer, or describes why that state is wrong.
func (p *prober) describeOnce() (state *kmsg.DescribeProducersResponseTopicPartitionActiveProducer, wrong string) {
	req := &kmsg.DescribeProducersRequest{Topics: []kmsg.DescribeProducersRequestTopic{{Topic: p.topic.Spec.Name, Partitions: []int32{0}}}}
	resp, ok := p.call(p.last().link, req).(*kmsg.DescribeProducersResponse)
	if !ok || resp.Topics[0].Partitions[0].ErrorCode != 0 {
		return nil, ""
	}
	start, sequence := int64(-1), p.next().BaseSequence-1
	if p.id != nil {
		start = p.batches[p.open].offset
	}
	all := resp.Topics[0].Partitions[0].ActiveProducers
	for i, x := range all {
		if x.ProducerID == p.by && x.ProducerEpoch == int32(p.epoch) && x.LastSequence == sequence && x.CurrentTxnStartOffset == start && x.LastTimestamp >= 0 {
			return &all[i], ""
		}
	}
	return nil, fmt.Sprintf("the last sequence is %d and the transaction starts at offset %d, but DescribeProducers returns %+v", sequence, start, all)
}

// listCommitted checks that a read_committed lookup does not pass the start of the open transaction.
func (p *prober) listCommitted() {
	const latest, largest = -1, -3
	first, timestamp := p.batches[p.open].offset, actor.Pick[int64](p.Env.Rand, latest, largest)
	req := &kmsg.ListOffsetsRequest{Version: actor.ListMaxTimestamp, ReplicaID: -1, IsolationLevel: 1, Topics: []kmsg.ListOffsetsRequestTopic{{
		Topic: p.topic.Spec.Name, Partitions: []kmsg.ListOffsetsRequestTopicPartition{{CurrentLeaderEpoch: -1, Timestamp: timestamp}},
	}}}
	if timestamp == latest {
		req.Version = p.version(actor.ListCommitted, actor.ListLatestTiered)
	}
	if resp, ok := p.call(p.last().link, req).(*kmsg.ListOffsetsResponse); ok {
		if got := resp.Topics[0].Partitions[0]; got.ErrorCode == 0 && (got.Offset > first || got.Offset == first && timestamp != latest) {
			p.fail("a read_committed lookup of the timestamp %d returns offset %d, but a transaction is open at offset %d", timestamp, got.Offset, first)
		}
	}
}

// readCommitted fetches recent batches from any replica, with requests that open, continue and close a
// fetch session.
func (p *prober) readCommitted() {
	l, req := p.anyBroker(), kmsg.NewPtrFetchRequest()
	req.Version, req.IsolationLevel = p.version(actor.FetchRack, actor.FetchByID), 1
	for _, req.SessionEpoch = range []int32{0, 1, -1} {
		if req.SessionID = p.readOnce(l, req); req.SessionID == 0 {
			return
		}
	}
}

// readOnce fetches from a recent offset. Exactly the committed batches must be visible. It returns the
// session ID, or 0.
func (p *prober) readOnce(l *actor.Link, req *kmsg.FetchRequest) int32 {
	recent := p.log[max(0, len(p.log)-12):]
	from := kmsg.NewFetchRequestTopicPartition()
	from.FetchOffset, from.PartitionMaxBytes = actor.Pick(p.Env.Rand, recent...).offset+p.Env.Rand.Int64N(probedRecords), actor.Pick[int32](p.Env.Rand, 1, 400, 1<<20)
	req.Topics = []kmsg.FetchRequestTopic{{Topic: p.topic.Spec.Name, TopicID: p.topic.ID, Partitions: []kmsg.FetchRequestTopicPartition{from}}}
	resp, ok := p.call(l, req).(*kmsg.FetchResponse)
	if !ok {
		return 0
	}
	got := actor.PartitionResponse(resp, &actor.Cursor{Topic: p.topic})
	if got == nil || got.ErrorCode != 0 {
		return resp.SessionID
	}
	p.reader.Aborted = got.AbortedTransactions
	visible, end, err := p.reader.Read(got.RecordBatches, from.FetchOffset)
	if err != nil || end > max(got.LastStableOffset, 0) {
		p.fail("%s returns records up to offset %d with the last stable offset %d (error: %v)", l.Addr, end, got.LastStableOffset, err)
	}
	for _, b := range recent {
		last := b.offset + probedRecords - 1
		seen := slices.ContainsFunc(visible, func(r history.Record) bool { return r.Offset == last })
		if o := b.outcome; from.FetchOffset <= last && last < end && (!o.ending || seen && !o.mayCommit || !seen && o.committed) {
			p.fail("%s returns offset %d to a read_committed fetch from offset %d (visible: %t), but its transaction is %+v", l.Addr, last, from.FetchOffset, seen, *o)
		}
	}
	return resp.SessionID
}

// verifySeveral verifies two transactions with one request, as Kafka's leaders do. The first is unknown,
// and the second names a partition that it does not have. The coordinator's audits check the details.
func (p *prober) verifySeveral() {
	own := kmsg.AddPartitionsToTxnRequestTransaction{
		TransactionalID: *p.id, ProducerID: p.by, ProducerEpoch: p.epoch, VerifyOnly: true,
		Topics: []kmsg.AddPartitionsToTxnRequestTransactionTopic{{Topic: p.topic.Spec.Name, Partitions: []int32{0, 2}}},
	}
	other := own
	other.TransactionalID = "missing"
	req := &kmsg.AddPartitionsToTxnRequest{Transactions: []kmsg.AddPartitionsToTxnRequestTransaction{other, own}}
	resp, ok := p.ask(actor.TxnKind, *p.id, req, actor.AddMost+1, actor.AddMost+2).(*kmsg.AddPartitionsToTxnResponse)
	if !ok {
		return
	}
	if len(resp.Transactions) != 2 || resp.Transactions[1].TransactionalID != *p.id {
		p.fail("the AddPartitionsToTxn response does not match the request")
		return
	}
	p.expect("the verification of an unknown transactional ID", resp.Transactions[0].Topics[0].Partitions[0].ErrorCode, kafka.ErrInvalidProducerIDMapping)
	p.expect("the verification of a partition that was not added", resp.Transactions[1].Topics[0].Partitions[1].ErrorCode, unverifiedCodes...)
}

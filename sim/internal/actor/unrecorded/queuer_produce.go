package unrecorded

import (
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/internal/records"
)

// produce appends a batch whose records have the given age, and returns their models. If txn is not nil,
// the batch starts a transaction of that producer.
func (e *episode) produce(partition int, age time.Duration, txn *kmsg.InitProducerIDResponse) (added []*queued) {
	draw, log := e.Env.Rand, &e.logs[partition]
	began, wall := e.now(), e.Env.Clock.Wall()
	b := records.Batch{Codec: actor.Pick(draw, records.None, records.None, records.Snappy), ProducerID: -1, ProducerEpoch: -1, BaseSequence: -1}
	req := &kmsg.ProduceRequest{Version: 9, Acks: -1, TimeoutMillis: 2000}
	if txn != nil {
		b.ProducerID, b.ProducerEpoch, b.BaseSequence, b.Transactional, req.TransactionID = txn.ProducerID, txn.ProducerEpoch, 0, true, &e.name
	}
	for i := range actor.Pick(draw, 1, 2, 3, 5, 8, 8, 30) {
		size := actor.Pick(draw, 1, 10, 50)
		if i < 3 && draw.IntN(4) == 0 { // the batch must fit in the smallest segment
			size = actor.Pick(draw, 200, letterBytes)
		}
		r := &queued{Record: records.Record{
			TimestampMs: wall - age.Milliseconds(), Key: fmt.Append(nil, draw.Uint32()), Value: make([]byte, size),
			Headers: []kmsg.Header{{Key: actor.Pick(draw, "trace", "trace", letterPrefix+"topic"), Value: []byte("1h")}},
		}}
		if age == 0 && draw.IntN(5) == 0 {
			e.delay(r, began, wall)
		}
		added, b.Records = append(added, r), append(b.Records, r.Record)
	}
	raw, err := new(records.Writer).Write(&b)
	e.expect(err == nil, "cannot encode a batch: %v", err)
	req.Topics = []kmsg.ProduceRequestTopic{{Topic: e.name, Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: int32(partition), Records: raw}}}}
	resp, ok := e.request(e.leader(), req).(*kmsg.ProduceResponse)
	if !ok || !e.succeeds("Produce", resp.Topics[0].Partitions[0].ErrorCode) {
		return nil
	}
	base := resp.Topics[0].Partitions[0].BaseOffset
	e.expect(base == log.end, "a batch has offset %d instead of %d", base, log.end)
	for i, r := range added {
		r.offset, r.until.to = base+int64(i), max(r.until.to, e.now())
	}
	log.records, log.end = append(log.records, added...), base+int64(len(added))
	return added
}

// delay adds a delay header in any of the documented formats, or with an invalid value.
func (e *episode) delay(r *queued, now time.Duration, wall int64) {
	ms := 100 + e.Env.Rand.Int64N(700)
	d := time.Duration(ms) * time.Millisecond
	value := actor.Pick(e.Env.Rand, fmt.Sprint(wall+ms), d.String(), time.UnixMilli(wall+ms).UTC().Format(time.RFC3339Nano), "soon")
	if r.Headers = append(r.Headers, kmsg.Header{Key: delayHeader, Value: []byte(value)}); e.delays && value != "soon" {
		r.until = span{now, now}.after(d)
	}
}

// transact appends a batch in a transaction, and calls during while the transaction is open.
func (e *episode) transact(partition int, during func()) {
	init := &kmsg.InitProducerIDRequest{TransactionalID: &e.name, TransactionTimeoutMillis: 10_000, ProducerID: -1, ProducerEpoch: -1}
	p, ok := e.ask(actor.TxnKind, e.name, init, 0, 4).(*kmsg.InitProducerIDResponse)
	if !ok || e.retriable(p.ErrorCode) || p.ErrorCode != 0 {
		return
	}
	add, ok := e.ask(actor.TxnKind, e.name, &kmsg.AddPartitionsToTxnRequest{
		TransactionalID: e.name, ProducerID: p.ProducerID, ProducerEpoch: p.ProducerEpoch,
		Topics: []kmsg.AddPartitionsToTxnRequestTopic{{Topic: e.name, Partitions: []int32{int32(partition)}}},
	}, 0, 3).(*kmsg.AddPartitionsToTxnResponse)
	if !ok || !e.succeeds("AddPartitionsToTxn", add.Topics[0].Partitions[0].ErrorCode) {
		return
	}
	added := e.produce(partition, 0, p)
	for _, r := range added {
		r.hidden = e.committed
	}
	during()
	req := &kmsg.EndTxnRequest{TransactionalID: e.name, ProducerID: p.ProducerID, ProducerEpoch: p.ProducerEpoch, Commit: e.Env.Rand.IntN(2) == 0}
	if end, ok := e.ask(actor.TxnKind, e.name, req, 0, actor.EndBumps-1).(*kmsg.EndTxnResponse); !ok || !e.succeeds("EndTxn", end.ErrorCode) {
		return
	}
	e.Pause(queuePrompt)
	for _, r := range added {
		r.hidden = r.hidden && !req.Commit
	}
	log := &e.logs[partition]
	log.records, log.end = append(log.records, &queued{offset: log.end, marker: true}), log.end+1
}

// deleteRecords deletes the records below a random offset.
func (e *episode) deleteRecords(partition int) {
	log := &e.logs[partition]
	offset := e.Env.Rand.Int64N(log.end + 1)
	resp, ok := e.request(e.leader(), &kmsg.DeleteRecordsRequest{Version: 2, TimeoutMillis: 2000, Topics: []kmsg.DeleteRecordsRequestTopic{
		{Topic: e.name, Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Partition: int32(partition), Offset: offset}}},
	}}).(*kmsg.DeleteRecordsResponse)
	if ok && e.succeeds("DeleteRecords", resp.Topics[0].Partitions[0].ErrorCode) {
		for _, r := range log.records {
			r.deleted = r.deleted || r.offset < offset
		}
	}
}

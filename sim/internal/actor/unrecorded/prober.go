package unrecorded

import (
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/internal/records"
	"github.com/moldau/moldau/sim/rejections"
)

const (
	probedRecords  = 2 // per batch, so that an odd sequence is never valid
	probedAttempts = 30
	// probedTimeout is the timeout of a transaction. No run reaches it, even if the transaction moves
	// between two coordinators whose clocks are ten minutes off in opposite directions.
	probedTimeout = 30 * time.Minute
)

// Prober runs one idempotent or transactional producer after another on a private topic. Between its
// valid requests it sends probes, which are requests whose results KIP-98, KIP-360, KIP-664 and KIP-890
// specify. It is not recorded in the history, and stops at Env.Calm. It needs three brokers that lose no
// acknowledged record, expire no producer and accept a transaction timeout of 30 minutes.
type Prober struct {
	Every   time.Duration // mean time between batches
	Timeout time.Duration
}

// prober is the state of a running Prober.
type prober struct {
	*groupClient
	every  time.Duration
	maker  *actor.BatchMaker
	reader actor.BatchReader
	topic  *actor.Topic  // has two partitions
	log    []probedBatch // the acknowledged batches of partition 0
	probedProducer
}

// probedProducer is the state of one of a Prober's producers.
type probedProducer struct {
	id     *string // the transactional ID, or nil
	shared bool    // see Transactions.Shared
	by     int64
	epoch  int16
	// batches holds the epoch's batches in partition 0. Those from the index open on are in the open
	// transaction.
	batches []probedBatch
	open    int
	outcome *probedOutcome                     // of the open transaction
	marker  *kmsg.WriteTxnMarkersRequestMarker // of the previous transaction with this producer ID, or nil
	// unsure is set if a request may still be in flight, or if records of the producer were deleted. The
	// results of probes are then not specified.
	unsure bool
}

// probedBatch is an acknowledged batch.
type probedBatch struct {
	raw     []byte
	offset  int64
	link    *actor.Link // that acknowledged it
	outcome *probedOutcome
}

// probedOutcome describes what a producer knows about a transaction.
type probedOutcome struct {
	ending    bool // its end has been requested
	mayCommit bool
	committed bool
}

// Run implements Actor.
func (a Prober) Run(env *actor.Env) {
	p := &prober{groupClient: SharedGroups{Timeout: a.Timeout}.attend(env), every: a.Every, maker: actor.NewBatchMaker(env)}
	defer p.Close()
	for ; p.active(); p.Pause(a.Every) {
		if p.topic == nil {
			p.topic = p.create("probed-"+env.Name, 2)
			continue
		}
		p.probedProducer = probedProducer{shared: env.Rand.IntN(2) == 0}
		if env.Rand.IntN(4) == 0 {
			p.runIdempotent()
		} else {
			p.runTransactional()
		}
	}
}

// fail reports a result that contradicts the protocol.
func (p *prober) fail(format string, args ...any) {
	p.Env.Recorder.Fail(p.Env.Name, fmt.Sprintf("producer %d/%d: ", p.by, p.epoch)+fmt.Sprintf(format, args...))
}

// call sends a request on a connection, which may be nil. It returns nil if there is no response.
func (p *prober) call(l *actor.Link, req kmsg.Request) kmsg.Response {
	if l == nil {
		return nil
	}
	c := p.RecordUntil(l, req, p.Timeout, p.Env.Stop)
	p.unsure = p.unsure || c.Err != nil && c.Sent
	return c.Resp
}

// coordinate sends a request to the transaction coordinator until the result is definite. It returns nil
// unless the request succeeded.
func (p *prober) coordinate(req kmsg.Request, least, most int16) kmsg.Response {
	for i := 0; i < probedAttempts && !p.Env.Stopping(); i++ {
		resp := p.ask(actor.TxnKind, *p.id, req, least, most)
		if resp == nil {
			p.unsure = true
			continue
		}
		code := int16(slices.Max(rejections.CodesOf(resp)))
		if code == 0 {
			return resp
		}
		if !p.retriable(code) {
			break
		}
		p.Pause(actor.RetryLater)
	}
	return nil
}

// begin starts an epoch.
func (p *prober) begin(by int64, epoch int16) {
	if by != p.by {
		p.marker = nil
	}
	p.by, p.epoch, p.batches = by, epoch, nil
	p.Env.Trace(fmt.Sprintf("probes as producer %d/%d", by, epoch))
}

// runIdempotent writes in two epochs. As in KIP-360, the producer raises its epoch without a request.
func (p *prober) runIdempotent() {
	resp, ok := p.call(p.Link(actor.AnyNode), kmsg.NewPtrInitProducerIDRequest()).(*kmsg.InitProducerIDResponse)
	p.outcome = &probedOutcome{ending: true, mayCommit: true, committed: true}
	for epoch := int16(0); ok && resp.ErrorCode == 0 && epoch < 2 && !p.unsure; epoch++ {
		p.begin(resp.ProducerID, epoch)
		ok = p.writeSome(7)
	}
}

// runTransactional runs a few transactions with a new transactional ID. It then fences the producer,
// which aborts a transaction that is still open.
func (p *prober) runTransactional() {
	p.id = new(fmt.Sprintf("%s-%d", p.Env.Name, p.Env.Recorder.NewValue()))
	start := &kmsg.InitProducerIDRequest{TransactionalID: p.id, TransactionTimeoutMillis: int32(probedTimeout.Milliseconds()), ProducerID: -1, ProducerEpoch: -1}
	resp, ok := p.coordinate(start, 0, 5).(*kmsg.InitProducerIDResponse)
	if !ok {
		return
	}
	p.begin(resp.ProducerID, resp.ProducerEpoch)
	for i := 0; ok && i < 4 && p.active() && !p.unsure; i++ {
		p.open, p.outcome = len(p.batches), &probedOutcome{}
		ok = p.add(p.topic) && p.writeSome(3)
		if ok && p.Env.Rand.IntN(8) == 0 {
			defer p.remove(p.loseTopic())
		}
		p.outcome.ending = true
		ok = ok && p.Env.Rand.IntN(8) > 0 && p.end(p.Env.Rand.IntN(2) == 0)
	}
	p.coordinate(start, 0, 5)
}

// add adds partition 0 of a topic to the transaction, if the protocol requires that.
func (p *prober) add(t *actor.Topic) bool {
	return !p.shared || p.coordinate(&kmsg.AddPartitionsToTxnRequest{
		TransactionalID: *p.id, ProducerID: p.by, ProducerEpoch: p.epoch,
		Topics: []kmsg.AddPartitionsToTxnRequestTopic{{Topic: t.Spec.Name, Partitions: []int32{0}}},
	}, 0, actor.AddMost) != nil
}

// end ends the transaction and reports whether it succeeded.
func (p *prober) end(commit bool) bool {
	version := int16(actor.EndBumps)
	if p.shared {
		version = p.version(0, actor.EndBumps-1)
	}
	p.outcome.mayCommit = commit
	resp, ok := p.coordinate(&kmsg.EndTxnRequest{TransactionalID: *p.id, ProducerID: p.by, ProducerEpoch: p.epoch, Commit: commit}, version, version).(*kmsg.EndTxnResponse)
	if !ok {
		return false
	}
	p.outcome.committed = commit
	p.marker = &kmsg.WriteTxnMarkersRequestMarker{ProducerID: p.by, ProducerEpoch: p.epoch, Committed: commit}
	if !p.shared {
		p.marker.ProducerEpoch, p.marker.TransactionVersion = p.epoch+1, 2
		p.begin(resp.ProducerID, resp.ProducerEpoch)
	}
	return true
}

// writeSome writes up to most batches, with probes after each. It reports whether all were acknowledged.
func (p *prober) writeSome(most int) bool {
	for range 1 + p.Env.Rand.IntN(most) {
		if !p.write() {
			return false
		}
		p.Pause(p.upTo(2 * p.every))
		p.probe()
	}
	return true
}

// next returns the header of the next batch for partition 0.
func (p *prober) next() records.Batch {
	return records.Batch{ProducerID: p.by, ProducerEpoch: p.epoch, BaseSequence: int32(len(p.batches)) * probedRecords, Transactional: p.id != nil}
}

// encode returns a batch with the given header.
func (p *prober) encode(header records.Batch) []byte {
	raw, _, err := p.maker.Fill(probedRecords, 16, header)
	if err != nil {
		p.fail("cannot build a batch: %v", err)
	}
	return raw
}

// produce sends one request with a batch for each partition whose element is not nil. It returns the
// results in the same order, or nil.
func (p *prober) produce(l *actor.Link, t *actor.Topic, batches ...[]byte) []kmsg.ProduceResponseTopicPartition {
	topic := kmsg.ProduceRequestTopic{Topic: t.Spec.Name, TopicID: t.ID}
	for i, raw := range batches {
		if raw != nil {
			topic.Partitions = append(topic.Partitions, kmsg.ProduceRequestTopicPartition{Partition: int32(i), Records: raw})
		}
	}
	req := &kmsg.ProduceRequest{
		Version: p.version(actor.ProduceAdds, actor.ProduceByID), TransactionID: p.id, Acks: -1, TimeoutMillis: int32(p.Timeout.Milliseconds() / 2), Topics: []kmsg.ProduceRequestTopic{topic},
	}
	if p.shared {
		req.Version = actor.Pick(p.Env.Rand, p.version(actor.ProduceLeast, actor.ProduceAdds-1), actor.ProduceAdds-2, actor.ProduceAdds-1)
	}
	resp, ok := p.call(l, req).(*kmsg.ProduceResponse)
	if !ok {
		return nil
	}
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != len(topic.Partitions) {
		p.fail("the Produce response does not match the request")
		return nil
	}
	p.Moved(resp.Topics[0].Partitions[0].ErrorCode)
	return resp.Topics[0].Partitions
}

// leader returns the connection to the leader of a topic's partition, or nil.
func (p *prober) leader(t *actor.Topic, number int32) *actor.Link {
	p.Refresh([]*actor.Topic{t})
	_, l := p.Lead(t, number)
	return l
}

// write writes the next batch, and reports whether it was acknowledged.
func (p *prober) write() bool {
	raw := p.encode(p.next())
	for i := 0; i < probedAttempts && p.active(); i++ {
		l := p.leader(p.topic, 0)
		switch got := p.produce(l, p.topic, raw); {
		case got == nil || kafka.ErrorCode(got[0].ErrorCode).Retriable():
			p.Pause(actor.RetryLater)
		case got[0].ErrorCode == 0:
			b := probedBatch{raw: raw, offset: got[0].BaseOffset, link: l, outcome: p.outcome}
			p.batches, p.log = append(p.batches, b), append(p.log, b)
			return true
		default:
			code := kafka.ErrorCode(got[0].ErrorCode)
			if (code == kafka.ErrOutOfOrderSequenceNumber || code == kafka.ErrUnknownProducerID) && (len(p.batches) == 0 || p.last().link == l) {
				p.fail("%s rejects the next sequence %d with %s", l.Addr, p.next().BaseSequence, code.Name())
			}
			return false
		}
	}
	return false
}

// last returns the latest batch of the epoch.
func (p *prober) last() probedBatch { return p.batches[len(p.batches)-1] }

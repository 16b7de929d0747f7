package unrecorded

import (
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/internal/records"
	"github.com/moldau/moldau/sim/rejections"
)

// This file has the probes that try to write. Most use the connection that acknowledged the latest
// batch, because that process knows the producer's state even if it has been deposed.

// retriedMax is the number of batches whose retries a leader must recognize.
const retriedMax = 5

// unusedProducer is a producer ID that no run allocates.
const unusedProducer = 1 << 50

// probe sends a few probes after a batch.
func (p *prober) probe() {
	probes := []func(){p.repeatBatch, p.skipSequence, p.changeEpoch, p.readCommitted, func() { p.describeProducer() }}
	if p.id != nil {
		probes = append(probes, p.leaveTransaction, p.writeElsewhere, p.repeatMarker, p.misrouteMarkers, p.misleadCoordinators, p.verifySeveral, p.listCommitted)
	}
	for i := 0; i < 3 && !p.unsure; i++ {
		actor.Pick(p.Env.Rand, probes...)()
	}
	if p.Env.Rand.IntN(20) == 0 {
		p.deleteRecords()
	}
}

// expect requires that a probe has one of the given results, or a retriable error.
func (p *prober) expect(what string, got int16, want ...kafka.ErrorCode) {
	if code := kafka.ErrorCode(got); !code.Retriable() && !slices.Contains(want, code) {
		p.fail("%s has the result %s instead of %s", what, code.Name(), want[0].Name())
	}
}

// expectRejected requires that the leader rejects a batch for partition 0.
func (p *prober) expectRejected(what string, header records.Batch, want ...kafka.ErrorCode) {
	if got := p.produce(p.last().link, p.topic, p.encode(header)); got != nil {
		p.expect(what, got[0].ErrorCode, want...)
	}
}

// fencedCodes are the errors for a producer that a coordinator does not accept. A deposed coordinator
// may know an earlier epoch or producer ID.
var fencedCodes = []kafka.ErrorCode{kafka.ErrInvalidProducerEpoch, kafka.ErrProducerFenced, kafka.ErrInvalidProducerIDMapping}

// unverifiedCodes are the errors for a write that the coordinator does not verify.
var unverifiedCodes = append([]kafka.ErrorCode{kafka.ErrInvalidTxnState, kafka.ErrTransactionAbortable}, fencedCodes...)

// repeatBatch retries one of the latest batches, which must keep its offset.
func (p *prober) repeatBatch() {
	b := actor.Pick(p.Env.Rand, p.batches[max(0, len(p.batches)-retriedMax):]...)
	if b.link != p.last().link {
		b = p.last()
	}
	if got := p.produce(b.link, p.topic, b.raw); got != nil {
		if p.expect("a retry", got[0].ErrorCode, kafka.ErrNone); got[0].ErrorCode == 0 && got[0].BaseOffset != b.offset {
			p.fail("the retry of the batch at offset %d is acknowledged at offset %d", b.offset, got[0].BaseOffset)
		}
	}
}

// skipSequence sends a batch that leaves a gap or overlaps the latest batch.
func (p *prober) skipSequence() {
	b := p.next()
	b.BaseSequence += actor.Pick[int32](p.Env.Rand, -1, 1, 1, 1<<30+1)
	p.expectRejected("a batch that is out of sequence", b, kafka.ErrOutOfOrderSequenceNumber)
}

// changeEpoch sends a batch of the previous epoch, or an invalid batch of a later epoch.
func (p *prober) changeEpoch() {
	switch b := p.next(); {
	case p.epoch > 0 && p.Env.Rand.IntN(2) == 0:
		b.ProducerEpoch, b.BaseSequence = p.epoch-1, actor.Pick(p.Env.Rand, 0, b.BaseSequence)
		p.expectRejected("a batch of the previous epoch", b, unverifiedCodes...)
	case p.id == nil:
		b.ProducerEpoch++
		p.expectRejected("a new epoch that does not start at sequence 0", b, kafka.ErrOutOfOrderSequenceNumber)
	case p.epoch < math.MaxInt16-100:
		b.ProducerEpoch, b.BaseSequence = p.epoch+100, 0
		p.expectRejected("a batch of an epoch that was not assigned", b, fencedCodes...)
	}
}

// leaveTransaction sends a batch that is not transactional while the transaction is open.
func (p *prober) leaveTransaction() {
	b := p.next()
	b.Transactional = false
	p.expectRejected("a batch outside the open transaction", b, kafka.ErrInvalidTxnState)
}

// writeElsewhere sends one request with a retry for partition 0 and a batch for partition 1, in which the
// producer has no batches. The two results are independent.
func (p *prober) writeElsewhere() {
	b, what, want := p.next(), "a batch for a partition that was not added", unverifiedCodes
	switch b.BaseSequence = 0; {
	case p.Env.Rand.IntN(3) == 0:
		b, what, want = records.Batch{ProducerID: -1, ProducerEpoch: -1, BaseSequence: -1}, "a batch without a producer ID", []kafka.ErrorCode{kafka.ErrNone}
	case !p.shared:
		b.BaseSequence, what = 1, "a transaction that does not start at sequence 0"
		want = append([]kafka.ErrorCode{kafka.ErrOutOfOrderSequenceNumber}, fencedCodes...)
	}
	l, retry := p.leader(p.topic, 1), p.last().raw
	if l != p.last().link {
		retry = nil
	}
	for range 2 { // a leader may ask an unknown producer to retry
		got := p.produce(l, p.topic, retry, p.encode(b))
		if got == nil {
			return
		}
		if p.expect(what, got[len(got)-1].ErrorCode, want...); retry != nil {
			p.expect("a retry alongside "+what, got[0].ErrorCode, kafka.ErrNone)
		}
	}
}

// repeatMarker delivers the marker of the previous transaction again, with a coordinator epoch or a
// producer epoch that shows that it is stale.
func (p *prober) repeatMarker() {
	if p.marker == nil {
		return
	}
	state := p.describeProducer()
	if state == nil || state.CoordinatorEpoch < 0 { // a truncation of all its cached batches removes a producer
		return
	}
	m, want := *p.marker, kafka.ErrInvalidProducerEpoch
	m.CoordinatorEpoch, m.Topics = state.CoordinatorEpoch, []kmsg.WriteTxnMarkersRequestMarkerTopic{{Topic: p.topic.Spec.Name, Partitions: []int32{0}}}
	switch {
	case m.ProducerEpoch > 0 && p.Env.Rand.IntN(4) == 0:
		m.ProducerEpoch--
	case p.shared:
		m.CoordinatorEpoch, want = m.CoordinatorEpoch-1, kafka.ErrTransactionCoordinatorFenced
	}
	for _, code := range p.writeMarkers(p.last().link, m) {
		p.expect("a stale marker", code, want)
	}
}

// misrouteMarkers sends the markers of two unused producer IDs to any broker. Some of their partitions do
// not exist. A coordinator must be able to retry each marker that the broker does not append.
func (p *prober) misrouteMarkers() {
	codes := p.writeMarkers(p.anyBroker(),
		kmsg.WriteTxnMarkersRequestMarker{ProducerID: unusedProducer, Topics: []kmsg.WriteTxnMarkersRequestMarkerTopic{{Topic: p.topic.Spec.Name, Partitions: []int32{0, 1, 2}}}},
		kmsg.WriteTxnMarkersRequestMarker{ProducerID: unusedProducer - 1, Topics: []kmsg.WriteTxnMarkersRequestMarkerTopic{{Topic: "missing", Partitions: []int32{0}}}},
	)
	for i, code := range codes {
		if i < 2 {
			p.expect("a marker without a transaction", code, kafka.ErrNone)
		} else {
			p.expect("a marker for an unknown partition", code, kafka.ErrUnknownTopicOrPartition)
		}
	}
}

// writeMarkers sends markers for one topic each, and returns the error codes of all partitions.
func (p *prober) writeMarkers(l *actor.Link, markers ...kmsg.WriteTxnMarkersRequestMarker) (codes []int16) {
	resp, ok := p.call(l, &kmsg.WriteTxnMarkersRequest{Version: 2, Markers: markers}).(*kmsg.WriteTxnMarkersResponse)
	if !ok {
		return nil
	}
	if !slices.EqualFunc(markers, resp.Markers, func(m kmsg.WriteTxnMarkersRequestMarker, r kmsg.WriteTxnMarkersResponseMarker) bool {
		return m.ProducerID == r.ProducerID && len(r.Topics) == 1 && len(r.Topics[0].Partitions) == len(m.Topics[0].Partitions)
	}) {
		p.fail("the WriteTxnMarkers response does not match the request")
		return nil
	}
	for _, m := range resp.Markers {
		for _, one := range m.Topics[0].Partitions {
			codes = append(codes, one.ErrorCode)
		}
	}
	return codes
}

// misleadCoordinators sends a request with a wrong producer ID or epoch to a coordinator, or commits an
// offset for a group that was not added.
func (p *prober) misleadCoordinators() {
	by, epoch := p.by, p.epoch
	switch draw := p.Env.Rand.IntN(3); {
	case draw == 0 && epoch < math.MaxInt16-100:
		epoch += 100
	case draw == 1:
		by = unusedProducer
	case !p.shared:
		return
	}
	var resp kmsg.Response
	switch draw := p.Env.Rand.IntN(3); {
	case draw == 0 || by == p.by && epoch == p.epoch:
		least, most := int16(actor.OffsetsAdd), int16(actor.OffsetsAdd)
		if p.shared {
			least, most = 0, actor.OffsetsAdd-1
		}
		resp = p.ask(actor.GroupKind, p.topic.Spec.Name, &kmsg.TxnOffsetCommitRequest{
			TransactionalID: *p.id, Group: p.topic.Spec.Name, ProducerID: by, ProducerEpoch: epoch, Generation: -1,
			Topics: []kmsg.TxnOffsetCommitRequestTopic{{Topic: p.topic.Spec.Name, Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{LeaderEpoch: -1}}}},
		}, least, most)
	case draw == 1:
		resp = p.ask(actor.TxnKind, *p.id, &kmsg.EndTxnRequest{TransactionalID: *p.id, ProducerID: by, ProducerEpoch: epoch}, 0, actor.EndBumps)
	default:
		resp = p.ask(actor.TxnKind, *p.id, &kmsg.AddOffsetsToTxnRequest{TransactionalID: *p.id, ProducerID: by, ProducerEpoch: epoch, Group: *p.id}, 0, 4)
	}
	if resp == nil {
		return
	}
	for _, code := range rejections.CodesOf(resp) {
		p.retriable(int16(code))
		p.expect("an invalid "+kmsg.NameForKey(resp.Key())+" request", int16(code), unverifiedCodes...)
	}
}

// anyBroker returns the connection to a random broker, or nil.
func (p *prober) anyBroker() *actor.Link {
	if len(p.Brokers) == 0 {
		return nil
	}
	return p.Link(actor.Pick(p.Env.Rand, p.Brokers...).Node)
}

package workload

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/simhook/bound"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/internal/records"
)

const (
	inFlightMax       = 5           // requests in flight per node; brokers deduplicate that many batches per producer
	producersTries    = 200         // attempts per batch before the producer starts over with a new ID
	produceTimeoutMin = time.Second // minimum time that a broker may wait for replicas
)

// Producer is an actor that appends to the partitions of its topics.
type Producer struct {
	Topics     []*actor.Topic
	Acks       int16 // -1, 1, 0; -1 when idempotent
	Idempotent bool  // use a producer ID and sequences, and retry failed batches
	Repeats    bool  // retry without idempotence, which may duplicate records
	KeepsID    bool  // report rejected sequences to the checkers; requires that no fault can lose producer state
	Codec      records.Codec
	RecordsMax int           `range:"1,12"`  // per batch, at least 1
	ValueBytes int           `range:"0,512"` // maximum size of a value
	PartsMax   int           `range:"1,6"`   // partitions per request, at least 1
	InFlight   int           `range:"1,5"`   // requests in flight per node, 1 to 5
	Every      time.Duration // mean time between requests
	Burst      int           `range:"1,3"`   // maximum number of back-to-back requests; the first may be rejected while later ones are in flight
	Rests      time.Duration `range:"0s,3s"` // mean idle time before a quarter of its requests, with none in flight, until Env.Calm; 0 for none
	Timeout    time.Duration // the connection is closed if a response takes longer
	Hasty      bool          // retry quickly, to measure when the cluster is available again
	GiveUp     int           // per 1000 requests, how many close the connection right after sending
	Expires    int           // per 1000 batches without a response, how many expire; an idempotent producer then starts over
}

// Run implements Actor.
func (a Producer) Run(env *actor.Env) {
	p := newProducer(a, env, actor.NewClient(env, a.Timeout), actor.NewBatchMaker(env))
	p.client.Hasty = a.Hasty
	p.InFlight = min(max(1, p.InFlight), inFlightMax)
	if p.Idempotent {
		p.Acks = -1
	}
	defer p.client.Close()
	defer p.timer.Stop()
	p.next = env.Clock.Mono()
	for !env.Stopping() {
		p.step()
	}
	p.drain()
}

// producer is the state of a running Producer.
type producer struct {
	Producer
	env        *actor.Env
	client     *actor.Client
	maker      *actor.BatchMaker
	timer      clock.Timer
	next       clock.Mono  // when the next request is due
	flights    []*flight   // in order of sending
	lanes      []*lane     // in order of first use
	lastFailed *actor.Link // the last connection whose failure was handled
	id         int64       // producer ID, or Unknown
	epoch      int16
	spent      int64 // the previous producer ID
	first      int32 // the first sequence of each lane in this epoch
}

// newProducer returns a producer without an ID. It may share its client and maker with other
// producers of the same actor. The caller must stop its timer.
func newProducer(a Producer, env *actor.Env, c *actor.Client, m *actor.BatchMaker) *producer {
	return &producer{
		Producer: a, env: env, client: c, maker: m, timer: env.Clock.NewTimer(0),
		id: history.Unknown, epoch: history.Unknown, spent: history.Unknown,
	}
}

// lane is a producer's state for one partition.
type lane struct {
	topic    *actor.Topic
	number   int32
	sequence int32       // sequence of the next new record
	unacked  []*outBatch // in sequence order; only for producers that retry
	known    bool        // a batch of this epoch was acknowledged
}

// outBatch is a batch that is being produced.
type outBatch struct {
	lane    *lane
	records []history.Record
	raw     []byte
	base    int32 // base sequence, or Unknown
	id      int64
	epoch   int16
	tries   int
	flying  bool
	first   bool // no earlier batch was in flight when it was last sent
	over    bool // completed or abandoned
}

// flight is a request in flight.
type flight struct {
	link     *actor.Link
	call     *actor.Call
	batches  []*outBatch
	ops      []*history.Op
	deadline clock.Mono
}

// step sends the requests that are due, or waits for the next event.
func (p *producer) step() {
	p.reap()
	now := p.env.Clock.Mono()
	if now < p.next {
		until := p.next
		if len(p.flights) > 0 {
			until = min(until, p.flights[0].deadline)
		}
		p.await(until, p.env.Stop)
		return
	}
	if p.Rests > 0 && p.idle() {
		p.env.Rest(p.Rests)
		now = p.env.Clock.Mono()
	}
	p.next = now.Add(p.env.About(p.Every))
	if !p.client.Refresh(p.Topics) {
		return
	}
	if p.Idempotent && p.id < 0 {
		p.takeID()
		p.age()
		return
	}
	n := 1
	if p.Burst > 1 {
		n += p.env.Rand.IntN(p.Burst)
	}
	for range n {
		p.send()
	}
}

// idle reports whether no batch is in flight or waiting for a retry.
func (p *producer) idle() bool {
	return len(p.flights) == 0 && !slices.ContainsFunc(p.lanes, func(l *lane) bool { return len(l.unacked) > 0 })
}

// await waits until the oldest request completes, the given time is reached, or stop is closed.
func (p *producer) await(until clock.Mono, stop <-chan struct{}) {
	p.timer.Reset(until.Sub(p.env.Clock.Mono()))
	var done chan struct{}
	if len(p.flights) > 0 {
		done = p.flights[0].call.Done
	}
	select {
	case <-done:
	case <-p.timer.C():
	case <-stop:
	}
}

// drain waits until no request is in flight.
func (p *producer) drain() {
	for len(p.flights) > 0 {
		p.await(p.flights[0].deadline, nil)
		p.reap()
	}
}

// reap processes completed requests and fails those that have timed out.
func (p *producer) reap() {
	for len(p.flights) > 0 {
		f := p.flights[0]
		if !actor.Closed(f.call.Done) {
			if p.env.Clock.Mono() < f.deadline {
				return
			}
			f.link.Close(actor.ErrTimeout)
		}
		p.flights = p.flights[1:]
		p.complete(f)
	}
}

// takeID requests a producer ID.
func (p *producer) takeID() {
	id, epoch, ok := takeProducerID(p.client, p.spent, p.epoch)
	if ok {
		p.id, p.epoch = id, epoch
	}
}

// age lets the seed start a new producer ID near its last epoch and near the wrap of its sequences.
// A partition accepts any epoch and sequence from a producer that it does not know (KIP-360).
func (p *producer) age() {
	if p.id < 0 {
		return
	}
	p.epoch = bound.Raise("client.producer-epoch", p.epoch, math.MaxInt16)
	p.first = bound.Raise[int32]("client.sequence", 0, math.MaxInt32)
	for _, l := range p.lanes {
		l.sequence = p.first
	}
}

// send sends a request to each leader of some partitions.
func (p *producer) send() {
	byNode := map[int32][]*outBatch{}
	var nodes []int32
	for range 1 + p.env.Rand.IntN(max(1, p.PartsMax)) {
		topic := p.Topics[p.env.Rand.IntN(len(p.Topics))]
		l := p.lane(topic, p.env.Rand.Int32N(max(1, topic.Partitions())))
		if slices.ContainsFunc(byNode[p.client.Leaders[actor.Part{Topic: topic.ID, Number: l.number}].Node], func(b *outBatch) bool { return b.lane == l }) {
			continue
		}
		to, link := p.client.Lead(topic, l.number)
		if link == nil || p.inFlight(link) >= p.InFlight {
			continue
		}
		b := p.nextBatch(l)
		if b == nil {
			continue
		}
		if byNode[to.Node] == nil {
			nodes = append(nodes, to.Node)
		}
		byNode[to.Node] = append(byNode[to.Node], b)
	}
	for _, node := range nodes {
		p.request(node, byNode[node])
	}
}

func (p *producer) inFlight(l *actor.Link) (n int) {
	for _, f := range p.flights {
		if f.link == l {
			n++
		}
	}
	return n
}

func (p *producer) lane(topic *actor.Topic, number int32) *lane {
	fresh := &lane{topic: topic, number: number, sequence: p.first}
	return *actor.FindOrAdd(&p.lanes, fresh, func(l *lane) bool { return l.topic == topic && l.number == number })
}

// nextBatch returns the lane's oldest batch that needs a retry, or else a new batch. It returns nil
// if too many batches are in flight. It sends nothing after a retry of the oldest batch, because
// brokers deduplicate only the most recent batches.
func (p *producer) nextBatch(l *lane) *outBatch {
	if len(l.unacked) > 0 && l.unacked[0].flying && l.unacked[0].tries > 1 {
		return nil
	}
	for i, b := range l.unacked {
		if !b.flying {
			b.first = i == 0
			return b
		}
	}
	if len(l.unacked) >= inFlightMax {
		return nil
	}
	if p.first > 0 && !l.known && len(l.unacked) > 0 {
		return nil // a later batch might be accepted as the first, especially with sequence 0
	}
	b := &outBatch{lane: l, base: history.Unknown, id: history.Unknown, epoch: history.Unknown, first: len(l.unacked) == 0}
	if p.Idempotent {
		b.base, b.id, b.epoch = l.sequence, p.id, p.epoch
	}
	n := 1 + p.env.Rand.IntN(max(1, p.RecordsMax))
	var err error
	p.maker.Suit(&l.topic.Spec)
	as := records.Batch{Codec: p.Codec, ProducerID: b.id, ProducerEpoch: b.epoch, BaseSequence: b.base}
	if b.raw, b.records, err = p.maker.Fill(n, p.ValueBytes, as); err != nil {
		p.env.Recorder.Fail(p.env.Name, fmt.Sprintf("make a batch: %v", err))
		return nil
	}
	if p.Idempotent {
		l.sequence = records.Sequence(l.sequence, int32(n))
	}
	if p.Idempotent || p.Repeats {
		l.unacked = append(l.unacked, b)
	}
	return b
}

// request sends one request with batches to one node.
func (p *producer) request(node int32, batches []*outBatch) {
	link := p.client.Link(node)
	if link == nil {
		return
	}
	f := &flight{link: link, batches: batches, deadline: p.env.Clock.Mono().Add(p.Timeout)}
	travel, req := p.env.Recorder.NewRequest(), p.build(batches)
	for _, b := range batches {
		b.tries++
		b.flying = true
		op := &history.Op{
			Request: travel, Client: p.env.Name, Node: link.Node, Kind: history.KindProduce, Topic: b.lane.topic.Text(), Partition: b.lane.number,
			Produce: &history.Produce{
				Acks: p.Acks, ProducerID: b.id, ProducerEpoch: b.epoch, BaseSequence: b.base, Repeats: p.Repeats && !p.Idempotent,
				BaseOffset: history.Unknown, LogStart: history.Unknown, Records: b.records, Version: req.Version,
			},
		}
		p.env.Recorder.Begin(op)
		f.ops = append(f.ops, op)
	}
	if p.Acks == 0 {
		p.post(f, req)
		return
	}
	f.call = link.Send(req, p.Timeout)
	p.flights = append(p.flights, f)
	if p.env.Rand.IntN(actor.PerMille) < p.GiveUp {
		link.Close(actor.ErrGivenUp)
	}
}

// post sends a request with acks=0, which has no response.
func (p *producer) post(f *flight, req *kmsg.ProduceRequest) {
	whole, part := f.link.Post(req, p.Timeout)
	outcome := history.OutcomeOK
	switch {
	case !part:
		outcome = history.OutcomeFailed
	case !whole:
		outcome = history.OutcomeMaybe
	}
	at := p.env.Recorder.Now()
	for i, op := range f.ops {
		p.env.Recorder.End(op, outcome, 0, at)
		p.drop(f.batches[i])
	}
}

func (p *producer) build(batches []*outBatch) *kmsg.ProduceRequest {
	req := kmsg.NewPtrProduceRequest()
	least := max(actor.ProduceLeast, p.client.LeastByID(actor.ProduceByID))
	if p.Codec == records.Zstd {
		least = max(least, actor.ProduceZstd)
	}
	p.client.SetVersion(req, least)
	req.Acks = p.Acks
	req.TimeoutMillis = int32(max(p.Timeout/2, produceTimeoutMin).Milliseconds())
	for _, b := range batches {
		addBatch(req, b.lane.topic, b.lane.number, b.raw)
	}
	return req
}

// addBatch adds the batch for a partition to a request.
func addBatch(req *kmsg.ProduceRequest, topic *actor.Topic, number int32, raw []byte) {
	t := actor.FindOrAdd(&req.Topics, kmsg.ProduceRequestTopic{Topic: topic.Spec.Name, TopicID: topic.ID},
		func(t kmsg.ProduceRequestTopic) bool { return t.TopicID == topic.ID })
	t.Partitions = append(t.Partitions, kmsg.ProduceRequestTopicPartition{Partition: number, Records: raw})
}

// complete processes the result of a request.
func (p *producer) complete(f *flight) {
	if f.call.Err != nil {
		for i, b := range f.batches {
			p.env.Recorder.End(f.ops[i], f.call.Unknown(), 0, f.call.At)
			if p.env.Rand.IntN(actor.PerMille) < p.Expires {
				p.expire(b)
			}
			p.retry(b)
		}
		if f.link != p.lastFailed { // count one failure per connection, not per request
			p.lastFailed = f.link
			p.client.Failed(f.call.Err)
		}
		return
	}
	p.client.Succeeded()
	resp := f.call.Resp.(*kmsg.ProduceResponse)
	for i, b := range f.batches {
		response := p.partitionResponse(resp, b)
		if response == nil {
			p.env.Recorder.Fail(p.env.Name, fmt.Sprintf("the Produce response omits %s/%d", b.lane.topic.Spec.Name, b.lane.number))
			p.env.Recorder.End(f.ops[i], history.OutcomeMaybe, 0, f.call.At)
			p.retry(b)
			continue
		}
		op := f.ops[i]
		if response.ErrorCode == 0 {
			op.Produce.BaseOffset, op.Produce.LogStart = response.BaseOffset, response.LogStartOffset
		}
		code := response.ErrorCode
		if kafka.ErrorCode(code) == kafka.ErrDuplicateSequenceNumber {
			code = 0 // clients treat it as success without an offset
		}
		p.env.Recorder.Answered(op, code, f.call.At)
		p.handleCode(b, code, op.Node)
	}
}

func (p *producer) partitionResponse(resp *kmsg.ProduceResponse, b *outBatch) *kmsg.ProduceResponseTopicPartition {
	for i := range resp.Topics {
		t := &resp.Topics[i]
		if resp.Version >= actor.ProduceByID && t.TopicID != b.lane.topic.ID || resp.Version < actor.ProduceByID && t.Topic != b.lane.topic.Spec.Name {
			continue
		}
		for j := range t.Partitions {
			if t.Partitions[j].Partition == b.lane.number {
				return &t.Partitions[j]
			}
		}
	}
	return nil
}

// handleCode decides what to do with a batch after a node's response.
func (p *producer) handleCode(b *outBatch, code int16, node int32) {
	p.client.Moved(code)
	switch e := kafka.ErrorCode(code); {
	case b.over:
	case code == 0:
		b.lane.known = true
		p.drop(b)
	case e == kafka.ErrOutOfOrderSequenceNumber && !b.first:
		p.retry(b) // an earlier batch must be retried first
	case e.Retriable():
		p.retry(b)
	default:
		p.rejected(b, e, node)
	}
}

// rejected ends a batch that the broker will never accept. An idempotent producer also abandons its
// other pending batches, because its sequence now has a gap.
func (p *producer) rejected(b *outBatch, e kafka.ErrorCode, node int32) {
	p.env.Trace(fmt.Sprintf("%s/%d sequence %d rejected: %s", b.lane.topic.Spec.Name, b.lane.number, b.base, e.Name()))
	lost := e == kafka.ErrOutOfOrderSequenceNumber || e == kafka.ErrUnknownProducerID || e == kafka.ErrInvalidProducerEpoch
	if lost && p.KeepsID {
		p.env.Recorder.Event(history.Event{
			Kind: history.EventForgotten, Node: node, Topic: b.lane.topic.Text(), Partition: b.lane.number,
			Name: fmt.Sprintf("sequence %d of producer %d/%d with %s", b.base, b.id, b.epoch, e.Name()),
		})
	}
	if e == kafka.ErrRecordListTooLarge && p.env.IsCalm() { // otherwise no batch may ever fit into a tiny segment
		p.ValueBytes = min(p.ValueBytes, max(p.ValueBytes/2, 16))
	}
	p.expire(b)
}

// expire abandons a batch that was rejected, or whose outcome is unknown.
func (p *producer) expire(b *outBatch) {
	if b.over {
		return
	}
	p.drop(b)
	if p.Idempotent {
		p.renew()
	}
}

// renew makes an idempotent producer start over, with a new ID or with the next epoch of its ID
// (KIP-360). Its earlier batches may still arrive and must then be rejected.
func (p *producer) renew() {
	if p.epoch < math.MaxInt16 && p.env.Rand.IntN(2) == 0 {
		p.epoch++
		p.env.Trace(fmt.Sprintf("producer %d begins epoch %d", p.id, p.epoch))
	} else {
		p.spent, p.id = p.id, history.Unknown
	}
	for _, l := range p.lanes {
		for _, b := range l.unacked {
			b.over = true
		}
		l.unacked, l.sequence, l.known = nil, 0, false
	}
	p.first = 0
}

// drop removes a completed or abandoned batch from its lane.
func (p *producer) drop(b *outBatch) {
	b.over = true
	b.lane.unacked = slices.DeleteFunc(b.lane.unacked, func(other *outBatch) bool { return other == b })
}

// retry schedules a batch to be sent again, if the producer retries.
func (p *producer) retry(b *outBatch) {
	b.flying = false
	switch {
	case b.over:
	case !p.Idempotent && !p.Repeats:
		p.drop(b)
	case b.tries >= producersTries:
		p.expire(b)
	default:
		p.next = min(p.next, p.env.Clock.Mono().Add(actor.RetryLater))
	}
}

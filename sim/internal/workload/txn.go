package workload

import (
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/internal/records"
)

// stepResult is the result of a step of a transaction.
type stepResult int

const (
	stepOK    stepResult = iota
	stepRetry            // the step must be retried
	stepAbort            // the transaction must be aborted
	unknown              // the outcome of the transaction is unknown
	replaced             // the producer starts over, because it was fenced or died
)

const (
	txnStepTimeout = 20 * time.Second // for one step, including retries
	lateOneIn      = 3                // inverse probability that a delayed duplicate arrives before a step
	txnBatchesMax  = 4                // back-to-back batches per partition and transaction
)

// Transactions configures an actor's use of transactions.
type Transactions struct {
	// IDs lists transactional IDs. Each incarnation of the actor takes one and fences any other
	// producer that has it. If IDs is empty, each incarnation uses a new ID that is never reused.
	IDs        []string
	Expires    time.Duration // transaction timeout
	Codec      records.Codec
	ValueBytes int // maximum size of a value
	Aborts     int // voluntary aborts per 1000 transactions
	Naps       int // per 1000 steps, stalls of about the transaction timeout or longer
	Lapses     int // silent deaths per 1000 steps
	// Renews is the number of errors or timeouts per 1000 after which the producer abandons the
	// transaction and requests a new epoch with its current ID and epoch (KIP-360). Duplicates of
	// that request arrive during later transactions.
	Renews int
	// Despairs is the number of such errors per 1000 after which the incarnation ends, regardless
	// of the transaction's outcome.
	Despairs int
	// Endings receives a transaction just before its EndTxn request, if a receiver is waiting.
	Endings chan<- Ending
	// Shared makes the producer behave like clients before Kafka 4.0, whose transactions share an
	// epoch. If an EndTxn or offset commit gets no response, the producer starts over, because a
	// late request is indistinguishable from one of the next transaction.
	Shared bool
	Races
}

// Ending describes a transaction that is about to end, and the nodes involved as its producer knows
// them.
type Ending struct {
	Txn         string
	Coordinator int32
	Leaders     []int32 // leaders of the partitions that it may have written to
}

// transactor is a running transactional producer. It sends one request at a time, except for the
// batches of a transaction.
type transactor struct {
	Transactions
	env    *actor.Env
	client *actor.Client
	maker  *actor.BatchMaker
	id     string // transactional ID, or ""
	at     int32  // the coordinator
	by     int64  // producer ID, or Unknown
	epoch  int16
	lanes  []*txnLane
	txn    string                      // the open transaction, or ""
	count  int                         // number of transactions so far
	added  []actor.Part                // partitions that were added explicitly, as older clients do
	renews bool                        // a new epoch is needed before continuing
	late   *kmsg.InitProducerIDRequest // the request that obtained the epoch, of which a duplicate is in flight
	// offsets holds the offset commits of the transaction. They remain open until the transaction
	// ends.
	offsets []*history.Op
	race    racer
}

// txnLane is a transactional producer's state for one partition.
type txnLane struct {
	topic    *actor.Topic
	number   int32
	sequence int32 // sequence of the next record
	batches  []*txnBatch
}

// txnBatch is an unacknowledged batch of the open transaction.
type txnBatch struct {
	lane    *txnLane
	base    int32
	raw     []byte
	records []history.Record
	op      *history.Op
	link    *actor.Link
	call    *actor.Call
}

func newTransactor(a Transactions, env *actor.Env, c *actor.Client) *transactor {
	return &transactor{
		Transactions: a, env: env, client: c, maker: actor.NewBatchMaker(env), at: actor.AnyNode, by: history.Unknown, epoch: history.Unknown,
	}
}

// ready reports whether the producer has an ID and an epoch. If it has none, ready requests them
// once.
func (x *transactor) ready() bool {
	if x.by >= 0 && !x.renews {
		return true
	}
	if x.id == "" {
		x.id = x.nextID()
	}
	req := kmsg.NewPtrInitProducerIDRequest()
	least := int16(actor.AnyVersion)
	if x.renews {
		least = actor.InitNames
	}
	x.client.SetVersion(req, least)
	req.TransactionalID, req.TransactionTimeoutMillis = kmsg.StringPtr(x.id), int32(x.Expires.Milliseconds())
	req.ProducerID, req.ProducerEpoch = history.Unknown, history.Unknown
	if x.renews {
		req.ProducerID, req.ProducerEpoch, x.late = x.by, x.epoch, req
	}
	op := &history.Op{Kind: history.KindInitProducerID, Producer: &history.Producer{
		TransactionalID: x.id, ID: history.Unknown, Epoch: history.Unknown, ExpiresNs: int64(x.Expires), Renewal: x.renews,
	}}
	resp, ok := x.roundTrip(req, op).(*kmsg.InitProducerIDResponse)
	if !ok {
		return false
	}
	if resp.ErrorCode == 0 {
		op.Producer.ID, op.Producer.Epoch = resp.ProducerID, resp.ProducerEpoch
		x.becomes(resp.ProducerID, resp.ProducerEpoch)
		x.renews = false
	}
	f := x.handleCode(op, resp.ErrorCode)
	if f == replaced {
		x.reset()
	}
	return f == stepOK
}

// nextID returns the transactional ID for a new incarnation.
func (x *transactor) nextID() string {
	if len(x.IDs) == 0 {
		return fmt.Sprintf("%s-%d", x.env.Name, x.env.Recorder.NewValue())
	}
	return x.IDs[x.env.Rand.IntN(len(x.IDs))]
}

// becomes sets the producer ID and epoch.
func (x *transactor) becomes(by int64, epoch int16) {
	x.env.Trace(fmt.Sprintf("%s is producer %d/%d", x.id, by, epoch))
	x.by, x.epoch, x.lanes = by, epoch, nil
	x.race.beginEpoch(x.id)
}

// reset starts a new incarnation. It discards all state, except sometimes the transactional ID.
func (x *transactor) reset() {
	x.settle(history.OutcomeMaybe)
	x.by, x.lanes, x.at, x.renews = history.Unknown, nil, actor.AnyNode, false
	if len(x.IDs) == 0 || x.env.Rand.IntN(2) == 0 {
		x.id = ""
	}
}

// errs draws whether the producer responds to an error by requesting a new epoch.
func (x *transactor) errs() bool {
	return x.env.Chance(x.Renews)
}

// abandon abandons a transaction that did not complete.
func (x *transactor) abandon(f stepResult) {
	if f == replaced || x.Renews == 0 {
		x.reset()
		return
	}
	x.settle(history.OutcomeMaybe)
	x.renew()
}

// renew makes the next transaction start with a new epoch.
func (x *transactor) renew() {
	x.env.Trace(fmt.Sprintf("%s wants another epoch after %d/%d", x.id, x.by, x.epoch))
	x.renews, x.lanes = true, nil
}

// repeat delivers a duplicate of the request that obtained the producer's epoch.
func (x *transactor) repeat() {
	req := x.late
	x.late = nil
	op := &history.Op{Kind: history.KindMetadata}
	if resp, ok := x.roundTrip(req, op).(*kmsg.InitProducerIDResponse); ok {
		x.env.Recorder.Answered(op, resp.ErrorCode, x.env.Recorder.Now())
	}
}

// step runs between two steps of a transaction and injects client-side faults.
func (x *transactor) step() stepResult {
	if x.late != nil && x.env.Rand.IntN(lateOneIn) == 0 {
		x.repeat()
	}
	x.echo()
	if x.env.IsCalm() {
		return stepOK
	}
	switch draw := x.env.Rand.IntN(actor.PerMille); {
	case draw < x.Naps:
		x.env.Trace("stalls in " + x.txn)
		x.env.SleepIdle(x.Expires * time.Duration(2-x.env.Rand.IntN(2)))
	case draw < x.Naps+x.Lapses:
		x.env.Trace("dies in " + x.txn)
		x.client.Close()
		x.env.SleepIdle(x.Expires / 2)
		return replaced
	}
	return stepOK
}

// open starts a transaction locally, without a request.
func (x *transactor) open() {
	x.count++
	x.txn, x.added = fmt.Sprintf("%s of %s, %d", x.id, x.env.Name, x.count), nil
}

// roundTrip sends one request to the transaction coordinator as operation op. If there is no
// response, it ends op and returns nil.
func (x *transactor) roundTrip(req kmsg.Request, op *history.Op) kmsg.Response {
	if x.at == actor.AnyNode {
		node, ok := x.client.FindCoordinatorOf(actor.TxnKind, x.id)
		if !ok {
			return nil
		}
		x.at = node
	}
	return x.roundTripAt(&x.at, req, op)
}

// roundTripAt sends a request to a coordinator, and forgets that coordinator if it does not
// respond.
func (x *transactor) roundTripAt(at *int32, req kmsg.Request, op *history.Op) kmsg.Response {
	l := x.client.Link(*at)
	if l == nil {
		*at = actor.AnyNode
		return nil
	}
	op.Client, op.Node = x.env.Name, l.Node
	x.remember(l.Node, req)
	if x.draws(x.Impatience) {
		return x.hurry(l, req, op)
	}
	call := x.client.Record(l, req, op)
	if call.Err != nil {
		*at = actor.AnyNode
		return nil
	}
	return call.Resp
}

// handleCode completes an operation with an error code and returns the step's result.
func (x *transactor) handleCode(op *history.Op, code int16) stepResult {
	x.env.Recorder.Answered(op, code, x.env.Recorder.Now())
	return x.classify(code)
}

func (x *transactor) classify(code int16) stepResult {
	switch e := kafka.ErrorCode(code); {
	case e == kafka.ErrNone:
		return stepOK
	case e == kafka.ErrNotCoordinator, e == kafka.ErrCoordinatorNotAvailable:
		x.at = actor.AnyNode
		return stepRetry
	case e == kafka.ErrTransactionAbortable, e == kafka.ErrIllegalGeneration, e == kafka.ErrUnknownMemberID, e == kafka.ErrRebalanceInProgress,
		e == kafka.ErrFencedInstanceID, e == kafka.ErrOutOfOrderSequenceNumber, e == kafka.ErrUnknownProducerID, e == kafka.ErrGroupIDNotFound:
		x.env.Trace(fmt.Sprintf("%s must abort: %s", x.txn, e.Name()))
		return stepAbort
	case e.Retriable():
		return stepRetry
	default:
		x.env.Trace(fmt.Sprintf("%s, producer %d/%d, is lost: %s", x.txn, x.by, x.epoch, e.Name()))
		return replaced
	}
}

// persist retries a step until it has a definite result or txnStepTimeout has passed.
func (x *transactor) persist(try func() stepResult) stepResult {
	for until := x.env.Clock.Mono().Add(txnStepTimeout); ; {
		x.race.inFlight = nil
		if f := x.react(try()); f != stepRetry {
			return f
		}
		if x.env.Stopping() || x.env.Clock.Mono() >= until || x.errs() {
			return stepRetry
		}
		if x.draws(x.Despairs) {
			x.env.Trace("abandons " + x.txn)
			return replaced
		}
		x.client.Pause(actor.RetryLater)
	}
}

// end commits or aborts the transaction and reports whether it was committed.
func (x *transactor) end(commit bool) bool {
	f := x.step()
	if f == stepOK {
		x.announce()
		f = x.persist(func() stepResult { return x.tryEnd(commit) })
	}
	if f == stepOK && x.race.tainted {
		x.renew()
	}
	switch {
	case f == stepOK && commit:
		x.settle(history.OutcomeOK)
		return true
	case f == stepOK:
		x.settle(history.OutcomeFailed)
	default:
		x.abandon(f)
	}
	return false
}

// announce sends the transaction to Endings if a receiver is waiting.
func (x *transactor) announce() {
	ending := Ending{Txn: x.txn, Coordinator: x.at}
	for _, l := range x.lanes {
		if known, ok := x.client.Leaders[actor.Part{Topic: l.topic.ID, Number: l.number}]; ok {
			ending.Leaders = append(ending.Leaders, known.Node)
		}
	}
	select {
	case x.Endings <- ending:
	default:
	}
}

func (x *transactor) tryEnd(commit bool) stepResult {
	req := kmsg.NewPtrEndTxnRequest()
	if x.Shared {
		x.client.SetVersionBelow(req, actor.AnyVersion, actor.EndBumps)
	} else {
		x.client.SetVersion(req, actor.EndBumps)
	}
	req.TransactionalID, req.ProducerID, req.ProducerEpoch, req.Commit = x.id, x.by, x.epoch, commit
	op := &history.Op{Kind: history.KindEndTxn, Txn: &history.Txn{Txn: x.txn, Commit: commit, ProducerID: x.by, ProducerEpoch: x.epoch}}
	resp, ok := x.roundTrip(req, op).(*kmsg.EndTxnResponse)
	switch {
	case !ok && x.Shared && op.ID > 0 && op.Outcome != history.OutcomeFailed:
		return unknown
	case !ok:
		return stepRetry
	case resp.ErrorCode == 0 && !x.Shared:
		op.Producer = &history.Producer{TransactionalID: x.id, ID: resp.ProducerID, Epoch: resp.ProducerEpoch}
		x.becomes(resp.ProducerID, resp.ProducerEpoch)
	}
	return x.handleCode(op, resp.ErrorCode)
}

// settle completes the operations that depend on the transaction's outcome.
func (x *transactor) settle(outcome history.Outcome) {
	for _, op := range x.offsets {
		x.env.Recorder.End(op, outcome, 0, x.env.Recorder.Now())
	}
	x.offsets, x.txn = nil, ""
	for _, l := range x.lanes {
		l.batches = nil
	}
}

// put queues a batch of new records for a partition.
func (x *transactor) put(topic *actor.Topic, number int32, n int) {
	l := *actor.FindOrAdd(&x.lanes, &txnLane{topic: topic, number: number}, func(l *txnLane) bool { return l.topic == topic && l.number == number })
	b := &txnBatch{lane: l, base: l.sequence}
	var err error
	x.maker.Suit(&topic.Spec)
	as := records.Batch{Codec: x.Codec, ProducerID: x.by, ProducerEpoch: x.epoch, BaseSequence: b.base, Transactional: true}
	if b.raw, b.records, err = x.maker.Fill(n, x.ValueBytes, as); err != nil {
		x.env.Recorder.Fail(x.env.Name, fmt.Sprintf("make a batch: %v", err))
		return
	}
	l.sequence = records.Sequence(l.sequence, int32(n))
	l.batches = append(l.batches, b)
}

// write writes all queued batches.
func (x *transactor) write(topics []*actor.Topic) stepResult {
	if f := x.addPartitions(); f != stepOK {
		return f
	}
	x.stray(topics)
	return x.persist(func() stepResult {
		if x.client.Refresh(topics); x.client.Stale {
			return stepRetry // refresh the leaders first, because an offline node costs seconds
		}
		if x.send(); x.draws(x.Impatience) {
			x.hurryBatches()
		}
		return x.awaitAll()
	})
}

// send sends all unacknowledged batches without waiting. A partition's batches are sent back to
// back, so the first may be rejected while later ones are in flight.
func (x *transactor) send() {
	for _, l := range x.lanes {
		for _, b := range l.batches {
			_, link := x.client.Lead(l.topic, l.number)
			if link == nil {
				return
			}
			b.op = x.produceOp(b, link.Node)
			req := x.produce(b)
			b.op.Produce.Version = req.Version
			x.env.Recorder.Begin(b.op)
			b.link, b.call = link, link.Send(req, x.client.CallTimeout)
		}
	}
}

// produceOp returns the operation for sending a batch to a node.
func (x *transactor) produceOp(b *txnBatch, node int32) *history.Op {
	return &history.Op{
		Client: x.env.Name, Node: node, Kind: history.KindProduce, Topic: b.lane.topic.Text(), Partition: b.lane.number,
		Produce: &history.Produce{
			Acks: -1, ProducerID: x.by, ProducerEpoch: x.epoch, BaseSequence: b.base, Txn: x.txn,
			BaseOffset: history.Unknown, LogStart: history.Unknown, Records: b.records,
		},
	}
}

func (x *transactor) produce(b *txnBatch) *kmsg.ProduceRequest {
	req := kmsg.NewPtrProduceRequest()
	least := int16(actor.ProduceLeast)
	if x.Codec == records.Zstd {
		least = actor.ProduceZstd
	}
	if x.Shared {
		x.client.SetVersionBelow(req, least, actor.ProduceAdds)
	} else {
		x.client.SetVersion(req, actor.ProduceAdds)
	}
	req.TransactionID, req.Acks, req.TimeoutMillis = kmsg.StringPtr(x.id), -1, int32(max(x.client.CallTimeout/2, produceTimeoutMin).Milliseconds())
	addBatch(req, b.lane.topic, b.lane.number, b.raw)
	return req
}

// awaitAll waits for the responses to all sent batches and returns the worst result.
func (x *transactor) awaitAll() stepResult {
	worst := stepOK
	until := x.env.Clock.Mono().Add(x.client.CallTimeout)
	for _, l := range x.lanes {
		left := l.batches[:0:0]
		for _, b := range l.batches {
			f := stepRetry
			if b.call != nil {
				f = x.awaitOne(b, until.Sub(x.env.Clock.Mono()), len(left) > 0)
			}
			if b.call = nil; f != stepOK {
				left = append(left, b)
			}
			worst = max(worst, f)
		}
		l.batches = left
	}
	return worst
}

// awaitOne waits for one response. behind is true if an earlier batch was not accepted.
func (x *transactor) awaitOne(b *txnBatch, within time.Duration, behind bool) stepResult {
	if !actor.Closed(b.call.Done) {
		b.link.Await(b.call, max(within, 0), nil)
	}
	<-b.call.Done
	if b.call.Err != nil {
		x.env.Recorder.End(b.op, b.call.Unknown(), 0, b.call.At)
		x.client.Stale = true
		return stepRetry
	}
	x.client.Succeeded()
	resp := b.call.Resp.(*kmsg.ProduceResponse)
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		x.client.Mismatch(b.op, b.call)
		return stepRetry
	}
	response := &resp.Topics[0].Partitions[0]
	code := response.ErrorCode
	if code == 0 {
		b.op.Produce.BaseOffset, b.op.Produce.LogStart = response.BaseOffset, response.LogStartOffset
		x.remember(b.link.Node, b.call.Req)
	}
	if kafka.ErrorCode(code) == kafka.ErrDuplicateSequenceNumber {
		code = 0
	}
	x.env.Recorder.Answered(b.op, code, b.call.At)
	if x.client.Moved(code) || behind && kafka.ErrorCode(code) == kafka.ErrOutOfOrderSequenceNumber {
		return stepRetry
	}
	return x.classify(code)
}

// addPartitions registers the partitions with the coordinator, as older clients must.
func (x *transactor) addPartitions() stepResult {
	if !x.Shared {
		return stepOK
	}
	req := kmsg.NewPtrAddPartitionsToTxnRequest()
	x.client.SetVersionBelow(req, actor.AnyVersion, actor.AddMost+1)
	req.TransactionalID, req.ProducerID, req.ProducerEpoch = x.id, x.by, x.epoch
	for _, l := range x.lanes {
		if len(l.batches) == 0 || slices.Contains(x.added, actor.Part{Topic: l.topic.ID, Number: l.number}) {
			continue
		}
		t := actor.FindOrAdd(&req.Topics, kmsg.AddPartitionsToTxnRequestTopic{Topic: l.topic.Spec.Name},
			func(t kmsg.AddPartitionsToTxnRequestTopic) bool { return t.Topic == l.topic.Spec.Name })
		t.Partitions = append(t.Partitions, l.number)
		x.added = append(x.added, actor.Part{Topic: l.topic.ID, Number: l.number})
	}
	return x.persist(func() stepResult {
		op := &history.Op{Kind: history.KindMetadata, Txn: &history.Txn{Txn: x.txn, ProducerID: x.by, ProducerEpoch: x.epoch}}
		resp, ok := x.roundTrip(req, op).(*kmsg.AddPartitionsToTxnResponse)
		if !ok {
			return stepRetry
		}
		worst := int16(0)
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				if p.ErrorCode != 0 && kafka.ErrorCode(p.ErrorCode) != kafka.ErrOperationNotAttempted {
					worst = p.ErrorCode
				}
			}
		}
		return x.handleCode(op, worst)
	})
}

package txn

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/coord"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/clock"
)

// world simulates one coordinator, a few partitions and independent producers that share a
// transactional ID. Messages are delayed, lost or duplicated. The coordinator can lose leadership,
// and with it any uncommitted records.
type world struct {
	coord.Cluster // the methods that transactions do not use

	rnd      *rand.Rand
	t        coord.Times
	rt       *coord.Runtime
	log      []coord.Record // the coordinator's log
	hw       int64
	token    coord.Token
	answers  map[coord.Token]func(kmsg.Response)
	nextID   int64 // counter for producer IDs
	parts    []*testPartition
	inFlight []func()
	late     []func() // duplicates that arrive much later
	reliable bool     // messages are no longer lost
	written  map[int][]write
	outcome  map[int]string // outcomes that were reported to producers
	txns     int
	fenced   int // number of times that a producer may have been fenced
	trace    []string
}

// write identifies a transactional record by partition and offset.
type write struct {
	partition int
	offset    int64
}

// testPartition is the leader of a partition.
type testPartition struct {
	table *seglog.ProducerTable
	log   []testBatch
}

type testBatch struct {
	producer coord.Producer
	txn      int // 0 for markers
	commit   bool
}

const testPartitions = 3

func newWorld(seed uint64) *world {
	w := &world{
		rnd: rand.New(rand.NewPCG(seed, 1)), t: coord.Times{Wall: 1_000_000, Mono: clock.Mono(time.Hour), LeaderEpoch: 1},
		answers: make(map[coord.Token]func(kmsg.Response)), written: make(map[int][]write), outcome: make(map[int]string), nextID: 100,
	}
	for range testPartitions {
		w.parts = append(w.parts, &testPartition{table: seglog.NewProducerTable(0, nil)})
	}
	cfg := DefaultConfig()
	rt, err := coord.NewRuntime(coord.Config{
		New: func() coord.Machine {
			m, err := New(cfg)
			if err != nil {
				panic(err)
			}
			return m
		},
		Log: w, Events: w, CommitTimeout: time.Second, Send: w.send,
	})
	if err != nil {
		panic(err)
	}
	w.rt = rt
	rt.SetMaxMessageBytes(1 << 20)
	w.load()
	return w
}

func (w *world) logf(format string, args ...any) {
	w.trace = append(w.trace, fmt.Sprintf(format, args...))
}

// Name, ID, Partitions and Leader implement coord.Cluster.
func (*world) Name(kafka.UUID) (string, bool)   { return "t", true }
func (*world) ID(string) (kafka.UUID, bool)     { return kafka.UUID{1}, true }
func (*world) Partitions(string) int            { return testPartitions }
func (*world) Keeps(string, string) int32       { return 0 }
func (w *world) Leader(_ string, p int32) int32 { return p % 2 }

// Takes, TakesOf and Append implement coord.Log.
func (*world) Takes() bool                                           { return true }
func (*world) TakesOf(coord.Producer, *coord.Marker) kafka.ErrorCode { return kafka.ErrNone }
func (w *world) Append(_ coord.Times, b coord.Batch) (int64, error) {
	w.log = append(w.log, b.Records...)
	return int64(len(w.log)) - 1, nil
}

// Emit implements event.Sink.
func (w *world) Emit(e event.Event) {
	w.fenced++ // a transaction timed out
	w.logf("event %s", e.Kind())
}

// load rebuilds the coordinator from its log, as after an election.
func (w *world) load() {
	w.t.LeaderEpoch++
	w.deliverReplies(w.rt.Begin(0))
	for i, rec := range w.log {
		if err := w.rt.Replay(rec, int64(i)); err != nil {
			panic(err)
		}
	}
	w.hw = int64(len(w.log))
	w.rt.Loaded(w.t, w, w.hw, w.hw)
}

// request sends req to the coordinator and passes the response, if any, to respond.
func (w *world) request(req kmsg.Request, respond func(kmsg.Response)) {
	w.token++
	w.answers[w.token] = respond
	w.nextID++
	w.deliverReplies(w.rt.Handle(w.t, w, coord.Request{Token: w.token, Body: req, ProducerID: w.nextID}))
}

func (w *world) deliverReplies(replies []coord.Reply) {
	for _, r := range slices.Clone(replies) {
		respond := w.answers[r.Token]
		delete(w.answers, r.Token)
		w.post(func() { respond(r.Response) })
	}
}

// post delivers a message later: once, twice or never.
func (w *world) post(deliver func()) {
	n := 1
	if !w.reliable {
		switch w.rnd.IntN(12) {
		case 0:
			n = 0
		case 1:
			n = 2
		case 2, 3:
			w.late = append(w.late, deliver) // deliver again, much later
		}
	}
	for range n {
		w.inFlight = append(w.inFlight, deliver)
	}
}

// send delivers the coordinator's requests to brokers. The coordinator gets exactly one result per
// request.
func (w *world) send(s coord.Send) {
	req, epoch := s.Body.(*kmsg.WriteTxnMarkersRequest), w.t.LeaderEpoch
	responded := false
	respond := func(resp kmsg.Response) {
		if !responded && epoch == w.t.LeaderEpoch {
			responded = true
			w.deliverReplies(w.rt.Answered(w.t, w, s.ID, resp))
		}
	}
	delivered := len(w.inFlight)
	w.post(func() {
		resp := w.mark(req)
		w.inFlight = append(w.inFlight, func() { respond(resp) })
	})
	if len(w.inFlight) == delivered || w.rnd.IntN(10) == 0 && !w.reliable {
		w.inFlight = append(w.inFlight, func() { respond(nil) }) // timed out, although the request may still arrive
	}
}

// mark writes markers like a partition leader.
func (w *world) mark(req *kmsg.WriteTxnMarkersRequest) kmsg.Response {
	resp := kmsg.NewPtrWriteTxnMarkersResponse()
	m := &req.Markers[0]
	out := kmsg.NewWriteTxnMarkersResponseMarker()
	for _, t := range m.Topics {
		topic := kmsg.NewWriteTxnMarkersResponseMarkerTopic()
		topic.Topic = t.Topic
		for _, p := range t.Partitions {
			b := seglog.Batch{ProducerID: m.ProducerID, ProducerEpoch: m.ProducerEpoch, BaseSequence: -1, Transactional: true}
			b.EndsTransaction(m.Committed, m.CoordinatorEpoch, m.TransactionVersion)
			code := w.parts[p].append(&b, testBatch{producer: coord.Producer{ID: m.ProducerID, Epoch: m.ProducerEpoch}, commit: m.Committed}, false)
			w.logf("marker for %d of %d/%d commit=%t: %v", p, m.ProducerID, m.ProducerEpoch, m.Committed, code)
			one := kmsg.NewWriteTxnMarkersResponseMarkerTopicPartition()
			one.Partition, one.ErrorCode = p, int16(code)
			topic.Partitions = append(topic.Partitions, one)
		}
		out.Topics = append(out.Topics, topic)
	}
	resp.Markers = append(resp.Markers, out)
	return resp
}

// append validates a batch against the producer state and appends it.
func (p *testPartition) append(b *seglog.Batch, x testBatch, client bool) kafka.ErrorCode {
	b.BaseOffset = int64(len(p.log))
	switch c := p.table.Check(b, client); c.Verdict {
	case seglog.Accept:
	case seglog.Duplicate, seglog.Past:
		return kafka.ErrDuplicateSequenceNumber
	case seglog.InvalidEpoch:
		return kafka.ErrInvalidProducerEpoch
	case seglog.CoordinatorFenced:
		return kafka.ErrTransactionCoordinatorFenced
	default:
		return kafka.ErrOutOfOrderSequenceNumber
	}
	p.table.Append(b)
	p.log = append(p.log, x)
	return kafka.ErrNone
}

// produce writes one record. If the record would start a transaction in the partition, the leader
// first consults the coordinator.
func (w *world) produce(by coord.Producer, txn, partition int, sequence int32, respond func(kafka.ErrorCode)) {
	p := w.parts[partition]
	b := &seglog.Batch{ProducerID: by.ID, ProducerEpoch: by.Epoch, BaseSequence: sequence, Transactional: true}
	take := func() {
		code := p.append(b, testBatch{producer: by, txn: txn}, true)
		if code == kafka.ErrNone {
			w.written[txn] = append(w.written[txn], write{partition, b.BaseOffset})
		}
		w.logf("txn %d writes to %d as %d/%d: %v", txn, partition, by.ID, by.Epoch, code)
		if code == kafka.ErrDuplicateSequenceNumber {
			code = kafka.ErrNone
		}
		w.post(func() { respond(code) })
	}
	if !p.table.Begins(b) {
		take()
		return
	}
	req := kmsg.NewPtrAddPartitionsToTxnRequest()
	req.Version = 5
	one := kmsg.NewAddPartitionsToTxnRequestTransaction()
	one.TransactionalID, one.ProducerID, one.ProducerEpoch = "x", by.ID, by.Epoch
	topic := kmsg.NewAddPartitionsToTxnRequestTransactionTopic()
	topic.Topic, topic.Partitions = "t", []int32{int32(partition)}
	one.Topics = append(one.Topics, topic)
	req.Transactions = append(req.Transactions, one)
	w.request(req, func(resp kmsg.Response) {
		code := kafka.ErrorCode(resp.(*kmsg.AddPartitionsToTxnResponse).Transactions[0].Topics[0].Partitions[0].ErrorCode)
		if code != kafka.ErrNone {
			w.post(func() { respond(code) })
			return
		}
		take()
	})
}

// step performs one random action.
func (w *world) step() {
	if n := len(w.inFlight); n > 0 && w.rnd.IntN(10) < 7 {
		i := w.rnd.IntN(n)
		deliver := w.inFlight[i]
		w.inFlight = slices.Delete(w.inFlight, i, i+1)
		deliver()
		return
	}
	switch k := w.rnd.IntN(30); {
	case k == 0 && !w.reliable:
		lost := w.rnd.IntN(len(w.log) - int(w.hw) + 1)
		w.log = w.log[:len(w.log)-lost]
		w.logf("the coordinator moves, %d records are lost", lost)
		w.load()
	case k == 1 && !w.reliable:
		w.pass(20 * time.Second) // longer than every timeout
	case k == 2 && w.rnd.IntN(4) == 0:
		w.rt.Changed([]string{"t"})
	case k < 4 && len(w.late) > 0:
		i := w.rnd.IntN(len(w.late))
		w.inFlight = append(w.inFlight, w.late[i])
		w.late = slices.Delete(w.late, i, i+1)
	case k < 15:
		w.hw = int64(len(w.log))
		w.deliverReplies(w.rt.Committed(w.hw))
	default:
		w.pass(20 * time.Millisecond)
	}
}

func (w *world) pass(d time.Duration) {
	w.t.Mono, w.t.Wall = w.t.Mono.Add(d), w.t.Wall+d.Milliseconds()
	w.deliverReplies(w.rt.Tick(w.t, w))
}

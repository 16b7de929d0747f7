package transactions

import (
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/coordinator/txn"
	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/coord"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/clock"
)

// World defines which events may happen and how often.
type World struct {
	Name         string
	Partitions   int   // partitions that each transaction writes to, in order
	Producers    int   // producers that may take over the transactional ID at any time
	Transactions int   // transactions per producer
	EpochLast    int16 // as in txn.Config; 0 for Kafka's value
	Repeats      int   // requests that are retried after a timeout
	Renewals     int   // times that a producer abandons a transaction and continues with a new epoch (KIP-360)
	Late         int   // requests that arrive at any later time
	Moves        int   // coordinator moves, each of which loses uncommitted records
	Expiries     int   // times that the transaction timeout elapses
}

const (
	transactionalID = "x"
	topicName       = "t"
	timeout         = 10 * time.Minute
	little          = 2 * time.Second // longer than every backoff of the state machine, shorter than every timeout
	wall            = 1_000_000       // constant; only the expiry of IDs uses the wall clock
)

// world is a World in one state.
type world struct {
	World
	t         coord.Times
	rt        *coord.Runtime
	machine   *txn.Machine
	log       []coord.Record // the coordinator's log
	committed int
	load      int // how often the log was loaded
	token     coord.Token
	calls     map[coord.Token]*call
	topID     int64 // the highest producer ID that has been in the log
	parts     []*partition
	clients   []*client
	sends     []*sent
	late      []*request
	fenced    int // number of times that a producer may have been fenced
	violation string
}

// call is a pending request to the coordinator.
type call struct {
	what string
	done func(kmsg.Response)
}

// sent is a WriteTxnMarkers request in flight.
type sent struct {
	send coord.Send
	load int
}

// newWorld returns a world in its initial state.
func newWorld(w World) *world {
	x := &world{World: w, t: coord.Times{Wall: wall, Mono: clock.Mono(time.Hour)}, calls: map[coord.Token]*call{}, topID: 100}
	for range w.Partitions {
		x.parts = append(x.parts, &partition{table: seglog.NewProducerTable(0, nil)})
	}
	for i := range w.Producers {
		x.clients = append(x.clients, &client{number: i})
	}
	cfg := txn.DefaultConfig()
	if w.EpochLast > 0 {
		cfg.EpochLast = w.EpochLast
	}
	rt, err := coord.NewRuntime(coord.Config{
		New: func() coord.Machine {
			m, err := txn.New(cfg)
			if err != nil {
				panic(err)
			}
			x.machine = m
			return m
		},
		Log: x, Events: event.Discard{}, CommitTimeout: 24 * time.Hour, Send: func(s coord.Send) { x.sends = append(x.sends, &sent{s, x.load}) },
	})
	if err != nil {
		panic(err)
	}
	x.rt = rt
	rt.SetMaxMessageBytes(1 << 20)
	x.begin()
	return x
}

// topics returns the metadata, in which each partition is on its own broker.
func (x *world) topics() coord.Cluster { return topics{x: x} }

type topics struct {
	coord.Cluster // the methods that transactions do not use

	x *world
}

func (topics) Name(kafka.UUID) (string, bool) { return topicName, true }
func (topics) ID(string) (kafka.UUID, bool)   { return kafka.UUID{1}, true }
func (t topics) Partitions(string) int        { return len(t.x.parts) }
func (topics) Keeps(string, string) int32     { return 0 }
func (topics) Leader(_ string, p int32) int32 { return p }

// Takes implements coord.Log.
func (*world) Takes() bool { return true }

// TakesOf implements coord.Log.
func (*world) TakesOf(coord.Producer, *coord.Marker) kafka.ErrorCode { return kafka.ErrNone }

// Append implements coord.Log.
func (x *world) Append(_ coord.Times, b coord.Batch) (int64, error) {
	for _, rec := range b.Records {
		v := kmsg.NewTxnMetadataValue()
		if err := v.ReadFrom(rec.Value); err == nil {
			x.topID = max(x.topID, v.ProducerID, v.NextProducerID)
		}
	}
	x.log = append(x.log, b.Records...)
	return int64(len(x.log)) - 1, nil
}

// begin starts a coordinator, which loads the log.
func (x *world) begin() {
	x.load++
	x.t.LeaderEpoch++
	x.give(x.rt.Begin(0))
	for i, rec := range x.log {
		if err := x.rt.Replay(rec, int64(i)); err != nil {
			panic(err)
		}
	}
	x.committed = len(x.log)
	x.rt.Loaded(x.t, x.topics(), int64(len(x.log)), int64(len(x.log)))
}

// send sends a request to the coordinator. done is called immediately or in a later step.
func (x *world) send(what string, req kmsg.Request, done func(kmsg.Response)) {
	x.token++
	x.calls[x.token] = &call{what, done}
	x.give(x.rt.Handle(x.t, x.topics(), coord.Request{Token: x.token, Body: req, ProducerID: x.topID + 1}))
}

func (x *world) give(replies []coord.Reply) {
	for _, r := range slices.Clone(replies) {
		c := x.calls[r.Token]
		delete(x.calls, r.Token)
		c.done(r.Response)
	}
}

// commit commits the coordinator's whole log.
func (x *world) commit() {
	x.committed = len(x.log)
	x.give(x.rt.Committed(int64(len(x.log))))
}

// advance advances the clock by d.
func (x *world) advance(d time.Duration) {
	x.t.Mono = x.t.Mono.Add(d)
	x.give(x.rt.Tick(x.t, x.topics()))
}

// violate records a violation, unless one is already recorded.
func (x *world) violate(format string, args ...any) {
	if x.violation == "" {
		x.violation = fmt.Sprintf(format, args...)
	}
}

package workload

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/actor"
)

// This file makes a transactional producer race with its own requests. The brokers must keep every
// guarantee, because a slow network causes the same orders of arrival.

const (
	patienceLeast = 500 * time.Microsecond
	patienceMost  = 500 * time.Millisecond
	parkedMax     = 6  // connections that a client leaves open
	echoesMax     = 12 // requests that a producer remembers
)

// Races configures how a transactional producer races with itself, until Env.Calm. Each field is a
// number per 1000.
type Races struct {
	// Impatience counts the requests for which the producer waits only briefly. It leaves a slower
	// request in flight. On another connection, it then retries, aborts, renews its epoch or starts
	// over.
	Impatience int
	// Echoes counts the steps before which a duplicate of a request from an earlier epoch arrives.
	Echoes int
	// Strays counts the transactions in which a producer with Shared writes to a partition that it
	// has not added.
	Strays int
}

// racer is the state of a transactor's races.
type racer struct {
	inFlight kmsg.Request // the request that the latest attempt left in flight, or nil
	// tainted is set if a request of the current epoch is in flight after its transaction. With
	// Shared, that request could join the next transaction, so the producer needs a new epoch.
	tainted bool
	left    bool   // the epoch has left a request in flight
	fresh   bool   // the epoch has added no partition yet
	recent  []echo // requests of the current epoch
	former  []echo // requests of epochs that have ended
}

// echo is a request that was sent to a node.
type echo struct {
	id   string // the transactional ID
	node int32
	req  kmsg.Request
}

// draws reports whether an event with the given rate occurs.
func (x *transactor) draws(rate int) bool {
	return rate > 0 && x.env.Chance(rate)
}

// outwaits waits for the calls for a log-uniform time, and reports whether all have completed.
func (x *transactor) outwaits(calls ...*actor.Call) bool {
	timer := x.env.Clock.NewTimer(time.Duration(float64(patienceLeast) * math.Pow(float64(patienceMost/patienceLeast), x.env.Rand.Float64())))
	defer timer.Stop()
	for _, c := range calls {
		select {
		case <-c.Done:
		case <-timer.C():
			return false
		}
	}
	return true
}

// hurry is like Client.Record, but may leave the request in flight. It returns nil if there is no
// response.
func (x *transactor) hurry(l *actor.Link, req kmsg.Request, op *history.Op) kmsg.Response {
	x.env.Recorder.Begin(op)
	c := l.Send(req, x.client.CallTimeout)
	if x.outwaits(c) && c.Err == nil {
		x.client.Succeeded()
		return c.Resp
	}
	x.leave(l, c, op)
	return nil
}

// hurryBatches may leave the batches that were just sent in flight.
func (x *transactor) hurryBatches() {
	var sent []*txnBatch
	var calls []*actor.Call
	for _, l := range x.lanes {
		for _, b := range l.batches {
			if b.call != nil {
				sent, calls = append(sent, b), append(calls, b.call)
			}
		}
	}
	if x.outwaits(calls...) {
		return
	}
	for _, b := range sent {
		if !actor.Closed(b.call.Done) {
			x.leave(b.link, b.call, b.op)
			x.remember(b.link.Node, b.call.Req)
			b.call = nil
		}
	}
}

// leave ends an operation as if it had timed out, but keeps its connection open.
func (x *transactor) leave(l *actor.Link, c *actor.Call, op *history.Op) {
	outcome := c.Unknown()
	if op.Kind == history.KindMetadata {
		outcome = history.OutcomeFailed // the checkers know no effect of the operation
	}
	x.env.Recorder.End(op, outcome, 0, x.env.Recorder.Now())
	x.env.Trace(fmt.Sprintf("leaves its %s request to node %d in flight", kmsg.NameForKey(c.Req.Key()), l.Node))
	park(x.client, l)
	x.race.inFlight, x.race.left = c.Req, true
}

// react returns the result of an attempt whose result would be f if it had left nothing in flight.
func (x *transactor) react(f stepResult) stepResult {
	req := x.race.inFlight
	x.race.inFlight, x.race.tainted = nil, x.race.tainted || x.race.left && f == stepAbort
	if req == nil || f == replaced {
		return f
	}
	switch key, draw := kmsg.Key(req.Key()), x.env.Rand.IntN(6); {
	case key == kmsg.AddPartitionsToTxn, key == kmsg.AddOffsetsToTxn:
		return unknown // the request could open the next transaction of the epoch
	case draw == 0:
		return unknown
	case draw <= 3 && (key == kmsg.Produce || key == kmsg.TxnOffsetCommit):
		x.race.tainted = true
		return stepAbort
	}
	return f
}

// remember keeps a request for an echo. A rejected Produce request must not be kept, because the
// history has recorded that it has no effect.
func (x *transactor) remember(node int32, req kmsg.Request) {
	if x.Echoes > 0 && kmsg.Key(req.Key()) != kmsg.InitProducerID { // see repeat
		x.race.recent = append(x.race.recent[max(0, len(x.race.recent)-echoesMax):], echo{x.id, node, req})
	}
}

// beginEpoch records that the coordinator has ended the earlier epochs of a transactional ID.
func (r *racer) beginEpoch(id string) {
	former := append(r.former, slices.DeleteFunc(r.recent, func(e echo) bool { return e.id != id })...)
	*r = racer{fresh: true, former: former[max(0, len(former)-echoesMax):]}
}

// echo may send a request of an earlier epoch again. The history omits it, because it must have no
// visible effect.
func (x *transactor) echo() {
	if len(x.race.former) == 0 || !x.draws(x.Echoes) {
		return
	}
	e := x.race.former[x.env.Rand.IntN(len(x.race.former))]
	if sendAside(x.client, e.node, e.req) {
		x.env.Trace(fmt.Sprintf("repeats an old %s request of %s to node %d", kmsg.NameForKey(e.req.Key()), e.id, e.node))
	}
}

// stray may write to a partition that the open transaction does not have. In the history, the batch
// belongs to a transaction that never commits.
func (x *transactor) stray(topics []*actor.Topic) {
	fresh := x.race.fresh // otherwise a late request of an earlier transaction could add the partition
	if x.race.fresh = false; !x.Shared || !fresh || !x.draws(x.Strays) {
		return
	}
	topic := topics[x.env.Rand.IntN(len(topics))]
	number, n := x.env.Rand.Int32N(max(1, topic.Partitions())), len(x.lanes)
	at, known := x.client.Leaders[actor.Part{Topic: topic.ID, Number: number}]
	if !known || slices.ContainsFunc(x.lanes, func(l *txnLane) bool { return l.topic == topic && l.number == number }) {
		return
	}
	x.put(topic, number, 1)
	batches := x.lanes[n].batches
	x.lanes, x.race.tainted = x.lanes[:n], true
	for _, b := range batches {
		op := x.produceOp(b, at.Node)
		op.Produce.Txn += ", stray"
		x.env.Recorder.Begin(op)
		sendAside(x.client, at.Node, x.produce(b))
		x.env.Recorder.End(op, history.OutcomeMaybe, 0, x.env.Recorder.Now())
		x.env.Trace(fmt.Sprintf("writes to %s/%d, which is not in %s", topic.Spec.Name, number, x.txn))
	}
}

// sendAside sends a request on the connection to a node, and parks that connection. It reports
// whether there was a connection.
func sendAside(c *actor.Client, node int32, req kmsg.Request) bool {
	i := slices.IndexFunc(c.Links, func(l *actor.Link) bool { return l.Node == node })
	if i >= 0 {
		c.Links[i].Send(req, c.CallTimeout)
		park(c, c.Links[i])
	}
	return i >= 0
}

// park stops using a connection, but leaves it open, so that the broker completes its requests.
func park(c *actor.Client, l *actor.Link) {
	i := slices.Index(c.Links, l)
	if i < 0 {
		return
	}
	c.Links, c.Parked = slices.Delete(c.Links, i, i+1), append(c.Parked, l)
	if len(c.Parked) > parkedMax {
		c.Parked[0].Close(actor.ErrGivenUp)
		c.Parked = c.Parked[1:]
	}
}

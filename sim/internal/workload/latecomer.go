package workload

import (
	"fmt"
	"time"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/actor"
)

const (
	latecomerBatches = 3 // batches before the batch whose response is lost
	latecomerTries   = 400
	latecomerPushes  = 8 // maximum number of filler batches
)

// Latecomer is an idempotent producer that loses its last response. It retries the batch after all
// records of the partition were deleted and Between has run. A broker that derives producer state
// only from records has forgotten the producer by then. The retry must not be appended again, and
// the next batch must be accepted. Filler batches may first roll the segment that holds the batch.
type Latecomer struct {
	Topic   *actor.Topic // the actor is the only writer of partition 0
	Every   time.Duration
	Timeout time.Duration
	Before  func() // called before sending the batch whose response is lost; may be nil
	Push    int    // bytes of filler batches, without a producer ID, that follow that batch
	Between func() // for example, restarts the node; may be nil
}

// Run implements Actor.
func (a Latecomer) Run(env *actor.Env) {
	p := newProducer(Producer{
		Topics: []*actor.Topic{a.Topic}, Acks: -1, Idempotent: true, KeepsID: true, RecordsMax: 4, ValueBytes: 100, PartsMax: 1, InFlight: 1,
		Every: a.Every, Timeout: a.Timeout,
	}, env, actor.NewClient(env, a.Timeout), actor.NewBatchMaker(env))
	defer p.client.Close()
	defer p.timer.Stop()
	q := newProducer(Producer{ // its values average half of this size
		Topics: p.Topics, Acks: -1, RecordsMax: 1, ValueBytes: 2 * a.Push / latecomerPushes, PartsMax: 1, InFlight: 1, Every: a.Every, Timeout: a.Timeout,
	}, env, p.client, p.maker)
	defer q.timer.Stop()
	l := &latecomer{Latecomer: a, p: p, pusher: q, fetcher: actor.NewFetcher(p.client), at: &actor.Cursor{Topic: a.Topic}}
	for !env.Stopping() {
		l.round()
		p.client.Pause(a.Every)
	}
}

// latecomer is the state of a running Latecomer.
type latecomer struct {
	Latecomer
	p       *producer
	pusher  *producer
	fetcher *actor.Fetcher
	at      *actor.Cursor
}

// round appends batches, loses a response, deletes the records and retries.
func (l *latecomer) round() {
	for range latecomerBatches {
		if !l.through() {
			return
		}
	}
	if l.Before != nil && !l.p.env.IsCalm() {
		l.Before()
	}
	if !l.lose() {
		return
	}
	if l.p.env.IsCalm() {
		l.through()
		return
	}
	l.push()
	l.read()
	if !l.until(func() bool { _, ok := deleteRecords(l.fetcher, l.at, history.Latest); return ok }) {
		return
	}
	if l.Between != nil {
		l.Between()
	}
	l.through()
	l.through()
}

// until retries a function until it succeeds.
func (l *latecomer) until(what func() bool) bool {
	for range latecomerTries {
		if l.p.env.Stopping() {
			return false
		}
		if l.p.client.Refresh(l.p.Topics) && what() {
			return true
		}
		l.p.client.Pause(actor.RetryLater)
	}
	l.p.env.Trace("gives up")
	return false
}

// through appends the pending batch, or a new one, and waits for the acknowledgment.
func (l *latecomer) through() bool {
	sent := false
	return l.until(func() bool {
		if l.p.id < 0 {
			l.p.takeID()
			return false
		}
		lane := l.p.lane(l.Topic, 0)
		if !sent || len(lane.unacked) > 0 {
			sent = l.p.once(l.Topic) != nil || sent
		}
		return sent && len(lane.unacked) == 0
	})
}

// push appends the filler batches.
func (l *latecomer) push() {
	for n, bytes := 0, 0; bytes < l.Push && n < latecomerPushes && !l.p.env.Stopping(); n++ {
		if b := l.pusher.once(l.Topic); b != nil {
			bytes += len(b.raw)
		}
	}
}

// once sends one batch to partition 0 and waits for the result. It returns nil if no batch was
// sent.
func (p *producer) once(topic *actor.Topic) *outBatch {
	to, link := p.client.Lead(topic, 0)
	if link == nil {
		return nil
	}
	b := p.nextBatch(p.lane(topic, 0))
	if b == nil {
		return nil
	}
	p.request(to.Node, []*outBatch{b})
	p.drain()
	return b
}

// lose sends a batch and discards the response. It reports whether the broker accepted the batch.
func (l *latecomer) lose() (took bool) {
	return l.until(func() bool {
		to, link := l.p.client.Lead(l.Topic, 0)
		if link == nil || l.p.id < 0 {
			return false
		}
		b := l.p.nextBatch(l.p.lane(l.Topic, 0))
		if b == nil {
			return false
		}
		l.p.request(to.Node, []*outBatch{b})
		if len(l.p.flights) == 0 {
			return false
		}
		f := l.p.flights[0]
		l.p.flights = nil
		f.link.Await(f.call, l.Timeout, nil)
		l.p.env.Recorder.End(f.ops[0], history.OutcomeMaybe, 0, f.call.At)
		l.p.retry(b)
		return f.call.Err == nil
	})
}

// read reads the partition, so the history shows the offset of each record.
func (l *latecomer) read() {
	l.until(func() bool {
		offset, ok := l.fetcher.ListOffset(l.at, history.Earliest)
		if !ok {
			return false
		}
		l.at.Position = offset
		_, link := l.fetcher.Lead(l.Topic, 0)
		if link == nil {
			return false
		}
		results, ok := l.fetcher.Fetch(link, []*actor.Cursor{l.at}, actor.FetchLimits{MaxBytes: memberFetchBytes, PartBytes: memberFetchBytes}, nil)
		return ok && len(results) == 1 && results[0].Code == int16(kafka.ErrNone)
	})
	l.p.env.Trace(fmt.Sprintf("batch of sequence %d waits", l.p.lane(l.Topic, 0).sequence))
}

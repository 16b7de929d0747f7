package unrecorded

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/sim/internal/actor"
)

// RandomTxnClient sends requests to a transaction coordinator in random order, with current and former producer
// IDs and epochs, and in all versions. It produces no records. The coordinator's audits check the results.
type RandomTxnClient struct {
	// ID is the transactional ID, which several RandomTxnClients may share.
	ID      string
	Topics  []*actor.Topic
	Timeout time.Duration
}

// fumbledProducer is a producer ID and epoch.
type fumbledProducer struct {
	id    int64
	epoch int16
}

// Run implements Actor.
func (f RandomTxnClient) Run(env *actor.Env) {
	a := SharedGroups{Timeout: f.Timeout}.attend(env)
	defer a.Close()
	latest := fumbledProducer{-1, -1}
	for former := latest; a.active(); a.Pause(actor.Pick(env.Rand, 0, 0, 0, 10*time.Millisecond, 100*time.Millisecond, 300*time.Millisecond)) {
		p := actor.Pick(env.Rand, latest, latest, latest, latest, latest, former, former, fumbledProducer{latest.id, max(latest.epoch-2, min(latest.epoch, 0))})
		if got := f.step(a, p); got.id >= 0 && got != latest {
			former, latest = latest, got
		}
	}
}

// step sends one request. It returns the producer ID and epoch in the response, or a negative ID.
func (f RandomTxnClient) step(a *groupClient, p fumbledProducer) fumbledProducer {
	draw, code := a.Env.Rand, int16(0)
	got := fumbledProducer{-1, -1}
	switch n := draw.IntN(16); {
	case n < 3 || p.id < 0:
		req := &kmsg.InitProducerIDRequest{TransactionalID: &f.ID, TransactionTimeoutMillis: actor.Pick[int32](draw, 0, 100, 100, 1000, 1000, 1<<30), ProducerID: p.id, ProducerEpoch: p.epoch}
		if resp, ok := a.ask(actor.TxnKind, f.ID, req, 2, 5).(*kmsg.InitProducerIDResponse); ok {
			code, got = resp.ErrorCode, fumbledProducer{resp.ProducerID, resp.ProducerEpoch}
		}
	case n < 7:
		req := &kmsg.AddPartitionsToTxnRequest{TransactionalID: f.ID, ProducerID: p.id, ProducerEpoch: p.epoch}
		for _, t := range f.Topics {
			last := t.Spec.Partitions - 1
			req.Topics = append(req.Topics, kmsg.AddPartitionsToTxnRequestTopic{Topic: t.Spec.Name, Partitions: []int32{actor.Pick(draw, 0, 0, 0, last, last, last, last+1), 0}})
		}
		a.ask(actor.TxnKind, f.ID, req, 0, 3)
	case n < 8:
		a.ask(actor.TxnKind, f.ID, &kmsg.AddOffsetsToTxnRequest{TransactionalID: f.ID, ProducerID: p.id, ProducerEpoch: p.epoch, Group: f.ID}, 0, 4)
	case n < 14:
		req := &kmsg.EndTxnRequest{TransactionalID: f.ID, ProducerID: p.id, ProducerEpoch: p.epoch, Commit: draw.IntN(2) == 0}
		if resp, ok := a.ask(actor.TxnKind, f.ID, req, actor.Pick[int16](draw, 0, actor.EndBumps), actor.EndBumps).(*kmsg.EndTxnResponse); ok {
			if code = resp.ErrorCode; resp.Version >= actor.EndBumps {
				got = fumbledProducer{resp.ProducerID, resp.ProducerEpoch}
			}
		}
	default:
		if resp, ok := a.ask(actor.TxnKind, f.ID, &kmsg.DescribeTransactionsRequest{TransactionalIDs: []string{f.ID}}, 0, 0).(*kmsg.DescribeTransactionsResponse); ok {
			s := &resp.TransactionStates[0]
			if code = s.ErrorCode; code == 0 && s.State == "Ongoing" { // another state may have the epoch that is reserved for fencing
				got = fumbledProducer{s.ProducerID, s.ProducerEpoch}
			}
		}
	}
	a.retriable(code)
	return got
}

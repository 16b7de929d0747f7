package txn

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/coord"
)

// testProducer runs transactions like a transaction.version 2 client.
type testProducer struct {
	w        *world
	by       coord.Producer
	state    string // init, write, end, dead
	txn      int
	left     []int // partitions that remain to be written
	sequence [testPartitions]int32
	commit   bool
	attempt  int // responses to earlier attempts are ignored
	asked    bool
	since    int // value of w.fenced when the producer started
}

// act sends or resends the producer's next request.
func (p *testProducer) act() {
	w := p.w
	if p.state == "dead" || p.asked && w.rnd.IntN(20) > 0 {
		return
	}
	p.asked = true
	p.attempt++
	attempt := p.attempt
	current := func() bool { // true at most once
		if attempt != p.attempt || p.state == "dead" {
			return false
		}
		p.attempt++
		return true
	}
	switch p.state {
	case "init":
		req := kmsg.NewPtrInitProducerIDRequest()
		req.Version, req.TransactionalID, req.TransactionTimeoutMillis = 5, new("x"), 10_000
		w.post(func() {
			w.fenced++
			since := w.fenced
			w.request(req, func(resp kmsg.Response) {
				if r := resp.(*kmsg.InitProducerIDResponse); current() {
					p.asked = false
					if r.ErrorCode == 0 {
						w.logf("producer %d/%d begins", r.ProducerID, r.ProducerEpoch)
						p.by, p.since = coord.Producer{ID: r.ProducerID, Epoch: r.ProducerEpoch}, since
						p.begin()
					}
				}
			})
		})
	case "write":
		by, txn, partition, sequence := p.by, p.txn, p.left[0], p.sequence[p.left[0]]
		w.post(func() {
			w.produce(by, txn, partition, sequence, func(code kafka.ErrorCode) {
				if current() && p.succeeded(code) {
					p.sequence[partition]++
					if p.left = p.left[1:]; len(p.left) == 0 {
						p.state, p.commit = "end", w.rnd.IntN(3) > 0
					}
				}
			})
		})
	case "end":
		req := kmsg.NewPtrEndTxnRequest()
		req.Version, req.TransactionalID, req.ProducerID, req.ProducerEpoch, req.Commit = 5, "x", p.by.ID, p.by.Epoch, p.commit
		w.post(func() {
			w.request(req, func(resp kmsg.Response) {
				if r := resp.(*kmsg.EndTxnResponse); current() && p.succeeded(kafka.ErrorCode(r.ErrorCode)) {
					w.outcome[p.txn] = map[bool]string{true: "committed", false: "aborted"}[p.commit]
					w.logf("txn %d is %s, next is %d/%d", p.txn, w.outcome[p.txn], r.ProducerID, r.ProducerEpoch)
					p.by = coord.Producer{ID: r.ProducerID, Epoch: r.ProducerEpoch}
					p.begin()
				}
			})
		})
	}
}

// begin starts the next transaction.
func (p *testProducer) begin() {
	p.w.txns++
	p.txn, p.state, p.sequence = p.w.txns, "write", [testPartitions]int32{}
	p.left = p.w.rnd.Perm(testPartitions)[:1+p.w.rnd.IntN(testPartitions)]
	p.left = append(p.left, p.left[0])
}

// succeeded reports whether code means success. A fatal error stops the producer and must have a
// valid cause.
func (p *testProducer) succeeded(code kafka.ErrorCode) bool {
	p.asked = false
	switch code {
	case kafka.ErrNone:
		return true
	case kafka.ErrConcurrentTransactions, kafka.ErrCoordinatorNotAvailable, kafka.ErrNotCoordinator, kafka.ErrCoordinatorLoadInProgress:
		return false
	}
	p.w.logf("producer %d/%d ends: %v", p.by.ID, p.by.Epoch, code)
	if p.since == p.w.fenced {
		p.w.logf("FENCED WITHOUT REASON")
	}
	p.state = "dead"
	return false
}

// verify describes any anomaly in the transactions as read_committed consumers see them.
func (w *world) verify() string {
	committed := make(map[write]bool)
	for i, p := range w.parts {
		if first := p.table.FirstUnstable(); first >= 0 {
			p.table.HighWatermark(int64(len(p.log)))
			if first = p.table.FirstUnstable(); first >= 0 {
				return "a transaction hangs"
			}
		}
		open := make(map[int64][]int64)
		for offset, b := range p.log {
			if b.txn > 0 {
				open[b.producer.ID] = append(open[b.producer.ID], int64(offset))
				continue
			}
			for _, o := range open[b.producer.ID] {
				committed[write{i, o}] = b.commit
			}
			delete(open, b.producer.ID)
		}
	}
	for txn, writes := range w.written {
		seen := 0
		for _, x := range writes {
			if committed[x] {
				seen++
			}
		}
		switch {
		case seen > 0 && seen < len(writes):
			return "a transaction is torn"
		case w.outcome[txn] == "committed" && seen == 0:
			return "a committed transaction is lost"
		case w.outcome[txn] == "aborted" && seen > 0:
			return "an aborted transaction is read"
		}
	}
	if strings.Contains(strings.Join(w.trace, "\n"), "FENCED WITHOUT REASON") {
		return "a producer is fenced without a reason"
	}
	return ""
}

// run runs producers, both sequentially and concurrently, and then lets the system settle.
func run(seed uint64) (w *world, wrong string) {
	w = newWorld(seed)
	producers := []*testProducer{{w: w, state: "init"}}
	for range 1500 {
		w.step()
		if w.rnd.IntN(200) == 0 && len(producers) < 6 {
			producers = append(producers, &testProducer{w: w, state: "init"}) // earlier producers become zombies
		}
		producers[w.rnd.IntN(len(producers))].act()
	}
	w.reliable = true
	for range 3000 {
		w.step()
	}
	w.pass(20_000_000_000)
	for range 3000 {
		w.step()
	}
	return w, w.verify()
}

// TestNoTransactionIsTorn loses, delays and duplicates messages. It checks that each transaction is
// atomic, that its outcome matches the response that its producer received, and that no transaction
// stays open.
func TestNoTransactionIsTorn(t *testing.T) {
	committed := 0
	for seed := range uint64(500) {
		w, wrong := run(seed)
		if wrong != "" {
			t.Fatalf("seed %d: %s\n%s", seed, wrong, strings.Join(w.trace, "\n"))
		}
		for _, o := range w.outcome {
			if o == "committed" {
				committed++
			}
		}
	}
	if committed < 500 {
		t.Errorf("only %d transactions were committed", committed)
	}
}

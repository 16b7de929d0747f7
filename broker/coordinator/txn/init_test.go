package txn

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/coord"
)

// driver sends requests to a state machine one at a time. It writes all markers before it returns
// each response.
type driver struct {
	t      *testing.T
	m      *Machine
	world  *world
	log    []coord.Record
	nextID int64
	// fencedBelow is Config.FencedBelow from the next load on.
	fencedBelow int64
}

func newDriver(t *testing.T, epochLast int16) *driver {
	a := &driver{t: t, world: newWorld(1), nextID: 7}
	a.load(epochLast)
	return a
}

// load simulates a coordinator failover.
func (a *driver) load(epochLast int16) {
	a.t.Helper()
	cfg := DefaultConfig()
	cfg.EpochLast, cfg.FencedBelow = epochLast, a.fencedBelow
	m, err := New(cfg)
	if err != nil {
		a.t.Fatal(err)
	}
	m.SetMaxMessageBytes(1 << 20)
	for i, rec := range a.log {
		if err := m.Replay(rec, int64(i)); err != nil {
			a.t.Fatal(err)
		}
	}
	m.Loaded(a.world.t, a.world)
	a.m = m
}

func (a *driver) request(req kmsg.Request) (resp kmsg.Response) {
	a.nextID++
	outcomes := []coord.Outcome{a.m.Handle(a.world.t, a.world, coord.Request{Token: 2, Body: req, ProducerID: a.nextID})}
	for len(outcomes) > 0 {
		out := outcomes[0]
		outcomes = outcomes[1:]
		a.log = append(a.log, out.Records...)
		for _, r := range append(out.Immediate, out.Replies...) {
			resp = r.Response
		}
		for _, s := range out.Sends {
			outcomes = append(outcomes, a.m.Answered(a.world.t, a.world, s.ID, a.world.mark(s.Body.(*kmsg.WriteTxnMarkersRequest))))
		}
	}
	return resp
}

// begin initializes a new producer. In contrast, renew recovers a producer after an error
// (KIP-360).
func (a *driver) begin() coord.Producer {
	return a.renew(coord.Producer{ID: none, Epoch: none}, kafka.ErrNone)
}

func (a *driver) renew(by coord.Producer, want kafka.ErrorCode) coord.Producer {
	a.t.Helper()
	r := a.request(renewRequest(by)).(*kmsg.InitProducerIDResponse)
	if code := kafka.ErrorCode(r.ErrorCode); code != want {
		a.t.Errorf("InitProducerId of %d/%d in state %s: %s, want %s", by.ID, by.Epoch, a.m.txns["x"].state, code.Name(), want.Name())
	}
	return coord.Producer{ID: r.ProducerID, Epoch: r.ProducerEpoch}
}

func (a *driver) write(by coord.Producer) {
	a.t.Helper()
	r := a.request(addRequest(by)).(*kmsg.AddPartitionsToTxnResponse)
	if code := kafka.ErrorCode(r.Transactions[0].Topics[0].Partitions[0].ErrorCode); code != kafka.ErrNone {
		a.t.Errorf("write by %d/%d: %s", by.ID, by.Epoch, code.Name())
	}
}

func (a *driver) commit(by coord.Producer) coord.Producer {
	a.t.Helper()
	r := a.request(endRequest(by, true)).(*kmsg.EndTxnResponse)
	if code := kafka.ErrorCode(r.ErrorCode); code != kafka.ErrNone {
		a.t.Errorf("commit by %d/%d: %s", by.ID, by.Epoch, code.Name())
	}
	return coord.Producer{ID: r.ProducerID, Epoch: r.ProducerEpoch}
}

// TestLateRenewal covers a duplicate of a producer's recovery request that arrives while the
// producer's next transaction is open. Apache Kafka aborts that transaction.
func TestLateRenewal(t *testing.T) {
	a := newDriver(t, 10)
	old := a.begin()
	by := a.renew(old, kafka.ErrNone)
	a.write(by)
	a.renew(old, kafka.ErrProducerFenced)
	by = a.commit(by)
	a.renew(old, kafka.ErrProducerFenced)
	a.write(by)
	a.renew(old, kafka.ErrProducerFenced)
	a.commit(by)
}

// TestRenewal checks that a producer that sends its ID and epoch gets the next epoch, after its
// open transaction is aborted. A retry after a lost response gets the same epoch, even from a new
// coordinator.
func TestRenewal(t *testing.T) {
	for what, epochLast := range map[string]int16{"epochs are left": 10, "epochs run out": 1} {
		t.Run(what, func(t *testing.T) {
			a := newDriver(t, epochLast)
			by := a.begin()
			for round := range 4 {
				if round%2 > 0 {
					a.write(by)
				}
				next := a.renew(by, kafka.ErrNone)
				if next == by {
					t.Errorf("%d/%d was assigned twice", by.ID, by.Epoch)
				}
				if next.Epoch > epochLast {
					t.Errorf("epoch %d is left to fence with", next.Epoch)
				}
				a.load(epochLast)
				if again := a.renew(by, kafka.ErrNone); again != next {
					t.Errorf("producer %d/%d got %d/%d, but its retry got %d/%d", by.ID, by.Epoch, next.ID, next.Epoch, again.ID, again.Epoch)
				}
				by = next
			}
			a.begin()
			a.renew(by, kafka.ErrProducerFenced)
		})
	}
}

// TestRenewalAfterExpiry covers a producer that recovers after its transactional ID has expired.
func TestRenewalAfterExpiry(t *testing.T) {
	a := newDriver(t, 10)
	by := coord.Producer{ID: 3, Epoch: 4}
	if next := a.renew(by, kafka.ErrNone); a.renew(by, kafka.ErrNone) != next {
		t.Error("the retry got a different producer ID")
	}
}

// TestRestoreFencesProducers checks that a restored cluster immediately aborts the open transaction
// of a producer of the source cluster, and rejects that producer. A new producer gets a new ID.
func TestRestoreFencesProducers(t *testing.T) {
	a := newDriver(t, 10)
	by := a.begin()
	a.write(by)
	a.fencedBelow = by.ID + 1
	a.load(10)
	for _, req := range []kmsg.Request{renewRequest(by), addRequest(by), endRequest(by, true)} {
		if got := codeOf(a.request(req)); got != kafka.ErrProducerFenced {
			t.Errorf("%T: %s, want PRODUCER_FENCED", req, got.Name())
		}
	}
	a.confirm(a.m.Tick(a.world.t, a.world).Sends[0])
	a.wantState("after the first tick", CompleteAbort)
	if next := a.begin(); next.ID < a.fencedBelow || next.Epoch != 0 {
		t.Errorf("the new producer is %+v", next)
	}
}

// TestInitWithoutProducerID checks that InitProducerId is retriable if it needs a new producer ID
// and the broker has none.
func TestInitWithoutProducerID(t *testing.T) {
	a := newDriver(t, 1)
	for _, when := range []string{"new transactional ID", "last epoch"} {
		out := a.handle(a.world, initRequest())
		if got := codeOf(out.Immediate[0].Response); got != kafka.ErrCoordinatorLoadInProgress || len(out.Records) > 0 {
			t.Errorf("%s: %s with %d records", when, got.Name(), len(out.Records))
		}
		a.begin()
		a.begin()
	}
}

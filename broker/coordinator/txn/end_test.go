package txn

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/coord"
)

// TestAbortWaitsForThePreviousTransaction covers a producer that aborts its next transaction while
// the markers of the previous transaction are in flight. The producer must not be fenced.
func TestAbortWaitsForThePreviousTransaction(t *testing.T) {
	a := newDriver(t, 10)
	by := a.begin()
	a.write(by)
	a.m.Handle(a.world.t, a.world, coord.Request{Token: 1, Body: endRequest(by, true)}) // its markers get no response
	by.Epoch++
	if resp, ok := a.request(endRequest(by, false)).(*kmsg.EndTxnResponse); ok {
		t.Errorf("the abort did not wait: %s", kafka.ErrorCode(resp.ErrorCode).Name())
	}
}

// TestEndWithSharedEpoch checks EndTxn before version 5 in each state, against Kafka's
// TransactionCoordinator. CONCURRENT_TRANSACTIONS is returned after the hold timeout.
func TestEndWithSharedEpoch(t *testing.T) {
	w := newWorld(1)
	later := w.t
	later.Mono = later.Mono.Add(holdTimeout)
	for state, want := range map[State]struct{ commit, abort kafka.ErrorCode }{
		Empty:          {kafka.ErrInvalidTxnState, kafka.ErrInvalidTxnState},
		Ongoing:        {kafka.ErrNone, kafka.ErrNone},
		PrepareCommit:  {kafka.ErrConcurrentTransactions, kafka.ErrInvalidTxnState},
		PrepareAbort:   {kafka.ErrInvalidTxnState, kafka.ErrConcurrentTransactions},
		CompleteCommit: {kafka.ErrNone, kafka.ErrInvalidTxnState},
		CompleteAbort:  {kafka.ErrInvalidTxnState, kafka.ErrNone},
	} {
		for commit, want := range map[bool]kafka.ErrorCode{true: want.commit, false: want.abort} {
			m, by := inState(t, state)
			req := endRequest(by, commit)
			req.Version = 4
			out := m.Handle(w.t, w, coord.Request{Body: req})
			if want == kafka.ErrConcurrentTransactions {
				out = m.Tick(later, w)
			}
			got := codeOf(append(out.Immediate, out.Replies...)[0].Response)
			if epoch := m.txns["x"].epoch; got != want || epoch != by.Epoch || (len(out.Sends) > 0) != (state == Ongoing) {
				t.Errorf("%s, commit %t: %s, epoch %d, %d marker requests; want %s, epoch %d", state, commit, got.Name(), epoch, len(out.Sends), want.Name(), by.Epoch)
			}
		}
	}
}

// TestEndInLastEpoch checks that a commit in the last epoch returns a new producer ID with epoch 0
// (KIP-890). A retry gets the same ID, even from a new coordinator.
func TestEndInLastEpoch(t *testing.T) {
	a := newDriver(t, 1)
	a.begin()
	by := a.begin()
	a.write(by)
	if got := codeOf(a.handle(a.world, endRequest(by, true)).Immediate[0].Response); got != kafka.ErrCoordinatorLoadInProgress {
		t.Errorf("without an unused producer ID: %s", got.Name())
	}
	next := a.commit(by)
	if next.ID == by.ID || next.Epoch != 0 {
		t.Errorf("%+v continues as %+v", by, next)
	}
	a.load(1)
	if again := a.commit(by); again != next {
		t.Errorf("the retry got %+v, want %+v", again, next)
	}
	a.write(next)
	if got := codeOf(a.request(endRequest(by, true))); got == kafka.ErrNone {
		t.Error("the previous producer ID committed the next transaction")
	}
	a.wantState("after a delayed retry", Ongoing)
}

// TestTimeoutInLastEpoch checks that an abort after a timeout returns a new producer ID, and not the epoch that is
// reserved for fencing (KAFKA-20090). A retry gets the same ID, even from a new coordinator.
func TestTimeoutInLastEpoch(t *testing.T) {
	a := newDriver(t, 1)
	a.begin()
	by := a.begin()
	a.write(by)
	a.world.t.Mono = a.world.t.Mono.Add(millis(int64(initRequest().TransactionTimeoutMillis)))
	a.confirm(a.m.Tick(a.world.t, a.world).Sends[0])
	want := func(when string, resp kmsg.Response, code kafka.ErrorCode) {
		t.Helper()
		if codeOf(resp) != code {
			t.Fatalf("%s: got %s, want %s", when, codeOf(resp).Name(), code.Name())
		}
	}
	abort := func() coord.Producer {
		t.Helper()
		resp := a.request(endRequest(by, false)).(*kmsg.EndTxnResponse)
		want("the abort", resp, kafka.ErrNone)
		return coord.Producer{ID: resp.ProducerID, Epoch: resp.ProducerEpoch}
	}
	want("a commit", a.request(endRequest(by, true)), kafka.ErrProducerFenced)
	next := abort()
	if next.ID == by.ID || next.Epoch != 0 {
		t.Fatalf("%+v continues as %+v", by, next)
	}
	a.load(1)
	again := abort()
	if again != next {
		t.Errorf("the retry got %+v, want %+v", again, next)
	}
	a.write(next)
	want("a delayed retry", a.request(endRequest(by, false)), kafka.ErrProducerFenced)
	a.commit(next)
}

// TestCommitAfterTimeoutIsFenced covers a commit that the abort after a timeout has overtaken (KAFKA-20785).
func TestCommitAfterTimeoutIsFenced(t *testing.T) {
	a := newDriver(t, 10)
	by := a.begin()
	a.write(by)
	wantFenced := func(when string, state State) {
		a.wantState(when, state)
		got := codeOf(a.request(endRequest(by, true)))
		if got != kafka.ErrProducerFenced {
			t.Errorf("%s: got %s, want PRODUCER_FENCED", when, got.Name())
		}
	}
	a.world.t.Mono = a.world.t.Mono.Add(millis(int64(initRequest().TransactionTimeoutMillis)))
	markers := a.m.Tick(a.world.t, a.world).Sends[0]
	wantFenced("before the markers", PrepareAbort)
	a.confirm(markers)
	wantFenced("after the markers", CompleteAbort)
}

// TestFencedProducerCannotEndTheTransactionOfAnOlderClient covers a successor that keeps its epoch. The fenced
// producer's request has the previous epoch, but is no retry.
func TestFencedProducerCannotEndTheTransactionOfAnOlderClient(t *testing.T) {
	for _, commit := range []bool{true, false} {
		a := newDriver(t, 10)
		fenced, successor := a.begin(), a.begin()
		a.write(successor)
		req := endRequest(successor, commit)
		req.Version = ownEpochFrom - 1
		a.request(req)
		for _, coordinator := range []string{"the same", "a new"} {
			if got := codeOf(a.request(endRequest(fenced, commit))); got != kafka.ErrProducerFenced {
				t.Errorf("commit %t with %s coordinator: got %s, want PRODUCER_FENCED", commit, coordinator, got.Name())
			}
			a.load(10)
		}
	}
}

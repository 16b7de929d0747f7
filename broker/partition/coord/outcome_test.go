package coord

import (
	"errors"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/broker/kafka"
)

// TestSplitOutcome checks that each part of an outcome is one batch, and that the reply waits for the
// last batch.
func TestSplitOutcome(t *testing.T) {
	f := newTracedFixture(t)
	f.active()
	f.handle(1, Outcome{Records: records(6), Splits: []int{1, 4}, Replies: []Reply{{1, newResponse()}}, Events: []event.Event{UnreadableRecord{}}})
	f.wantCalls("append 1", "append 3", "append 2")
	if len(f.rt.Committed(5)) != 0 || len(f.rt.Committed(6)) != 1 || len(f.events.seen) != 1 {
		t.Errorf("want the reply at high watermark 6 and one event, got the events %v", f.events.seen)
	}

	f.callBack = func() { f.refuse = errors.New("disk") }
	got := f.handle(2, Outcome{Records: records(6), Splits: []int{1, 4}, Replies: []Reply{{2, newResponse()}}})
	f.wantCalls("append 1", "append 3")
	if len(got) != 1 || code(got[0]) != kafka.ErrCoordinatorNotAvailable || f.rt.State() != Failed {
		t.Errorf("after the second batch failed: %v in state %s", got, f.rt.State())
	}
}

// TestSendsWaitForTheirRecords checks that a request to another broker is sent once, after the records
// before it are committed. Unlike a reply, it does not time out.
func TestSendsWaitForTheirRecords(t *testing.T) {
	f := newTracedFixture(t)
	f.active()
	f.handle(1, Outcome{Records: records(2), Sends: []Send{{ID: 1}, {ID: 2}}})
	f.handle(2, Outcome{Barrier: true, Sends: []Send{{ID: 3}}})
	f.handle(3, Outcome{Sends: []Send{{ID: 4}}})
	f.handle(4, Outcome{Records: records(1), Sends: []Send{{ID: 5}}})
	f.rt.Committed(1)
	f.rt.Tick(second(60), nil)
	f.wantCalls("append 2", "send 4", "append 1")
	f.rt.Committed(2)
	f.wantCalls("send 1", "send 2", "send 3")

	f.machine.next = Outcome{Immediate: []Reply{{1, newResponse()}}}
	if got := f.rt.Answered(second(60), nil, 1, nil); len(got) != 1 || got[0].Token != 1 {
		t.Errorf("the response completes %v, want request 1", got)
	}
	f.rt.Begin(0) // drops the last request
	f.rt.Loaded(Times{}, nil, 3, 2)
	f.rt.Committed(3)
	f.wantCalls("response 1")
}

// TestTransactionalRequests checks that the log validates a producer before the state machine changes,
// and that the reply waits for the transactional batch or the marker.
func TestTransactionalRequests(t *testing.T) {
	producer := Producer{ID: 7, Epoch: 2}
	marker := &Marker{Producer: producer}
	for _, c := range []struct {
		req           Request
		out           Outcome
		check, append string
	}{
		{Request{Txn: &producer}, Outcome{Txn: &producer, Records: records(1)}, "check {7 2}, marker=false", "append 1 in {7 2}"},
		{Request{Marker: marker}, Outcome{Marker: marker}, "check {7 2}, marker=true", "append marker of {7 2}"},
	} {
		f := newTracedFixture(t)
		f.active()
		c.req.Token, c.req.Body, c.out.Replies = 1, kmsg.NewPtrHeartbeatRequest(), []Reply{{1, newResponse()}}
		f.machine.next, f.txnCode = c.out, kafka.ErrInvalidProducerEpoch
		if got := f.rt.Handle(Times{}, nil, c.req); len(got) != 1 || code(got[0]) != kafka.ErrInvalidProducerEpoch || f.rt.Waiting() != 0 {
			t.Fatalf("a fenced producer gets %v", got)
		}
		f.wantCalls(c.check)

		f.txnCode = kafka.ErrNone
		early := slices.Clone(f.rt.Handle(Times{}, nil, c.req))
		f.wantCalls(c.check, c.append)
		if got := f.rt.Committed(1); len(early) != 0 || len(got) != 1 || code(got[0]) != kafka.ErrNone {
			t.Errorf("%s: replies %v before the commit and %v after it", c.append, early, got)
		}
	}
}

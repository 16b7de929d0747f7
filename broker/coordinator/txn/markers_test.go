package txn

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/partition/coord"
)

// handle handles a request and leaves its markers without a response.
func (a *driver) handle(topics coord.Cluster, req kmsg.Request) coord.Outcome {
	out := a.m.Handle(a.world.t, topics, coord.Request{Token: 1, Body: req, ProducerID: none})
	a.log = append(a.log, out.Records...)
	return out
}

// confirm writes the markers of a request and passes the response to the coordinator.
func (a *driver) confirm(s coord.Send) coord.Outcome {
	return a.m.Answered(a.world.t, a.world, s.ID, a.world.mark(s.Body.(*kmsg.WriteTxnMarkersRequest)))
}

func (a *driver) describe() kmsg.DescribeTransactionsResponseTransactionState {
	return a.request(&kmsg.DescribeTransactionsRequest{TransactionalIDs: []string{"x"}}).(*kmsg.DescribeTransactionsResponse).TransactionStates[0]
}

func (a *driver) wantState(when string, want State) {
	a.t.Helper()
	if got := a.describe().State; got != want.String() {
		a.t.Errorf("%s: state %s, want %s", when, got, want)
	}
}

// changedTopics is a cluster whose topics have the given number of partitions and one leader.
type changedTopics struct {
	coord.Cluster
	partitions int
	leader     int32
}

func (c changedTopics) Partitions(string) int      { return c.partitions }
func (c changedTopics) Leader(string, int32) int32 { return c.leader }

// TestLateMarkerResponse checks that a repeated WriteTxnMarkers response confirms neither another
// broker's markers nor the markers of the next transaction.
func TestLateMarkerResponse(t *testing.T) {
	a := newDriver(t, 10)
	by := a.begin()
	a.add(by, 0, false)
	a.add(by, 1, false) // has another leader
	first := a.handle(a.world, endRequest(by, true)).Sends
	a.confirm(first[0])
	a.confirm(first[0])
	a.wantState("after two responses from one broker", PrepareCommit)
	a.confirm(first[1])
	a.wantState("after responses from both brokers", CompleteCommit)

	by.Epoch++
	a.write(by)
	second := a.handle(a.world, endRequest(by, false)).Sends
	if out := a.confirm(first[0]); len(out.Records)+len(out.Sends) > 0 {
		t.Errorf("a response for the previous transaction has the outcome %+v", out)
	}
	a.confirm(second[0])
	a.wantState("after the response for the second transaction", CompleteAbort)
}

// TestMarkerForDeletedTopic checks that a deleted topic does not block a commit.
func TestMarkerForDeletedTopic(t *testing.T) {
	a := newDriver(t, 10)
	by := a.begin()
	a.write(by)
	if out := a.handle(changedTopics{a.world, 0, -1}, endRequest(by, true)); len(out.Sends) > 0 {
		t.Errorf("markers were sent: %+v", out.Sends)
	}
	a.wantState("after the commit", CompleteCommit)
}

// TestMarkerWaitsForLeader checks that a transaction stays prepared while a partition is offline. A
// metadata change sends the marker to the new leader without a backoff.
func TestMarkerWaitsForLeader(t *testing.T) {
	a := newDriver(t, 10)
	by := a.begin()
	a.write(by)
	if out := a.handle(changedTopics{a.world, 1, -1}, endRequest(by, true)); len(out.Sends) > 0 {
		t.Errorf("markers were sent without a leader: %+v", out.Sends)
	}
	a.wantState("without a leader", PrepareCommit)
	a.m.Changed([]string{"t"})
	sends := a.m.Tick(a.world.t, changedTopics{a.world, 1, 5}).Sends
	if len(sends) != 1 || sends[0].To != 5 {
		t.Fatalf("sent %+v, want one request to broker 5", sends)
	}
	a.confirm(sends[0])
	a.wantState("after the marker", CompleteCommit)
}

package txn

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/coord"
)

// add adds one partition to the producer's transaction, or only verifies it.
func (a *driver) add(by coord.Producer, partition int32, verify bool) kafka.ErrorCode {
	r := a.request(&kmsg.AddPartitionsToTxnRequest{Version: 4, Transactions: []kmsg.AddPartitionsToTxnRequestTransaction{{
		TransactionalID: "x", ProducerID: by.ID, ProducerEpoch: by.Epoch, VerifyOnly: verify,
		Topics: []kmsg.AddPartitionsToTxnRequestTransactionTopic{{Topic: "t", Partitions: []int32{partition}}},
	}}}).(*kmsg.AddPartitionsToTxnResponse)
	return kafka.ErrorCode(r.Transactions[0].Topics[0].Partitions[0].ErrorCode)
}

// TestVerification checks that a leader may append only to a partition of the open transaction
// (KIP-890). Any other partition would never get a marker.
func TestVerification(t *testing.T) {
	a := newDriver(t, 10)
	by := a.begin()
	check := func(when string, partition int32, want kafka.ErrorCode) {
		t.Helper()
		if got := a.add(by, partition, true); got != want {
			t.Errorf("partition %d %s: %s, want %s", partition, when, got.Name(), want.Name())
		}
	}
	check("before the transaction", 0, kafka.ErrTransactionAbortable)
	if code := a.add(by, 0, false); code != kafka.ErrNone {
		t.Fatal(code.Name())
	}
	check("in the transaction", 0, kafka.ErrNone)
	check("outside the open transaction", 1, kafka.ErrTransactionAbortable)
	by = a.commit(by)
	check("after the commit", 0, kafka.ErrTransactionAbortable)
}

// TestListByDuration checks that the filter selects the transactions that are strictly older than
// the duration, and that only a negative duration disables it.
func TestListByDuration(t *testing.T) {
	a := newDriver(t, 10)
	a.write(a.begin())
	began := a.world.t.Wall
	for _, c := range []struct {
		age, filter int64
		listed      int
	}{{0, -1, 1}, {0, 0, 0}, {1, 0, 1}, {5, 5, 0}, {6, 5, 1}} {
		a.world.t.Wall = began + c.age
		r := a.request(&kmsg.ListTransactionsRequest{Version: 1, DurationFilterMillis: c.filter}).(*kmsg.ListTransactionsResponse)
		if len(r.TransactionStates) != c.listed {
			t.Errorf("age %d ms, filter %d ms: %d transactions, want %d", c.age, c.filter, len(r.TransactionStates), c.listed)
		}
	}
}

// TestAddUnknownPartition checks that AddPartitionsToTxn adds all partitions or none. As in Kafka,
// the valid partitions of a rejected request get OPERATION_NOT_ATTEMPTED.
func TestAddUnknownPartition(t *testing.T) {
	a := newDriver(t, 10)
	by := a.begin()
	add := func(partitions ...int32) (codes []kafka.ErrorCode) {
		for _, p := range a.request(clientAddRequest(3, by, partitions...)).(*kmsg.AddPartitionsToTxnResponse).Topics[0].Partitions {
			codes = append(codes, kafka.ErrorCode(p.ErrorCode))
		}
		return codes
	}
	for _, unknown := range []int32{-1, testPartitions} {
		if got := add(0, unknown); !slices.Equal(got, []kafka.ErrorCode{kafka.ErrOperationNotAttempted, kafka.ErrUnknownTopicOrPartition}) {
			t.Errorf("partitions 0 and %d: %v", unknown, got)
		}
	}
	a.wantState("after the rejections", Empty)
	add(2, 0, 2)
	if got := a.describe().Topics; len(got) != 1 || !slices.Equal(got[0].Partitions, []int32{0, 2}) {
		t.Errorf("the transaction has %+v, want partitions 0 and 2", got)
	}
}

// TestAddOffsets checks that AddOffsetsToTxn starts a transaction with the group's partition of
// __consumer_offsets. The request is retriable while that topic does not exist.
func TestAddOffsets(t *testing.T) {
	a := newDriver(t, 10)
	req := offsetsRequest(3, a.begin())
	if got := codeOf(a.handle(changedTopics{Cluster: a.world}, req).Immediate[0].Response); got != kafka.ErrCoordinatorNotAvailable {
		t.Errorf("without the topic: %s", got.Name())
	}
	code := codeOf(a.request(req))
	if got := a.describe(); code != kafka.ErrNone || got.State != "Ongoing" || len(got.Topics) != 1 || got.Topics[0].Topic != kafka.OffsetsTopicName {
		t.Errorf("%s with the transaction %+v", code.Name(), got)
	}
}

// TestClientAddWaitsForMarkers checks that a client's request for its next transaction is handled
// after the previous transaction completes. Requests beyond the limit are rejected immediately.
func TestClientAddWaitsForMarkers(t *testing.T) {
	a := newDriver(t, 10)
	by := a.begin()
	a.write(by)
	end := endRequest(by, true)
	end.Version = 4
	marker := a.handle(a.world, end).Sends[0]
	for range heldMax / 2 {
		for _, req := range []kmsg.Request{clientAddRequest(3, by, 1), offsetsRequest(3, by)} {
			if resp := a.request(req); resp != nil {
				t.Fatalf("%T did not wait: %s", req, codeOf(resp).Name())
			}
		}
	}
	if got := codeOf(a.request(offsetsRequest(3, by))); got != kafka.ErrConcurrentTransactions {
		t.Errorf("beyond the limit: %s", got.Name())
	}
	replies := a.confirm(marker).Replies
	if len(replies) != heldMax || slices.ContainsFunc(replies, func(r coord.Reply) bool { return codeOf(r.Response) != kafka.ErrNone }) {
		t.Errorf("got %+v, want %d successful responses", replies, heldMax)
	}
	if got := a.describe().Topics; len(got) != 2 || !slices.Equal(got[1].Partitions, []int32{1}) {
		t.Errorf("the next transaction has %+v, want the offsets and partition 1", got)
	}
}

// TestListFilters checks the state, producer ID and pattern filters of ListTransactions. The pattern
// must match the whole transactional ID (KIP-1152).
func TestListFilters(t *testing.T) {
	a := newDriver(t, 10)
	by := a.begin()
	a.write(by)
	other := initRequest()
	other.TransactionalID = new("xy")
	a.request(other)
	type request = kmsg.ListTransactionsRequest
	for i, c := range []struct {
		req          request
		ids, unknown []string
		code         kafka.ErrorCode
	}{
		{req: request{}, ids: []string{"x", "xy"}},
		{req: request{StateFilters: []string{"Empty", "Open"}}, ids: []string{"xy"}, unknown: []string{"Open"}},
		{req: request{StateFilters: []string{"Open"}}, unknown: []string{"Open"}},
		{req: request{ProducerIDFilters: []int64{by.ID}}, ids: []string{"x"}},
		{req: request{TransactionalIDPattern: new("x|y")}, ids: []string{"x"}},
		{req: request{TransactionalIDPattern: new("")}, ids: []string{"x", "xy"}},
		{req: request{TransactionalIDPattern: new("[")}, code: kafka.ErrInvalidRegularExpression},
	} {
		c.req.Version, c.req.DurationFilterMillis = 2, -1
		r := a.request(&c.req).(*kmsg.ListTransactionsResponse)
		var ids []string
		for _, s := range r.TransactionStates {
			ids = append(ids, s.TransactionalID)
		}
		if kafka.ErrorCode(r.ErrorCode) != c.code || !slices.Equal(ids, c.ids) || !slices.Equal(r.UnknownStateFilters, c.unknown) {
			t.Errorf("case %d: error %d, IDs %v, unknown states %v", i, r.ErrorCode, ids, r.UnknownStateFilters)
		}
	}
}

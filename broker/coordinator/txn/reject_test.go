package txn

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/coord"
)

// clientAddRequest builds the AddPartitionsToTxn request that a producer sends, up to version 3.
func clientAddRequest(version int16, by coord.Producer, partitions ...int32) *kmsg.AddPartitionsToTxnRequest {
	return &kmsg.AddPartitionsToTxnRequest{
		Version: version, TransactionalID: "x", ProducerID: by.ID, ProducerEpoch: by.Epoch,
		Topics: []kmsg.AddPartitionsToTxnRequestTopic{{Topic: "t", Partitions: partitions}},
	}
}

func offsetsRequest(version int16, by coord.Producer) *kmsg.AddOffsetsToTxnRequest {
	return &kmsg.AddOffsetsToTxnRequest{Version: version, TransactionalID: "x", ProducerID: by.ID, ProducerEpoch: by.Epoch, Group: "g"}
}

// codeOf returns the first error code of a response.
func codeOf(resp kmsg.Response) kafka.ErrorCode {
	switch r := resp.(type) {
	case *kmsg.InitProducerIDResponse:
		return kafka.ErrorCode(r.ErrorCode)
	case *kmsg.AddOffsetsToTxnResponse:
		return kafka.ErrorCode(r.ErrorCode)
	case *kmsg.EndTxnResponse:
		return kafka.ErrorCode(r.ErrorCode)
	case *kmsg.DescribeTransactionsResponse:
		return kafka.ErrorCode(r.TransactionStates[0].ErrorCode)
	case *kmsg.AddPartitionsToTxnResponse:
		if r.Version >= 4 {
			return kafka.ErrorCode(r.Transactions[0].Topics[0].Partitions[0].ErrorCode)
		}
		return kafka.ErrorCode(r.Topics[0].Partitions[0].ErrorCode)
	}
	panic(fmt.Sprintf("unexpected response %T", resp))
}

// TestInvalidRequests checks Kafka's error codes for invalid requests, which must not affect an open
// transaction. Versions before KIP-588 get INVALID_PRODUCER_EPOCH instead of PRODUCER_FENCED.
func TestInvalidRequests(t *testing.T) {
	a := newDriver(t, 10)
	fenced := a.begin()
	a.begin()
	by := a.begin()
	a.write(by)
	unknown := coord.Producer{ID: by.ID + 100, Epoch: by.Epoch}
	end := func(version int16, id string, by coord.Producer) kmsg.Request {
		return &kmsg.EndTxnRequest{Version: version, TransactionalID: id, ProducerID: by.ID, ProducerEpoch: by.Epoch}
	}
	init := func(version int16, timeoutMs int32) kmsg.Request {
		r := renewRequest(fenced)
		r.Version, r.TransactionTimeoutMillis = version, timeoutMs
		return r
	}
	const timeoutMax = 900_000 // transaction.max.timeout.ms
	records := len(a.log)
	for want, requests := range map[kafka.ErrorCode][]kmsg.Request{
		kafka.ErrProducerFenced:            {init(4, timeoutMax), clientAddRequest(2, fenced, 0), offsetsRequest(2, fenced), end(2, "x", fenced), end(5, "x", fenced)},
		kafka.ErrInvalidProducerEpoch:      {init(3, 1), clientAddRequest(1, fenced, 0), offsetsRequest(1, fenced), end(1, "x", fenced)},
		kafka.ErrInvalidProducerIDMapping:  {addRequest(unknown), offsetsRequest(3, unknown), end(4, "x", unknown), end(5, "x", unknown), end(5, "y", by)},
		kafka.ErrInvalidTransactionTimeout: {init(5, 0), init(5, timeoutMax+1)},
		kafka.ErrInvalidRequest:            {end(5, "", by), &kmsg.AddOffsetsToTxnRequest{}, &kmsg.DescribeTransactionsRequest{TransactionalIDs: []string{""}}},
	} {
		for _, req := range requests {
			if got := codeOf(a.request(req)); got != want || len(a.log) != records {
				t.Fatalf("%T %+v: %s with %d records, want %s", req, req, got.Name(), len(a.log)-records, want.Name())
			}
		}
	}
	a.commit(by)
}

package txn

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
)

// producerFencedVersion returns the first request version whose clients understand PRODUCER_FENCED.
// Older versions get INVALID_PRODUCER_EPOCH.
func producerFencedVersion(req kmsg.Request) int16 {
	if _, init := req.(*kmsg.InitProducerIDRequest); init {
		return 4
	}
	return 2
}

// Refuse returns the response that rejects a whole transaction API request. It sets code in every
// error field of the response.
func Refuse(req kmsg.Request, code kafka.ErrorCode) kmsg.Response {
	if code == kafka.ErrProducerFenced && req.GetVersion() < producerFencedVersion(req) {
		code = kafka.ErrInvalidProducerEpoch
	}
	resp := req.ResponseKind()
	resp.SetVersion(req.GetVersion())
	switch r := resp.(type) {
	case *kmsg.InitProducerIDResponse:
		r.ErrorCode, r.ProducerID, r.ProducerEpoch = int16(code), none, none
	case *kmsg.AddPartitionsToTxnResponse:
		return addResponse(req.(*kmsg.AddPartitionsToTxnRequest), func(partition) kafka.ErrorCode { return code })
	case *kmsg.AddOffsetsToTxnResponse:
		r.ErrorCode = int16(code)
	case *kmsg.EndTxnResponse:
		r.ErrorCode, r.ProducerID, r.ProducerEpoch = int16(code), none, none
	case *kmsg.ListTransactionsResponse:
		r.ErrorCode = int16(code)
	case *kmsg.DescribeTransactionsResponse:
		for _, id := range req.(*kmsg.DescribeTransactionsRequest).TransactionalIDs {
			out := kmsg.NewDescribeTransactionsResponseTransactionState()
			out.TransactionalID, out.ErrorCode = id, int16(code)
			r.TransactionStates = append(r.TransactionStates, out)
		}
	}
	return resp
}

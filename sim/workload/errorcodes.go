package workload

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
)

// This file checks that producers receive only error codes that Kafka's clients of the same request
// version handle. The actors retry or start over after any error, but a real producer fails
// permanently after an unexpected one.

// codeSince holds the first request version that knows an error code (KIP-588, KIP-890, KIP-516).
var codeSince = map[kafka.ErrorCode]map[kmsg.Key]int16{
	kafka.ErrProducerFenced: {kmsg.InitProducerID: 4, kmsg.AddPartitionsToTxn: 2, kmsg.AddOffsetsToTxn: 2, kmsg.EndTxn: 2},
	kafka.ErrTransactionAbortable: {
		kmsg.Produce: 11, kmsg.InitProducerID: 5, kmsg.AddPartitionsToTxn: 5, kmsg.AddOffsetsToTxn: 4, kmsg.EndTxn: 4, kmsg.TxnOffsetCommit: 4,
	},
	kafka.ErrUnknownTopicID: {kmsg.Produce: produceByID, kmsg.TxnOffsetCommit: txnByID},
}

// handles reports whether a client handles an error code in the response to a request.
func handles(key kmsg.Key, version int16, code kafka.ErrorCode) bool {
	if since, versioned := codeSince[code]; versioned {
		first, known := since[key]
		return known && version >= first
	}
	switch code {
	case kafka.ErrNotCoordinator, kafka.ErrCoordinatorNotAvailable, kafka.ErrCoordinatorLoadInProgress:
		return key != kmsg.Produce
	case kafka.ErrConcurrentTransactions:
		return key != kmsg.Produce && key != kmsg.TxnOffsetCommit
	case kafka.ErrUnknownTopicOrPartition:
		return key == kmsg.Produce || key == kmsg.AddPartitionsToTxn || key == kmsg.TxnOffsetCommit
	case kafka.ErrNotLeaderOrFollower, kafka.ErrNotEnoughReplicas, kafka.ErrNotEnoughReplicasAfterAppend, kafka.ErrKafkaStorageError,
		kafka.ErrRequestTimedOut, kafka.ErrOutOfOrderSequenceNumber, kafka.ErrDuplicateSequenceNumber:
		return key == kmsg.Produce // a coordinator must translate the errors of its log
	case kafka.ErrNetworkException, kafka.ErrUnknownServerError, kafka.ErrTransactionCoordinatorFenced, kafka.ErrBrokerNotAvailable:
		return false
	}
	return true
}

// producerCodes returns the error codes in the response to a producer's request, or nil for another
// response.
func producerCodes(resp kmsg.Response) (codes []int16) {
	switch r := resp.(type) {
	case *kmsg.InitProducerIDResponse:
		return []int16{r.ErrorCode}
	case *kmsg.AddOffsetsToTxnResponse:
		return []int16{r.ErrorCode}
	case *kmsg.EndTxnResponse:
		return []int16{r.ErrorCode}
	case *kmsg.ProduceResponse:
		for _, t := range r.Topics {
			for i := range t.Partitions {
				codes = append(codes, t.Partitions[i].ErrorCode)
			}
		}
	case *kmsg.AddPartitionsToTxnResponse:
		for _, t := range r.Topics {
			for _, p := range t.Partitions {
				codes = append(codes, p.ErrorCode)
			}
		}
	case *kmsg.TxnOffsetCommitResponse:
		for _, t := range r.Topics {
			for _, p := range t.Partitions {
				codes = append(codes, p.ErrorCode)
			}
		}
	}
	return codes
}

// checkCodes reports an error code in a response that the client would not handle.
func (l *link) checkCodes(resp kmsg.Response) {
	key, codes := kmsg.Key(resp.Key()), producerCodes(resp)
	if i := slices.IndexFunc(codes, func(code int16) bool { return code != 0 && !handles(key, resp.GetVersion(), kafka.ErrorCode(code)) }); i >= 0 {
		l.env.Recorder.Fail(l.env.Name, fmt.Sprintf("%s responds to %s v%d with %s, which clients do not expect", l.addr, key.Name(), resp.GetVersion(), kafka.ErrorCode(codes[i]).Name()))
	}
}

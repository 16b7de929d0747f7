package broker_test

import (
	"math"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/batch"
)

// TestLateMarkerDoesNotEndTheNextTransaction delivers earlier attempts to write a marker during the
// producer's next transaction. With the old protocol, both transactions have the same epoch.
func TestLateMarkerDoesNotEndTheNextTransaction(t *testing.T) {
	n := goldenNode(t)
	defer n.stop()
	s := &session{t: t, c: n.client(), broker: n.client()}
	p := s.transactional("x")
	write := func(sequence int32) {
		s.begin(p)
		by := &batch.Producer{ID: p.pid, Epoch: p.epoch, BaseSequence: sequence}
		produce := produceRequest(-1, "t", s.ids["t"], 0, encoded(t, batch.BuilderOptions{Producer: by, Transactional: true}, oneRecord(1)))
		produce.TransactionID = &p.id
		s.prepare(11, produce)
		s.prepare(3, &kmsg.AddOffsetsToTxnRequest{TransactionalID: p.id, ProducerID: p.pid, ProducerEpoch: p.epoch, Group: "g"})
		s.prepare(2, &kmsg.TxnOffsetCommitRequest{
			TransactionalID: p.id, Group: "g", ProducerID: p.pid, ProducerEpoch: p.epoch,
			Topics: []kmsg.TxnOffsetCommitRequestTopic{{Topic: "t", Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: 1}}}},
		})
	}
	write(0)
	s.abort(p)
	write(1)
	for _, topic := range []string{"t", kafka.OffsetsTopicName} {
		state := func() kmsg.DescribeProducersResponseTopicPartitionActiveProducer {
			return s.prepare(0, describeProducers(topic, 0)).(*kmsg.DescribeProducersResponse).Topics[0].Partitions[0].ActiveProducers[0]
		}
		for _, c := range []struct {
			attempt kafka.MarkerAttempt
			want    kafka.ErrorCode
		}{
			{kafka.MarkerAttempt{Number: 1}, kafka.ErrTransactionCoordinatorFenced},
			{kafka.MarkerAttempt{Number: math.MaxInt64, LeaderEpoch: 1}, kafka.ErrNotLeaderOrFollower},
			{kafka.MarkerAttempt{Number: math.MaxInt64}, kafka.ErrNone},
		} {
			target := kmsg.WriteTxnMarkersRequestMarkerTopic{Topic: topic, Partitions: []int32{0}}
			kafka.SetMarkerAttempt(&target, c.attempt.Number, func(int32) int32 { return c.attempt.LeaderEpoch })
			resp := s.prepare(1, &kmsg.WriteTxnMarkersRequest{Markers: []kmsg.WriteTxnMarkersRequestMarker{{
				ProducerID: p.pid, ProducerEpoch: p.epoch, CoordinatorEpoch: state().CoordinatorEpoch, Topics: []kmsg.WriteTxnMarkersRequestMarkerTopic{target},
			}}})
			code := kafka.ErrorCode(resp.(*kmsg.WriteTxnMarkersResponse).Markers[0].Topics[0].Partitions[0].ErrorCode)
			if open := state().CurrentTxnStartOffset >= 0; code != c.want || open != (c.want != kafka.ErrNone) {
				t.Errorf("%s, attempt %+v: got %s and an open transaction: %t, want %s", topic, c.attempt, code, open, c.want)
			}
		}
	}
}

package replica

import (
	"testing"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/buffer"
	"github.com/moldau/moldau/broker/storage/seglog"
)

// TestManyProducersResumeInEmptyLog checks that each producer sends its first batch at most twice
// if more than rejectionsMax producers resume in a log that never held a record.
func TestManyProducersResumeInEmptyLog(t *testing.T) {
	const producers = 2 * rejectionsMax
	r := New(testConfig(), seglog.State{Segments: []seglog.Segment{seglog.EmptySegment(0, 0)}, Evidence: seglog.Evidence{Clean: true, LastEpoch: -1}})
	var ready Ready
	r.Apply(Times{}, Role{Leader: 1, LeaderEpoch: 1, PartitionEpoch: 1, ISR: []int32{1}, Replicas: []int32{1}, MinISR: 1}, &ready)
	for range 2 {
		for id := range int64(producers) {
			b := seglog.Batch{ProducerID: id, BaseSequence: 5}
			if r.log.Producers().Check(&b, true).Unknown {
				r.Produce(Times{}, Produce{Batch: b, Data: buffer.Own(make([]byte, 100)), Acks: AcksAll, LeaderEpoch: NoEpoch}, &ready)
			}
		}
	}
	if n := r.Status().Producers; n != producers {
		t.Errorf("%d of %d producers were taken", n, producers)
	}
	for _, a := range ready.Acks {
		if a.Code != kafka.ErrNotLeaderOrFollower {
			t.Fatalf("rejected with %s", a.Code.Name())
		}
	}
}

// TestNextTransactionAfterLostMarker checks that a producer cannot commit a transaction whose marker an
// unclean election has lost together with its next one.
func TestNextTransactionAfterLostMarker(t *testing.T) {
	for _, unclean := range []bool{false, true} {
		r := New(testConfig(), seglog.State{Segments: []seglog.Segment{seglog.EmptySegment(0, 0)}, Evidence: seglog.Evidence{Clean: true, LastEpoch: -1}})
		elect := func(epoch int32, recovering bool) {
			r.Apply(Times{}, Role{Leader: 1, LeaderEpoch: epoch, PartitionEpoch: epoch, ISR: []int32{1}, Replicas: []int32{1}, MinISR: 1, Recovering: recovering}, &Ready{})
		}
		write := func(want kafka.ErrorCode, b seglog.Batch) {
			t.Helper()
			var ready Ready
			b.Transactional = true
			r.Produce(Times{}, Produce{Batch: b, Data: buffer.Own(make([]byte, 100)), Acks: AcksAll, LeaderEpoch: NoEpoch, Coordinator: b.Control}, &ready)
			got := kafka.ErrNone
			if len(ready.Acks) > 0 {
				got = ready.Acks[0].Code
			}
			if got != want {
				t.Errorf("unclean=%t: producer %d epoch %d gets %s, want %s", unclean, b.ProducerID, b.ProducerEpoch, got.Name(), want.Name())
			}
		}
		elect(1, false)
		write(kafka.ErrNone, seglog.Batch{ProducerID: 7})
		elect(2, unclean)
		write(kafka.ErrNone, seglog.Batch{ProducerID: 7, BaseSequence: 1})
		write(kafka.ErrNone, seglog.Batch{ProducerID: 8})
		elect(3, false)
		write(kafka.ErrNone, seglog.Batch{ProducerID: 8, ProducerEpoch: 1}) // its transaction began after the election
		want := kafka.ErrNone
		if unclean {
			want = kafka.ErrOutOfOrderSequenceNumber
		}
		write(want, seglog.Batch{ProducerID: 7, ProducerEpoch: 1})
		write(kafka.ErrNone, seglog.Batch{ProducerID: 7, ProducerEpoch: 2, Control: true, Marker: seglog.MarkerAbort})
		write(kafka.ErrNone, seglog.Batch{ProducerID: 7, ProducerEpoch: 2})
	}
}

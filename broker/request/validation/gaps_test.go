package validation

import (
	"math"
	"testing"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/batch"
)

func TestGaps(t *testing.T) {
	const transactional = 1 << 4
	var gaps Gaps
	for _, step := range []struct {
		name                string
		partition, sequence int32
		epoch               int16
		invalid, follows    bool
	}{
		{name: "the rejection", sequence: 3, invalid: true},
		{name: "the next batch", sequence: 6, follows: true},
		{name: "another rejection", sequence: 9, invalid: true, follows: true},
		{name: "another partition", partition: 1, sequence: 6},
		{name: "another epoch", epoch: 1, sequence: 6},
		{name: "a renumbered batch", sequence: 3},
		{name: "its successor", sequence: 6},
		{name: "the last sequence number", sequence: math.MaxInt32, invalid: true},
		{name: "a wrapped sequence number", sequence: 2, follows: true},
	} {
		h := batch.Header{Attributes: transactional, ProducerEpoch: step.epoch, BaseSequence: step.sequence}
		if got := gaps.Observe(kafka.TopicPartition{Partition: step.partition}, &h, step.invalid); got != step.follows {
			t.Errorf("%s follows a gap: %v", step.name, got)
		}
	}
	gaps.Close(kafka.TopicPartition{})
	idempotent := batch.Header{}
	gaps.Observe(kafka.TopicPartition{}, &idempotent, true)
	if gaps.Affects(kafka.TopicPartition{}, &idempotent) {
		t.Error("a gap remains")
	}
}

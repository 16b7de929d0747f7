package broker_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/disk/memfs"
)

// TestUnknownProducerIsRejectedOnlyIfItMayOvertake checks that a client like KafkaJS gets no error that Kafka
// does not return, unless its previous batch was rejected.
func TestUnknownProducerIsRejectedOnlyIfItMayOvertake(t *testing.T) {
	n := startNode(t, memfs.New())
	defer n.stop()
	c := n.client()
	send := func(version int16, topic string, sequence int32, want kafka.ErrorCode) {
		t.Helper()
		raw := encoded(t, batch.BuilderOptions{Producer: &batch.Producer{ID: 77, BaseSequence: sequence}}, oneRecord(1))
		req := &kmsg.ProduceRequest{Version: version, Acks: -1, TimeoutMillis: 10_000}
		req.Topics = []kmsg.ProduceRequestTopic{{
			Topic: topic, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: raw}},
		}}
		got := kafka.ErrorCode(c.roundTrip(req).(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode)
		if got != want {
			t.Errorf("%s: sequence %d gets %s, want %s", topic, sequence, got, want)
		}
	}
	c.createTopic("forgotten", 1, anyAge)
	send(7, "forgotten", 5, kafka.ErrNone)

	send(7, "retried", 5, kafka.ErrUnknownTopicOrPartition)
	c.createTopic("retried", 1, anyAge)
	send(7, "retried", 5, kafka.ErrNone)

	send(7, "overtaken", 0, kafka.ErrUnknownTopicOrPartition)
	c.createTopic("overtaken", 1, anyAge)
	send(7, "overtaken", 1, kafka.ErrNotLeaderOrFollower)
	send(7, "overtaken", 2, kafka.ErrNotLeaderOrFollower)
	for sequence := range int32(3) {
		send(7, "overtaken", sequence, kafka.ErrNone)
	}

	c.createTopic("from-another-leader", 1, anyAge)
	send(8, "from-another-leader", 1, kafka.ErrNotLeaderOrFollower)
	send(8, "from-another-leader", 0, kafka.ErrNone)
}

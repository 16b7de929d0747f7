package broker_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/batch"
)

// One Produce uses the entire element limit for client requests and waits for followers, whose
// fetches are also large. The followers' fetches are still served.
func TestFollowersPassWaitingProduces(t *testing.T) {
	const partitions, elementsMax = 900, 500_000
	tr := newTrio(t, partitions)
	c := tr.client(0)
	tr.append(c, 0, "a")
	raw := records(t, batch.CodecNone, "b")
	parts := make([]kmsg.ProduceRequestTopicPartition, elementsMax-1)
	for i := range parts {
		parts[i].Partition = -1
		if p := int32(3 * i); p < partitions {
			parts[i].Partition, parts[i].Records = p, raw
		}
	}
	req := &kmsg.ProduceRequest{Version: 9, Acks: -1, TimeoutMillis: 30_000, Topics: []kmsg.ProduceRequestTopic{{Topic: trioTopic, Partitions: parts}}}
	responses := c.roundTrip(req).(*kmsg.ProduceResponse).Topics[0].Partitions
	for _, a := range responses[:partitions/3] {
		if a.ErrorCode != 0 {
			t.Fatalf("partition %d: %s", a.Partition, kafka.ErrorCode(a.ErrorCode))
		}
	}
}

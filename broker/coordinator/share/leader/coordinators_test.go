package leader

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/coordinator/share/state"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/clock/manual"
)

// remoteHost is a Host whose share coordinator runs on another broker.
type remoteHost struct {
	Host
	topic   *metaimage.Topic
	respond func() kmsg.Response
}

func (h remoteHost) StateTopic(bool) (*metaimage.Topic, string)             { return h.topic, "" }
func (h remoteHost) Send(_ int32, _ kmsg.Request, done func(kmsg.Response)) { done(h.respond()) }

// TestCoordinatorTimeout checks that operations that are still retriable at the timeout fail with
// COORDINATOR_NOT_AVAILABLE. A client would apply NOT_COORDINATOR to its group coordinator. The
// results of completed operations are kept.
func TestCoordinatorTimeout(t *testing.T) {
	img, _, err := metaimage.New("c").Apply([]metarecord.Record{
		&metarecord.Topic{Name: "__share_group_state", TopicID: kafka.UUID{1}},
		&metarecord.Partition{TopicID: kafka.UUID{1}, Leader: 2, Replicas: []int32{2}, ISR: []int32{2}},
	}, 0, 1)
	if err != nil {
		t.Fatal(err)
	}
	codes := []struct{ remote, want kafka.ErrorCode }{
		{kafka.ErrNone, kafka.ErrNone},
		{kafka.ErrNotCoordinator, kafka.ErrCoordinatorNotAvailable},
		{kafka.ErrFencedStateEpoch, kafka.ErrFencedStateEpoch},
		{kafka.ErrCoordinatorLoadInProgress, kafka.ErrCoordinatorNotAvailable},
	}
	var ops []state.Op
	topic := kmsg.InitializeShareGroupStateResponseTopic{TopicID: kafka.UUID{2}}
	for i, c := range codes {
		key := state.Key{Group: "g", TopicPartition: kafka.TopicPartition{Topic: topic.TopicID, Partition: int32(i)}}
		ops = append(ops, state.Op{Verb: kmsg.InitializeShareGroupState, Key: key})
		topic.Partitions = append(topic.Partitions, kmsg.InitializeShareGroupStateResponseTopicPartition{Partition: int32(i), ErrorCode: int16(c.remote)})
	}
	clk := manual.New()
	host := remoteHost{topic: img.TopicByName("__share_group_state"), respond: func() kmsg.Response {
		clk.Advance(coordinatorTimeout)
		return &kmsg.InitializeShareGroupStateResponse{Topics: []kmsg.InitializeShareGroupStateResponseTopic{topic}}
	}}
	s := New(Config{Settings: &config.Broker{NodeID: 1}, Clock: clk, Host: host})
	defer s.Close()
	for i, r := range s.Do(ops) {
		if c := codes[i]; r.Code != c.want {
			t.Errorf("the coordinator returned %s: got %s, want %s", c.remote.Name(), r.Code.Name(), c.want.Name())
		}
	}
}

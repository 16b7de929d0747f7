package quota

import (
	"testing"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
)

// Only the replicas that the topic's property lists for this broker are throttled, and only while
// they are out of sync.
func TestReplicationOf(t *testing.T) {
	some, all := kafka.UUID{1}, kafka.UUID{2}
	partition := func(topic kafka.UUID, id int32) *metarecord.Partition {
		p := metarecord.NewPartition()
		p.TopicID, p.PartitionID, p.Replicas, p.ISR, p.Leader = topic, id, []int32{1, 2, 3}, []int32{1, 2}, 1
		p.Directories = make([]kafka.UUID, 3)
		return p
	}
	list := func(topic, value string) metarecord.Record {
		return &metarecord.Config{ResourceType: int8(metaimage.ResourceTopic), ResourceName: topic, Name: "leader.replication.throttled.replicas", Value: &value}
	}
	img, _, err := metaimage.New("c").Apply([]metarecord.Record{
		&metarecord.Topic{Name: "some", TopicID: some}, partition(some, 0), partition(some, 1), partition(some, 2),
		&metarecord.Topic{Name: "all", TopicID: all}, partition(all, 0),
		list("some", "0:1, 1:2,2:1"), list("all", "*"),
	}, 0, 1)
	if err != nil {
		t.Fatal(err)
	}
	r := ReplicationOf(img, 1, Leader, 1000)
	for _, c := range []struct {
		topic     kafka.UUID
		partition int32
		follower  int32
		want      bool
	}{{some, 0, 3, true}, {some, 1, 3, false}, {some, 2, 3, true}, {some, 0, 2, false}, {all, 0, 3, true}, {kafka.UUID{9}, 0, 3, false}} {
		if got := r.Holds(img, kafka.TopicPartition{Topic: c.topic, Partition: c.partition}, c.follower); got != c.want {
			t.Errorf("%v-%d for broker %d: %t", c.topic, c.partition, c.follower, got)
		}
	}
	for what, other := range map[string]*Replication{
		"without a rate": ReplicationOf(img, 1, Leader, 1<<63-1), "of followers": ReplicationOf(img, 1, Follower, 1000),
	} {
		if other.Holds(img, kafka.TopicPartition{Topic: all}, 3) {
			t.Errorf("%s: throttled", what)
		}
	}
}

package coord

import (
	"testing"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
)

// TestPartitionOf checks that keys map to partitions by Kafka's Utils.abs of String.hashCode,
// except in an offsets topic that version 0.1.0 created.
func TestPartitionOf(t *testing.T) {
	topic := func(name string, kafkaHash bool) *metaimage.Topic {
		records := []metarecord.Record{&metarecord.Topic{Name: name, TopicID: kafka.UUID{1}, KafkaHash: kafkaHash}}
		for i := range int32(50) {
			records = append(records, &metarecord.Partition{TopicID: kafka.UUID{1}, PartitionID: i})
		}
		img, _, err := metaimage.New("c").Apply(records, 0, 1)
		if err != nil {
			t.Fatal(err)
		}
		return img.TopicByName(name)
	}
	for _, c := range []struct {
		key          string
		first, kafka int32
	}{
		{"", 0, 0},
		{"group", 98629247 % 50, 98629247 % 50},
		{"my-group", 36, 12},         // negative hash code
		{"polygenelubricants", 0, 0}, // hash code math.MinInt32
		{"a\U0001F600", 16, 16},      // two UTF-16 code units
	} {
		for _, at := range []struct {
			what  string
			topic *metaimage.Topic
			want  int32
		}{
			{"the groups of version 0.1.0", topic(kafka.OffsetsTopicName, false), c.first},
			{"groups", topic(kafka.OffsetsTopicName, true), c.kafka},
			{"transactional ids", topic("__transaction_state", false), c.kafka},
		} {
			if got := PartitionOf(at.topic, c.key); got != at.want {
				t.Errorf("%s: %q is in partition %d, want %d", at.what, c.key, got, at.want)
			}
		}
	}
}

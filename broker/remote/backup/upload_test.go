package backup

import (
	"slices"
	"testing"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
)

func TestOnlyLeadersPauseTheCleaner(t *testing.T) {
	topic := kafka.UUID{1}
	records := []metarecord.Record{&metarecord.Topic{Name: "t", TopicID: topic}}
	for i, leader := range []int32{1, 2} {
		p := metarecord.NewPartition()
		p.TopicID, p.PartitionID, p.Leader, p.LeaderEpoch, p.PartitionEpoch = topic, int32(i), leader, 0, 0
		p.Replicas, p.ISR, p.Directories = []int32{1, 2}, []int32{1, 2}, []kafka.UUID{{1, 1}, {1, 2}}
		records = append(records, p)
	}
	img, _, err := metaimage.New("c").Apply(records, 0, 1)
	if err != nil {
		t.Fatal(err)
	}
	led, followed, deleted := kafka.TopicPartition{Topic: topic}, kafka.TopicPartition{Topic: topic, Partition: 1}, kafka.TopicPartition{}
	var p pauses
	p.set([]kafka.TopicPartition{followed, led, deleted}, 10)
	if got := p.ledBy(1, img, 9); !slices.Equal(got, []kafka.TopicPartition{led}) {
		t.Errorf("paused %v, want %v", got, led)
	}
	if got := p.ledBy(1, img, 10); len(got) > 0 {
		t.Errorf("paused %v after the deadline", got)
	}
}

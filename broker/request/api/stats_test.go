package api

import (
	"fmt"
	"testing"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
)

// Deleted topics free their entries for new topics, and their counts are not lost.
func TestDeletedTopicsFreeTheirCounters(t *testing.T) {
	topic := metarecord.NewTopic()
	topic.Name, topic.TopicID = "new", kafka.UUID{1}
	img, _, err := metaimage.New("cluster").Apply([]metarecord.Record{topic}, 0, 1)
	if err != nil {
		t.Fatal(err)
	}
	var s Stats
	shown := func() (names []string, records uint64) {
		s.Topics(func() *metaimage.Image { return img }, func(name string, t *TopicStats) {
			names = append(names, name)
			records += t.MessagesIn.Load()
		})
		return names, records + s.Others().MessagesIn.Load()
	}
	for i := range topicsCountedMax {
		s.produced(fmt.Sprint("old", i), 10, 1)
	}
	s.produced("new", 10, 1)
	if names, n := shown(); len(names) > 0 || n != topicsCountedMax+1 {
		t.Errorf("%d deleted topics are listed, and %d records in all", len(names), n)
	}
	s.produced("new", 10, 1)
	if names, n := shown(); len(names) != 1 || n != topicsCountedMax+2 {
		t.Errorf("%d topics are shown, and %d records in all", len(names), n)
	}
}

package harness

import (
	"testing"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
)

func TestDisabledTieringExcusesOnlyEarlierRecords(t *testing.T) {
	img, _, err := metaimage.New("c").Apply([]metarecord.Record{
		&metarecord.Topic{Name: "t", TopicID: kafka.UUID{1}},
		&metarecord.Config{ResourceType: int8(metaimage.ResourceTopic), ResourceName: "t", Name: "remote.log.delete.on.disable", Value: new("true")},
	}, 0, 1)
	if err != nil {
		t.Fatal(err)
	}
	resumed := &metarecord.Root{Tiered: true, Since: 10}
	for _, c := range []struct {
		name, topic string
		root        *metarecord.Root
		offset      int64
		want        bool
	}{
		{"while tiering is off", "t", &metarecord.Root{}, 11, true},
		{"before tiering resumed", "t", resumed, 10, true},
		{"after tiering resumed", "t", resumed, 11, false},
		{"tiering was never off", "other", resumed, 10, false},
	} {
		if got := untiered(img, c.topic, c.root, c.offset); got != c.want {
			t.Errorf("%s: got %v, want %v", c.name, got, c.want)
		}
	}
}

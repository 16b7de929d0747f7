package snapshots

import (
	"testing"

	"github.com/moldau/moldau/broker/cluster/raftmeta"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
)

func setting(value string) metarecord.Record {
	return &metarecord.Config{ResourceType: int8(metaimage.ResourceBroker), Name: "a." + value, Value: &value}
}

// Node 1 has a batch of epoch 2 that was never committed. It then installs a snapshot, and receives the next batch.
func TestImagesMatchTheCommittedLog(t *testing.T) {
	l := NewLog()
	write := func(node int32, offset int64, epoch int32, value string) {
		raw, err := metarecord.EncodeBatch(metarecord.Batch{BaseOffset: offset, Epoch: epoch, Records: []metarecord.Record{setting(value)}}, 0)
		if err != nil {
			t.Fatal(err)
		}
		l.add(node, uint64(epoch), append(raftmeta.AppendEntry(nil, uint64(epoch), offset), raw...))
	}
	write(1, 0, 2, "lost")
	write(2, 0, 1, "first")
	write(1, 1, 3, "second")
	write(2, 1, 3, "second")
	for name, c := range map[string]struct {
		offset int64
		values []string
		valid  bool
	}{
		"all records":        {1, []string{"first", "second"}, true},
		"a missing record":   {1, []string{"first"}, false},
		"another record":     {1, []string{"first", "third"}, false},
		"an unknown offset":  {2, []string{"first", "second"}, false},
		"an additional item": {1, []string{"first", "second", "third"}, false},
	} {
		loader := metaimage.NewLoader("")
		for _, value := range c.values {
			err := loader.Add(setting(value))
			if err != nil {
				t.Fatal(err)
			}
		}
		img := loader.Image(c.offset, 3)
		err := l.Check(img)
		if (err == nil) != c.valid {
			t.Errorf("%s: %v", name, err)
		}
		l.Pack()
		steps := l.Between(-1, img)
		if c.valid && (len(steps) != 2 || steps[0].Epoch() != 1) {
			t.Errorf("%s: the %d steps are not those of the committed log", name, len(steps))
		}
	}
}

// The flag decides which partition coordinates each group.
func TestTopicsDifferInTheirHash(t *testing.T) {
	image := func(kafkaHash bool) *metaimage.Image {
		loader := metaimage.NewLoader("")
		err := loader.Add(&metarecord.Topic{Name: kafka.OffsetsTopicName, TopicID: kafka.UUID{1}, KafkaHash: kafkaHash})
		if err != nil {
			t.Fatal(err)
		}
		return loader.Image(0, 1)
	}
	for _, kafkaHash := range []bool{false, true} {
		err := compare(image(kafkaHash), image(true))
		if (err == nil) != kafkaHash {
			t.Errorf("KafkaHash %t: %v", kafkaHash, err)
		}
	}
}

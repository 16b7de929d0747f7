package controller

import (
	"slices"
	"testing"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
)

// objectStore returns the record that gives a cluster an object store.
func objectStore() metarecord.Record {
	return &metarecord.NoOp{Entries: []metarecord.Entry{{Key: metaimage.EntryStoreID, Version: 1, Value: []byte("store")}}}
}

// TestEnableTiering checks the conditions for tiered storage, for a new and for an existing topic.
func TestEnableTiering(t *testing.T) {
	for _, c := range []struct {
		name, topic, cleanup string
		store                bool
		want                 kafka.ErrorCode
	}{
		{"allowed", "orders", "delete", true, kafka.ErrNone},
		{"no object store", "orders", "delete", false, kafka.ErrInvalidConfig},
		{"compacted", "orders", "compact,delete", true, kafka.ErrInvalidConfig},
		{"internal topic", kafka.OffsetsTopicName, "delete", true, kafka.ErrInvalidConfig},
	} {
		t.Run(c.name, func(t *testing.T) {
			var log []metarecord.Record
			if c.store {
				log = append(log, objectStore())
			}
			newFixture(t, log...).create(c.want, requestedTopic(c.topic, 1, 1, "cleanup.policy="+c.cleanup, configTiered+"=true"))

			f := newFixture(t, log...)
			f.create(kafka.ErrNone, requestedTopic(c.topic, 1, 1, "cleanup.policy="+c.cleanup))
			f.alter(c.want, metaimage.Resource{Type: metaimage.ResourceTopic, Name: c.topic}, configTiered+"=true")
		})
	}
}

// TestChangeTieredTopic checks that tiered storage can be disabled only together with the deletion
// of the remote data. Every partition then gets an empty root with the next sequence number.
func TestChangeTieredTopic(t *testing.T) {
	root := tieredRoot(3)
	f := newFixture(t, slices.Concat(ordersTopic(healthyPartition(), healthyPartition()), ordersConfigs(configTiered+"=true"),
		[]metarecord.Record{objectStore(), rootRecord(&root)})...)
	f.alter(kafka.ErrInvalidConfig, ordersResource, "cleanup.policy=compact")
	f.alter(kafka.ErrInvalidConfig, ordersResource, configTiered+"=false")
	f.alter(kafka.ErrInvalidConfig, ordersResource, "-"+configTiered)
	f.alter(kafka.ErrNone, ordersResource, configDeleteOnDisable+"=true")
	if got := f.orders(0).Root; !got.Tiered || got.Sequence != 3 {
		t.Fatalf("the root changed while the topic is tiered: %+v", got)
	}
	f.alter(kafka.ErrNone, ordersResource, configTiered+"=false")
	for id, sequence := range []int64{4, 1} {
		if got := f.orders(int32(id)).Root; got == nil || got.Tiered || !got.Empty() || got.Sequence != sequence {
			t.Errorf("partition %d has the root %+v, want an empty root with the sequence number %d", id, got, sequence)
		}
	}
	for _, late := range []metarecord.Root{tieredRoot(4), tieredRoot(5)} {
		if codes := f.propose(kafka.ErrNone, 1, fixtureBrokerEpoch, metarecord.NoOp{Roots: []metarecord.Root{late}}); codes[0] == kafka.ErrNone {
			t.Errorf("an upload with the sequence number %d was committed after tiered storage was disabled", late.Sequence)
		}
	}
}

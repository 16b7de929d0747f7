package controller

import (
	"slices"
	"strings"
	"testing"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/internal/protocol/zones"
)

func TestStorePathIsRejectedWithItsCause(t *testing.T) {
	const storePath = zones.PathProperty + "=store"
	store := []metarecord.Record{&metarecord.NoOp{Entries: []metarecord.Entry{{Key: metaimage.EntryStoreID, Version: 1, Value: []byte("id")}}}}
	complete := slices.Concat(rackedBrokers(), store)
	for _, c := range []struct {
		records []metarecord.Record
		cause   string
	}{
		{rackedBrokers(), "moldau.store.url"},
		{slices.Concat(rackedBrokers()[:3], store), "broker 4 has none"},
	} {
		f := newFixture(t, slices.Concat(c.records, ordersTopic(healthyPartition()))...)
		f.alter(kafka.ErrInvalidConfig, ordersResource, storePath)
		message := f.create(kafka.ErrInvalidConfig, requestedTopic("new", 1, 1, storePath)).Topics[0].ErrorMessage
		if !strings.Contains(*message, c.cause) {
			t.Errorf("the message %q does not contain %q", *message, c.cause)
		}
	}
	f := newFixture(t, slices.Concat(complete, ordersTopic(healthyPartition()))...)
	f.create(kafka.ErrInvalidConfig, requestedTopic(kafka.OffsetsTopicName, 1, 1, storePath))
	f.create(kafka.ErrNone, requestedTopic("new", 1, 1, storePath))
	f.alter(kafka.ErrNone, ordersResource, storePath)
	f.commit([]metarecord.Record{brokerRecord(5, false)}) // it has no rack
	f.alter(kafka.ErrNone, ordersResource, "retention.ms=1")
}

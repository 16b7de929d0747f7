package actor

import (
	"testing"

	"github.com/moldau/moldau/broker/metadata/metarecord"
)

func TestIDsLeft(t *testing.T) {
	for _, c := range []struct {
		record metarecord.Record
		want   int64
	}{
		{&metarecord.ProducerIDs{BrokerID: 3, BrokerEpoch: 70, NextProducerID: 5000}, 5000},
		{&metarecord.RemoveTopic{}, -1},
	} {
		value := metarecord.Encode(nil, c.record, 0)
		if got := idsLeft(value); got != c.want {
			t.Errorf("%x: %d, want %d", value, got, c.want)
		}
	}
}

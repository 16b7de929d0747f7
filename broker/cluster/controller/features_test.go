package controller

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
)

// TestUpdateFeatures checks that the updates of a request succeed or fail together. The cluster
// starts with share.version 1 and transaction.version 0, and one broker supports transaction.version
// only up to 1.
func TestUpdateFeatures(t *testing.T) {
	type updates = []kmsg.UpdateFeaturesRequestFeatureUpdate
	const share, txn, invalid = metaimage.FeatureShareVersion, metaimage.FeatureTransactionVersion, kafka.ErrInvalidUpdateVersion
	update := func(name string, level int16, typ int8) kmsg.UpdateFeaturesRequestFeatureUpdate {
		return kmsg.UpdateFeaturesRequestFeatureUpdate{Feature: name, MaxVersionLevel: level, UpgradeType: typ}
	}
	for _, c := range []struct {
		name       string
		req        kmsg.UpdateFeaturesRequest
		updates    updates
		want       kafka.ErrorCode
		share, txn int16
	}{
		{"two features", kmsg.UpdateFeaturesRequest{Version: 2}, updates{update(share, 2, 1), update(txn, 1, 1)}, kafka.ErrNone, 2, 1},
		{"validate only", kmsg.UpdateFeaturesRequest{Version: 2, ValidateOnly: true}, updates{update(share, 2, 1)}, kafka.ErrNone, 1, 0},
		{"unsafe downgrade", kmsg.UpdateFeaturesRequest{Version: 1}, updates{update(share, 0, 3)}, kafka.ErrNone, 0, 0},
		{"downgrade to a higher level", kmsg.UpdateFeaturesRequest{Version: 1}, updates{update(share, 2, 2)}, invalid, 1, 0},
		{"unsupported by a broker", kmsg.UpdateFeaturesRequest{Version: 2}, updates{update(share, 2, 1), update(txn, 2, 1)}, invalid, 1, 0},
		{"unknown feature", kmsg.UpdateFeaturesRequest{Version: 2}, updates{update("unknown", 1, 1), update(share, 2, 1)}, invalid, 1, 0},
		{"negative level", kmsg.UpdateFeaturesRequest{Version: 2}, updates{update(share, -1, 2)}, invalid, 1, 0},
		{"unknown upgrade type", kmsg.UpdateFeaturesRequest{Version: 1}, updates{update(share, 2, 0)}, invalid, 1, 0},
		{"version 0 upgrade", kmsg.UpdateFeaturesRequest{}, updates{update(share, 2, 0)}, kafka.ErrNone, 2, 0},
		{"version 0 downgrade", kmsg.UpdateFeaturesRequest{}, updates{{Feature: share, AllowDowngrade: true}}, kafka.ErrNone, 0, 0},
		{"version 0 downgrade without the flag", kmsg.UpdateFeaturesRequest{}, updates{{Feature: share}}, invalid, 1, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			log := []metarecord.Record{&metarecord.FeatureLevel{Name: share, FeatureLevel: 1}}
			for id, txnMax := range []int16{2, 1, 2, 2} {
				b := brokerRecord(int32(id+1), false)
				b.Features = []metarecord.BrokerFeature{{Name: share, MaxSupportedVersion: 2}, {Name: txn, MaxSupportedVersion: txnMax}}
				log = append(log, b)
			}
			f := newFixture(t, log...)
			c.req.FeatureUpdates = c.updates
			d := f.Handle(f.now, &c.req)
			reply := d.Reply.(*kmsg.UpdateFeaturesResponse)
			f.check(d, reply.ErrorCode, reply.ErrorMessage, c.want)
			if img := f.Image(); img.Feature(share) != c.share || img.Feature(txn) != c.txn {
				t.Errorf("the levels are %d and %d, want %d and %d", img.Feature(share), img.Feature(txn), c.share, c.txn)
			}
		})
	}
}

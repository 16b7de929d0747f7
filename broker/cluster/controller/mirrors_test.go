package controller

import (
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/internal/protocol/mirrorapi"
)

// mirrorConfigs expands a list of mirror properties that omits their common prefix.
func mirrorConfigs(list string) (configs []string) {
	for _, c := range strings.Fields(list) {
		configs = append(configs, mirrorapi.ConfigPrefix+c)
	}
	return configs
}

// newMirrorFixture returns a fixture in which the topic "orders" has the given mirror properties
// and two partitions. Partition 0 has tiered records below offset 100.
func newMirrorFixture(t *testing.T, configs string) *fixture {
	t.Helper()
	root := tieredRoot(1)
	return newFixture(t, slices.Concat(ordersTopic(healthyPartition(), healthyPartition()), ordersConfigs(mirrorConfigs(configs)...),
		[]metarecord.Record{rootRecord(&root)})...)
}

func TestCreateMirrorTopic(t *testing.T) {
	for _, c := range []struct {
		topic, configs string
		want           kafka.ErrorCode
	}{
		{"orders", "state=starting source=a/b/1", kafka.ErrNone},
		{"orders", "state=following source=a/b/1", kafka.ErrInvalidConfig},
		{"orders", "state=unknown", kafka.ErrInvalidConfig},
		{"orders", "state=starting ends=1", kafka.ErrInvalidConfig},
		{"orders", "state=starting rewind=0:0:0", kafka.ErrInvalidConfig},
		{kafka.OffsetsTopicName, "state=starting", kafka.ErrInvalidConfig},
	} {
		t.Run(c.topic+" "+c.configs, func(t *testing.T) {
			newFixture(t).create(c.want, requestedTopic(c.topic, 1, 1, mirrorConfigs(c.configs)...))
		})
	}
}

func TestMirrorsWaitForAllNodes(t *testing.T) {
	f := newFixtureAt(t, metaimage.LevelMirrors-1, ordersTopic(healthyPartition())...)
	f.create(kafka.ErrInvalidConfig, requestedTopic("new", 1, 1, mirrorConfigs("state=starting")...))
	f.alter(kafka.ErrInvalidConfig, ordersResource, mirrorConfigs("state=reversing")...)
}

// TestChangeMirrorTopic checks the state changes of ADR 0051, and when the other properties may
// change.
func TestChangeMirrorTopic(t *testing.T) {
	for _, c := range []struct {
		before, edits string
		want          kafka.ErrorCode
	}{
		{"state=starting", "state=following", kafka.ErrNone},
		{"state=following", "state=stopping", kafka.ErrNone},
		{"state=stopping", "state=promoted ends=1,2", kafka.ErrNone},
		{"state=promoted source=a/b/1", "state=reversing source=c/d/2", kafka.ErrNone},
		{"state=reversing source=a/b/1", "state=following source=c/d/2", kafka.ErrNone},
		{"state=promoted ends=1,2 rewind=0:100:4", "state= ends= rewind=", kafka.ErrNone},

		{"", "state=following", kafka.ErrInvalidConfig},
		{"state=following", "state=", kafka.ErrInvalidConfig},
		{"state=following", "state=promoted", kafka.ErrInvalidConfig},
		{"state=stopping", "state=following", kafka.ErrInvalidConfig},
		{"state=promoted", "state=following", kafka.ErrInvalidConfig},
		{"state=following source=a/b/1", "source=c/d/2", kafka.ErrInvalidConfig},
		{"state=stopping ends=1,2", "ends=2,3", kafka.ErrInvalidConfig},
		{"state=following", "rewind=1:0:5", kafka.ErrInvalidConfig},
		{"state=following rewind=1:0:4", "rewind=", kafka.ErrInvalidConfig},
	} {
		t.Run(c.before+" to "+c.edits, func(t *testing.T) {
			f := newMirrorFixture(t, c.before)
			if records := f.alter(c.want, ordersResource, mirrorConfigs(c.edits)...); c.want == kafka.ErrNone && len(records) != len(mirrorConfigs(c.edits)) {
				t.Errorf("wrote %d records, want one for each property", len(records))
			}
		})
	}
}

// TestRewindMirrorTopic checks that a truncation starts a new leader epoch in the same decision. A
// rewind has the form partition:offset:epoch.
func TestRewindMirrorTopic(t *testing.T) {
	for _, c := range []struct {
		name, before, after string
		want                kafka.ErrorCode
		epochs              [2]int32
	}{
		{"one partition", "", "1:0:5", kafka.ErrNone, [2]int32{5, 6}},
		{"to the end of the tiered records", "", "0:100:5,1:0:5", kafka.ErrNone, [2]int32{6, 6}},
		{"earlier rewind is not repeated", "0:100:4", "0:100:4,1:0:5", kafka.ErrNone, [2]int32{5, 6}},
		{"into the tiered records", "", "0:99:5", kafka.ErrInvalidConfig, [2]int32{5, 5}},
		{"stale epoch", "", "0:100:5,1:0:4", kafka.ErrFencedLeaderEpoch, [2]int32{5, 5}},
		{"unknown partition", "", "2:0:5", kafka.ErrFencedLeaderEpoch, [2]int32{5, 5}},
		{"malformed", "", "1:0", kafka.ErrInvalidConfig, [2]int32{5, 5}},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := newMirrorFixture(t, "state=reversing rewind="+c.before)
			f.alter(c.want, ordersResource, mirrorConfigs("rewind="+c.after)...)
			for id, epoch := range c.epochs {
				if p := f.orders(int32(id)); p.LeaderEpoch != epoch || p.Leader != 1 || len(p.ISR) != 3 {
					t.Errorf("partition %d: leader %d in epoch %d with the ISR %v, want leader 1 in epoch %d with a full ISR", id, p.Leader, p.LeaderEpoch, p.ISR, epoch)
				}
			}
		})
	}
}

// A broker of version 0.3.0 would serve the consumers of an unfinished restore.
func TestRestoreExcludesOlderBrokers(t *testing.T) {
	const restore = "state=starting source=" + mirrorapi.BackupSource + "/b/1"
	for level, want := range map[metaimage.Level]struct{ create, register kafka.ErrorCode }{
		metaimage.LevelTopicRestores - 1: {kafka.ErrInvalidConfig, kafka.ErrUnsupportedVersion},
		metaimage.LevelTopicRestores:     {kafka.ErrNone, kafka.ErrNone},
	} {
		var brokers []metarecord.Record
		for id := int32(1); id <= 4; id++ {
			b := brokerRecord(id, id == 4)
			b.Features = []metarecord.BrokerFeature{{Name: metaimage.FeatureLevels, MaxSupportedVersion: int16(metaimage.LevelNewest)}}
			if b.Fenced {
				b.Features[0].MaxSupportedVersion = int16(level)
			}
			brokers = append(brokers, b)
		}
		f := newFixtureAt(t, metaimage.LevelMirrors, brokers...)
		req := &kmsg.BrokerRegistrationRequest{
			BrokerID: 5, Listeners: make([]kmsg.BrokerRegistrationRequestListener, 1),
			Features: []kmsg.BrokerRegistrationRequestFeature{
				{Name: metaimage.FeatureMetadataVersion, MaxSupportedVersion: level.MetadataVersion()},
				{Name: metaimage.FeatureLevels, MaxSupportedVersion: int16(level)},
			},
		}
		if got := f.checkRegistration(req, nil); got != kafka.ErrNone {
			t.Errorf("level %d: the registration without a restore returns %s", level, got.Name())
		}
		f.create(want.create, requestedTopic("new", 1, 1, mirrorConfigs(restore)...))
		if got := newMirrorFixture(t, restore).checkRegistration(req, nil); got != want.register {
			t.Errorf("level %d: the registration during a restore returns %s", level, got.Name())
		}
	}
}

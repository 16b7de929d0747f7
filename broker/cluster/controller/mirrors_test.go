package controller

import (
	"slices"
	"strings"
	"testing"

	"github.com/moldau/moldau/broker/kafka"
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

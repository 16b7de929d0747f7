package policy_test

import (
	"slices"
	"testing"

	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/remote/tier/policy"
	"github.com/moldau/moldau/broker/storage/seglog"
)

// threeSegments has the offsets 0 to 24, of which none is uploaded. The segments are 900, 500 and
// 100 ms old.
func threeSegments(lastStable int64) *policy.Log {
	return &policy.Log{
		Root: &metarecord.Root{Tiered: true}, LastStable: lastStable, HighWatermark: 25, End: 25, Wall: 1000,
		Segments:        []seglog.Segment{{Base: 0, Size: 100, MaxTimestamp: 100}, {Base: 10, Size: 100, MaxTimestamp: 500}, {Base: 20, Size: 50, MaxTimestamp: 900}},
		LocalTimestamps: []int64{100, 500, 900},
	}
}

func TestUploads(t *testing.T) {
	for _, c := range []struct {
		name            string
		lastStable      int64
		set             policy.Settings
		overdue, urgent bool
		want            []int64
	}{
		{name: "closed segments", lastStable: 25, set: policy.Settings{LocalRetentionMs: -1}, want: []int64{10, 20}},
		{name: "open transaction", lastStable: 15, set: policy.Settings{LocalRetentionMs: -1}, want: []int64{10}},
		{name: "overdue", lastStable: 22, set: policy.Settings{LocalRetentionMs: -1}, overdue: true, want: []int64{10, 20, 22}},
		{name: "expired active segment", lastStable: 25, set: policy.Settings{LocalRetentionMs: 50}, want: []int64{10, 20, 25}},
		{name: "lag in time", lastStable: 25, set: policy.Settings{LocalRetentionMs: -1, CopyLagMs: 600, CopyLagBytes: -1}, want: []int64{10}},
		{name: "lag in bytes", lastStable: 25, set: policy.Settings{LocalRetentionMs: -1, CopyLagMs: -1, CopyLagBytes: 150}, want: []int64{10}},
		{name: "full disk", lastStable: 25, set: policy.Settings{LocalRetentionMs: -1, CopyLagMs: 5000, CopyLagBytes: -1}, urgent: true, want: []int64{10, 20}},
		{name: "read-only", lastStable: 25, set: policy.Settings{CopyDisable: true}, overdue: true, urgent: true},
	} {
		if got := policy.Uploads(threeSegments(c.lastStable), &c.set, c.overdue, c.urgent); !slices.Equal(got, c.want) {
			t.Errorf("%s: objects end at %v, want %v", c.name, got, c.want)
		}
	}
}

// A future timestamp delays no upload, but it does protect its records from retention.
func TestFutureTimestamp(t *testing.T) {
	l := threeSegments(25)
	l.Segments[0].MaxTimestamp = 1_000_000
	set := policy.Settings{RetentionMs: 50, RetentionBytes: -1, LocalRetentionMs: 50, CopyLagMs: 50, CopyLagBytes: -1}
	if got := policy.Uploads(l, &set, false, false); !slices.Equal(got, []int64{10, 20, 25}) {
		t.Errorf("objects end at %v, want one for each segment", got)
	}
	if got := policy.StartWithoutStore(l, &set); got != 0 {
		t.Errorf("the log starts at %d, want 0", got)
	}
}

func TestRetentionWithoutStore(t *testing.T) {
	for _, c := range []struct{ ms, bytes, want int64 }{{-1, -1, 0}, {600, -1, 10}, {50, -1, 25}, {-1, 151, 0}, {-1, 150, 10}} {
		if got := policy.StartWithoutStore(threeSegments(25), &policy.Settings{RetentionMs: c.ms, RetentionBytes: c.bytes}); got != c.want {
			t.Errorf("retention of %d ms and %d bytes: start %d, want %d", c.ms, c.bytes, got, c.want)
		}
	}
}

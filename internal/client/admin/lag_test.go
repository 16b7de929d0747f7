package admin

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/moldau/moldau/internal/client/admin/groupinfo"
)

func TestLagWithoutALeaderIsUnknown(t *testing.T) {
	g := &groupinfo.Group{Offsets: kadm.OffsetResponses{}}
	for p := range int32(3) {
		g.Offsets.Add(kadm.OffsetResponse{Offset: kadm.Offset{Topic: "t", Partition: p, At: 1}})
	}
	got := groupWithLag(g, &logs{ends: kadm.ListedOffsets{"t": {0: {Err: kerr.LeaderNotAvailable}, 2: {Offset: 3}}}})
	for _, o := range got.Offsets[:2] {
		if o.Lag != nil || o.LogEndOffset != nil || o.Error != "LEADER_NOT_AVAILABLE" {
			t.Errorf("a partition without an end offset has %+v", o)
		}
	}
	if got.Lag != nil || *got.Offsets[2].Lag != 2 {
		t.Errorf("got the total %v and the lag %d, want no total and 2", got.Lag, *got.Offsets[2].Lag)
	}
}

package replica

import (
	"testing"

	"github.com/moldau/moldau/broker/storage/seglog"
)

// The leader sends each high watermark once, so a follower must adopt it even while it rolls a segment.
func TestHighWatermarkArrivesDuringARoll(t *testing.T) {
	segment := seglog.EmptySegment(0, 0)
	segment.Size = 5 * memBytes
	cfg := testConfig()
	cfg.NodeID = 2
	f := New(cfg, seglog.State{
		End: 5, HighWatermark: 4, Segments: []seglog.Segment{segment}, Evidence: seglog.Evidence{Clean: true, LastEpoch: NoEpoch, End: 5},
	})
	var ready Ready
	f.Apply(Times{}, Role{Leader: 1, LeaderEpoch: 2, PartitionEpoch: 2, ISR: []int32{1, 2}, Replicas: []int32{1, 2}, BrokerEpochs: []int64{10, 20}, MinISR: 1}, &ready)
	ask, _ := f.NextAsk()
	f.CloseActive(Times{}, &ready)
	if _, asks := f.NextAsk(); asks {
		t.Fatal("the roll is not outstanding")
	}
	f.Fetched(Times{}, Answer{Ask: ask, HighWatermark: 5, Diverging: EpochEnd{Epoch: NoEpoch, Offset: -1}}, &ready)
	if f.hw != 5 {
		t.Errorf("the high watermark is %d, want 5", f.hw)
	}
}

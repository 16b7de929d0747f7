package quota

import (
	"testing"
	"time"

	"github.com/moldau/moldau/clock"
)

func TestArrival(t *testing.T) {
	var a Arrival
	if a.Near(0, 0, time.Second) {
		t.Error("a follower without a response is near")
	}
	for _, step := range []struct {
		ms, highWatermark, next int64
		near                    bool
	}{
		{0, 100, 10, false},
		{5000, 150, 100, false}, // reaching the first high watermark took too long
		{5400, 160, 140, false},
		{5800, 170, 150, true},
		{6100, 500, 160, false}, // a burst of writes
		{9000, 500, 500, true},
	} {
		now := clock.Mono(0).Add(time.Duration(step.ms) * time.Millisecond)
		if a.Responded(step.highWatermark, now); a.Near(step.next, now, time.Second) != step.near {
			t.Errorf("%+v: got the opposite", step)
		}
	}
}

package status

import (
	"fmt"
	"testing"
	"time"

	"github.com/moldau/moldau/clock"
)

func TestSmallBatches(t *testing.T) {
	var s SmallBatches
	for _, step := range []struct {
		at     time.Duration
		totals batchTotals
		want   string
	}{
		{0, batchTotals{100, 100}, "map[]"},
		{30 * time.Second, batchTotals{700, 700}, "map[]"},
		{time.Minute, batchTotals{1300, 1300}, "map[t:20]"},
		{80 * time.Second, batchTotals{1700, 1700}, "map[t:20]"},
		{2 * time.Minute, batchTotals{1800, 100 << 20}, "map[]"},
		{3 * time.Minute, batchTotals{1, 1}, "map[]"},
	} {
		got := fmt.Sprint(s.rates(clock.Mono(0).Add(step.at), map[string]batchTotals{"t": step.totals}))
		if got != step.want {
			t.Errorf("after %v: got %s, want %s", step.at, got, step.want)
		}
	}
}

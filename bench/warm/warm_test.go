package warm

import (
	"strings"
	"testing"
	"time"
)

func TestSettled(t *testing.T) {
	for _, c := range []struct {
		name  string
		costs []float64
		want  bool
	}{
		{"no windows", nil, false},
		{"too few windows", []float64{2, 2, 2}, false},
		{"flat", []float64{2, 2, 2, 2}, true},
		{"falling", []float64{30, 12, 8, 6, 5}, false},
		{"small gains add up", []float64{10, 9.8, 9.6, 9.4}, false},
		{"noise hides the trend", []float64{30, 8, 6, 9, 9}, false},
		{"noise around the floor", []float64{30, 8, 6, 7, 5.9, 6.5}, true},
	} {
		if got := Settled(c.costs); got != c.want {
			t.Errorf("%s: got %v", c.name, got)
		}
	}
}

// Each step takes five seconds, and its cost falls to a floor.
func TestRunRespectsLimits(t *testing.T) {
	for _, c := range []struct {
		falling int // the number of steps above the floor
		want    string
	}{
		{0, "converged after 1m0s"},
		{20, "converged after 2m20s"},
		{50, "NOT CONVERGED (raise -warm-max) after 3m0s"},
	} {
		var now time.Time
		left := c.falling
		r, err := Plan{Min: time.Minute, Max: 3 * time.Minute}.run(func() time.Time { return now }, func() (float64, float64, error) {
			now = now.Add(5 * time.Second)
			left--
			return float64(1 + max(0, left+1)), 1, nil
		})
		if err != nil || !strings.HasPrefix(r.String(), c.want) {
			t.Errorf("%d steps: got %q and %v, want %q", c.falling, r, err, c.want)
		}
	}
}

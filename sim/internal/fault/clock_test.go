package fault

import (
	"testing"
	"time"
)

func TestEarliest(t *testing.T) {
	const timeout = 2200 * time.Millisecond
	var calm Swarm
	for _, f := range clockFaults() {
		want := map[string]time.Duration{"clock-jump": timeout, "clock-drift": 2 * time.Second, "clock-coarse": 2100 * time.Millisecond}[f.Name]
		got := calm.With(f).Earliest(timeout)
		if got != want {
			t.Errorf("%s: got %v, want %v", f.Name, got, want)
		}
	}
}

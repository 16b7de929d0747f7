package patience

import (
	"testing"
	"time"

	"github.com/moldau/moldau/clock"
)

const ms = time.Millisecond

func TestTimeout(t *testing.T) {
	timeout := Timeout{Min: 250 * ms, Max: 4000 * ms}
	now := clock.Mono(time.Hour)
	for _, step := range []struct {
		name  string
		after time.Duration
		do    func()
		want  time.Duration
	}{
		{"one slow sample", 0, func() { timeout.Observe(now, 900*ms) }, 250 * ms},
		{"another, much later", time.Minute, func() { timeout.Observe(now, 900*ms) }, 250 * ms},
		{"an outage", 0, func() { timeout.Observe(now, 5000*ms) }, 250 * ms},
		{"a second slow sample", time.Second, func() { timeout.Observe(now, 300*ms) }, 600 * ms},
		{"a failure", time.Second, func() { timeout.Failed(now) }, 1200 * ms},
		{"a shorter need", time.Second, func() { timeout.Needed(now, 200*ms) }, 1200 * ms},
		{"the limit", 0, func() { timeout.Needed(now, 3000*ms) }, 4000 * ms},
		{"the hold", 16 * time.Second, func() {}, 4000 * ms},
		{"it shortens", 8 * time.Second, func() {}, 3000 * ms},
		{"down to the minimum", time.Minute, func() {}, 250 * ms},
	} {
		now = now.Add(step.after)
		step.do()
		if got := timeout.At(now); got != step.want {
			t.Fatalf("%s: got %v, want %v", step.name, got, step.want)
		}
	}
}

func TestConfiguredTimeoutAboveTheLimitStays(t *testing.T) {
	timeout := Timeout{Min: 9000 * ms, Max: 4000 * ms}
	timeout.Failed(0)
	if got := timeout.At(0); got != timeout.Min {
		t.Errorf("got %v", got)
	}
}

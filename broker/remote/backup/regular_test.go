package backup

import (
	"testing"
	"time"
)

func TestFailedVerificationIsRepeatedSoon(t *testing.T) {
	const interval = 10 * time.Minute
	for failures, want := range map[int]time.Duration{0: interval, 1: 10 * time.Second, 3: 40 * time.Second, 7: interval, 1000: interval} {
		got := verifyPause(interval, failures)
		if got != want {
			t.Errorf("after %d failures, the pause is %v, want %v", failures, got, want)
		}
	}
}

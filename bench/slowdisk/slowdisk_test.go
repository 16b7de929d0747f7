package slowdisk

import (
	"testing"
	"time"
)

// A second's worth of writes takes a second, even with flushes in between. Idle time saves only the
// burst.
func TestBandwidth(t *testing.T) {
	var b bandwidth
	now := time.Unix(0, 0)
	for _, flush := range []time.Duration{0, SyncLatency} {
		now = now.Add(time.Hour)
		began := now
		for range 500 {
			now = now.Add(b.delay(now, BytesPerSecond/500) + flush)
		}
		if got, want := now.Sub(began), time.Second-burst+flush; got != want {
			t.Errorf("with flushes of %s: took %s, want %s", flush, got, want)
		}
	}
}

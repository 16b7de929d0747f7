package broker

import (
	"testing"

	"github.com/moldau/moldau/broker/storage/seglog/logdir"
	"github.com/moldau/moldau/internal/simhook/tune"
)

func TestTuningKeepsTheShareOfTheOpenFileLimit(t *testing.T) {
	for tuned, want := range map[int]int{0: 128, 8: 8} {
		tuning := tune.Params{HandlesMax: tuned}
		if got := tunedDisk(&tuning, logdir.Config{HandlesMax: 128}).HandlesMax; got != want {
			t.Errorf("tuned to %d: %d handles, want %d", tuned, got, want)
		}
	}
}

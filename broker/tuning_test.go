package broker

import (
	"testing"

	"github.com/moldau/moldau/broker/storage/seglog/logdir"
)

func TestTuningKeepsTheShareOfTheOpenFileLimit(t *testing.T) {
	for tuned, want := range map[int]int{0: 128, 8: 8} {
		tuning := Tuning{HandlesMax: tuned}
		if got := tuning.disk(logdir.Config{HandlesMax: 128}).HandlesMax; got != want {
			t.Errorf("tuned to %d: %d handles, want %d", tuned, got, want)
		}
	}
}

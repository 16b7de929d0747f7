package harness

import (
	"github.com/moldau/moldau/clock/simclock"
	"github.com/moldau/moldau/sim/internal/logmodel"
)

// exerciseEngine runs episodes of package logmodel and reports their first violation.
func (r *run) exerciseEngine(seed uint64, episodes int, stop <-chan struct{}) {
	if err := logmodel.Run(logmodel.Config{Seed: seed, Episodes: episodes, Clock: simclock.New(r.meter, nil).Boot(nil), Stop: stop}); err != nil {
		r.falseBelief("storage-engine", err.Error())
	}
}

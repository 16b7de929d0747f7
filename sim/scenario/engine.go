package scenario

import (
	"time"

	"github.com/moldau/moldau/clock/simclock"
	"github.com/moldau/moldau/sim/internal/logmodel"
	"github.com/moldau/moldau/sim/workload"
)

// storageEngine runs package logmodel. Its node and its client only give the run a history.
func storageEngine() Scenario {
	return Scenario{
		Name: "storage-engine", Weight: 9,
		About: "the storage engine runs without a broker, under random operations, crashes, I/O errors and damaged files: " +
			"its files, reads and recoveries match a model",
		Plan: func(d *Draw) Plan {
			seed, episodes := d.Rand.Uint64(), max(1, int(d.Duration/time.Second))
			return Plan{
				Nodes: oneNode(d.Rand), Topics: synced(d.Rand, 1), Net: lan(d.Rand), modelOnly: true,
				Clients: func(topics []*workload.Topic) []workload.Actor {
					producer := idempotent(d.Rand, topics)
					producer.Every, producer.ValueBytes = time.Second, 16
					return []workload.Actor{producer}
				},
				Script: func(s *Stage) { s.engine(seed, episodes) },
			}
		},
	}
}

// exerciseEngine runs episodes of package logmodel and reports their first violation.
func (r *run) exerciseEngine(seed uint64, episodes int, stop <-chan struct{}) {
	if err := logmodel.Run(logmodel.Config{Seed: seed, Episodes: episodes, Clock: simclock.New(r.meter, nil).Boot(nil), Stop: stop}); err != nil {
		r.falseBelief("storage-engine", err.Error())
	}
}

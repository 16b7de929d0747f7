package storage

import (
	"time"

	"github.com/moldau/moldau/sim/internal/draws"
	"github.com/moldau/moldau/sim/internal/harness"
)

// StorageEngine runs package logmodel. Its node and its client only give the run a history.
func StorageEngine() harness.Scenario {
	return harness.Scenario{
		Name: "storage-engine", Weight: 7,
		About: "the storage engine runs without a broker, under random operations, crashes, I/O errors and damaged files: " +
			"its files, reads and recoveries match a model",
		Plan: func(d *harness.Draw) harness.Plan {
			seed, episodes := d.Rand.Uint64(), max(1, int(d.Duration/time.Second))
			return harness.Plan{
				Nodes: draws.OneNode(d.Rand), Topics: draws.SyncedTopics(d.Rand, 1), Net: draws.LAN(d.Rand), ModelOnly: true,
				Clients: draws.Clients(d.Rand, draws.SlowWriter),
				Script:  func(s *harness.Stage) { s.Engine(seed, episodes) },
			}
		},
	}
}

package storage

import (
	"slices"
	"time"

	"github.com/moldau/moldau/sim/internal/draws"
	"github.com/moldau/moldau/sim/internal/fault"
	"github.com/moldau/moldau/sim/internal/harness"
	"github.com/moldau/moldau/sim/internal/world"
)

// beyondFaults silently destroy the only copy of durable data.
var beyondFaults = [...]string{"disk-rot", "disk-lost-write", "disk-misdirect", "disk-replaced"}

// OnlyReplicaCorrupt injects disk faults that the guarantees of a single node do not cover. Weaker guarantees
// still apply: corrupt data is never accepted as valid, unaffected partitions lose nothing, and the
// node keeps serving.
func OnlyReplicaCorrupt() harness.Scenario {
	return harness.Scenario{
		Name:  "only-replica-corrupt",
		About: "the disk of the only replica corrupts, loses or misdirects writes, or is replaced with an empty one: the damage is detected, and nothing else is affected",
		Plan: func(d *harness.Draw) harness.Plan {
			topics := draws.Topics(d.Rand, 2)
			for i := range topics {
				topics[i].Partitions += 2
			}
			must := beyondFaults[d.Rand.IntN(len(beyondFaults))]
			faults := fault.Draw(d.Streams.Stream("faults"), draws.Faults(slices.Concat(beyondFaults[:], []string{"kill", "power", "stop", "kill-at"})...), true)
			return harness.Plan{
				Nodes:  []world.NodeConfig{{ID: 1, LogDirs: []string{"d1", "d2"}, Settings: draws.Settings(d.Rand)}},
				Topics: topics, Net: draws.AnyNet(d.Rand), Resettle: draws.Settings, CopiesLostMax: 1,
				Faults:  faults.With(draws.FrequentFaults(10*time.Second, must)...).With(draws.Faults("kill")...),
				Clients: draws.Clients(d.Rand, draws.ClusterClients),
			}
		},
	}
}

package producers

import (
	"slices"
	"time"

	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/internal/draws"
	"github.com/moldau/moldau/sim/internal/harness"
	"github.com/moldau/moldau/sim/internal/workload"
)

// IdempotentRetries makes producers retry across crashes and lost responses. Each batch must be
// stored once and in order, and no producer state may be lost.
func IdempotentRetries() harness.Scenario {
	return harness.Scenario{
		Name:  "idempotent",
		About: "idempotent producers retry requests that got no response, across crashes, power loss and network faults",
		Plan: func(d *harness.Draw) harness.Plan {
			return harness.Plan{
				Nodes: draws.OneNode(d.Rand), Topics: draws.SyncedTopics(d.Rand, 1+d.Rand.IntN(2)), Net: draws.AnyNet(d.Rand), Resettle: draws.Settings,
				Faults: d.Swarm(slices.Concat(draws.ProcessFaults[:], draws.NetworkFaults[:])...).With(draws.Faults("net-lost-replies")...),
				Clients: func(topics []*actor.Topic) (actors []actor.Actor) {
					for range 3 {
						p := draws.IdempotentProducer(d.Rand, topics)
						p.KeepsID = true
						actors = append(actors, p)
					}
					return append(actors, draws.Consumer(d.Rand, topics), workload.IDTaker{Every: 2 * time.Second, Timeout: draws.ClientTimeout})
				},
			}
		},
	}
}

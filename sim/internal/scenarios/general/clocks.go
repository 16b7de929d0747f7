package general

import (
	"time"

	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/internal/draws"
	"github.com/moldau/moldau/sim/internal/harness"
	"github.com/moldau/moldau/sim/internal/workload"
)

// promptMax is the maximum response time if only clocks are faulty. It is below a client's timeout
// and above the wait that the client requests.
const promptMax = 2 * time.Second

// Clocks injects only clock faults while requests are waiting. Every timed wait must end, and
// promptly when it is due.
func Clocks() harness.Scenario {
	return harness.Scenario{
		Name:  "clocks",
		About: "the node's clocks jump, drift and stall while requests wait: no response is late",
		Plan: func(d *harness.Draw) harness.Plan {
			return harness.Plan{
				Nodes: draws.GroupNode(d.Rand), Topics: draws.Topics(d.Rand, 2), Net: draws.AnyNet(d.Rand), Settle: true, Prompt: promptMax,
				Faults: d.Swarm("clock-drift", "clock-coarse", "net-fragments").With(draws.FrequentFaults(2*time.Second, "clock-jump")...),
				Clients: func(topics []*actor.Topic) []actor.Actor {
					waits := draws.Consumer(d.Rand, topics)
					waits.MinBytes, waits.MaxBytes, waits.MaxWait = 64<<10, 128<<10, 500*time.Millisecond
					steady := draws.Member(d.Rand, "g", topics)
					steady.Deaths, steady.Leaves = 0, 0
					return []actor.Actor{
						draws.IdempotentProducer(d.Rand, topics), draws.PlainProducer(d.Rand, topics), waits, draws.SessionConsumer(d.Rand, topics), steady,
						workload.Admin{Topics: topics, Every: 2 * time.Second, Timeout: draws.ClientTimeout, Configs: true},
					}
				},
			}
		},
	}
}

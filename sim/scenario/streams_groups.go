package scenario

import (
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/moldau/moldau/sim/workload"
)

// streamsGroups moves the tasks of a streams group among members that come and go.
func streamsGroups() Scenario {
	return Scenario{
		Name: "streams-groups",
		About: "members of a streams group leave, die, pause and release tasks late while coordinators move: " +
			"no task has two owners, no zombie commits, and the group converges",
		Plan: preset(func(g *generator) {
			g.Topics = replicated(g.Rand, 1, 3, 2)
			g.Topics[0].Partitions = int32(2 + g.Rand.IntN(5))
			g.Faults = g.Faults.Without("disk-hang")
			g.set("leader.imbalance.check.interval.seconds", 2)
			g.runTasks(3 + g.Rand.IntN(3))
		}),
	}
}

// runTasks adds a streams group whose input is the first topic.
func (g *generator) runTasks(members int) {
	const session = 3 * time.Second
	standbys := g.Rand.IntN(3)
	g.timeGroups("streams", session, 500*time.Millisecond)
	g.set("group.streams.num.standby.replicas", standbys)
	g.set("group.streams.num.warmup.replicas", g.Rand.IntN(3))
	g.set("group.streams.initial.rebalance.delay.ms", OneOf(g.Rand, 0, 1000))
	g.set("group.streams.assignment.interval.ms", OneOf(g.Rand, 0, 500))
	g.Faults = g.Faults.Without("clock-drift", "clock-coarse") // a member's lease assumes that the clocks of the nodes do not run fast
	g.addClients(func(draw *rand.Rand, topics []*workload.Topic) (actors []workload.Actor) {
		for i := range members {
			thread := workload.StreamThread{
				Group: "app", Process: fmt.Sprint("p", draw.IntN(4)), Input: topics[0],
				Standbys: standbys, Session: session, Rebalance: 4 * time.Second, Timeout: time.Second,
			}
			if i == 0 {
				thread.InstanceID = "static"
			}
			actors = append(actors, thread)
		}
		return actors
	})
}

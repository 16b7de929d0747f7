package groups

import (
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/internal/draws"
	"github.com/moldau/moldau/sim/internal/harness"
	"github.com/moldau/moldau/sim/internal/workload"
)

// StreamsGroups moves the tasks of a streams group among members that come and go.
func StreamsGroups() harness.Scenario {
	return harness.Scenario{
		Name: "streams-groups",
		About: "members of a streams group leave, die, pause and release tasks late while coordinators move: " +
			"no task has two owners, no zombie commits, and the group converges",
		Plan: harness.Preset(func(g *harness.Generator) {
			g.Topics = draws.ReplicatedTopics(g.Rand, 1, 3, 2)
			g.Topics[0].Partitions = int32(2 + g.Rand.IntN(5))
			g.Set("leader.imbalance.check.interval.seconds", 2)
			RunTasks(g, 3+g.Rand.IntN(3))
		}),
	}
}

// RunTasks adds a streams group whose input is the first topic.
func RunTasks(g *harness.Generator, members int) {
	const session = 3 * time.Second
	standbys := g.Rand.IntN(3)
	g.TimeGroups("streams", session, 500*time.Millisecond)
	g.Set("group.streams.num.standby.replicas", standbys)
	g.Set("group.streams.num.warmup.replicas", g.Rand.IntN(3))
	g.Set("group.streams.initial.rebalance.delay.ms", draws.OneOf(g.Rand, 0, 1000))
	g.Set("group.streams.assignment.interval.ms", draws.OneOf(g.Rand, 0, 500))
	g.AddClients(func(draw *rand.Rand, topics []*actor.Topic) (actors []actor.Actor) {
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

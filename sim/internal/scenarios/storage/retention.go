package storage

import (
	"slices"
	"time"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/internal/draws"
	"github.com/moldau/moldau/sim/internal/harness"
	"github.com/moldau/moldau/sim/internal/workload"
)

// Retention deletes records while consumers read them.
func Retention() harness.Scenario {
	return harness.Scenario{
		Name:  "retention",
		About: "records are deleted by age, by size and on request while clients read them and clocks are wrong",
		Plan: func(d *harness.Draw) harness.Plan {
			nodes := draws.OneNode(d.Rand)
			nodes[0].Settings.Tuning.SegmentBytesMax = draws.OneOf[int64](d.Rand, 4<<10, 16<<10)
			nodes[0].Settings.Properties = append(nodes[0].Settings.Properties,
				config.Property{Name: "log.retention.check.interval.ms", Value: draws.OneOf(d.Rand, "300", "2000")})
			topics := draws.Topics(d.Rand, 2)
			for i := range topics {
				topics[i].RetentionMs = draws.OneOf[int64](d.Rand, -1, 6_000, 20_000)
				topics[i].RetentionBytes = draws.OneOf[int64](d.Rand, -1, 30_000, 100_000)
				topics[i].Configs = map[string]string{"file.delete.delay.ms": draws.OneOf(d.Rand, "0", "1000"), "segment.ms": draws.OneOf(d.Rand, "3000", "604800000")}
			}
			return harness.Plan{
				Nodes: nodes, Topics: topics, Net: draws.AnyNet(d.Rand),
				Faults: d.Swarm(slices.Concat(draws.ProcessFaults[:], draws.NetworkFaults[:], draws.ClockFaults[:])...).Without("resettle"),
				Clients: func(topics []*actor.Topic) []actor.Actor {
					return append(draws.WritersAndReader(d.Rand, topics), draws.SessionConsumer(d.Rand, topics),
						workload.Admin{Topics: topics, Every: 2 * time.Second, Timeout: draws.ClientTimeout, DeleteRecords: true})
				},
			}
		},
	}
}

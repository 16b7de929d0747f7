package general

import (
	"time"

	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/internal/draws"
	"github.com/moldau/moldau/sim/internal/fault"
	"github.com/moldau/moldau/sim/internal/harness"
	"github.com/moldau/moldau/sim/internal/records"
	"github.com/moldau/moldau/sim/internal/workload"
)

// Mixed produces and consumes with random settings and all faults.
func Mixed() harness.Scenario {
	return harness.Scenario{
		Name:  "mixed",
		About: "producers and consumers on one node, with random settings and faults",
		Plan: func(d *harness.Draw) harness.Plan {
			return harness.Plan{
				Nodes:    draws.OneNode(d.Rand),
				Topics:   draws.Topics(d.Rand, 1+d.Rand.IntN(3)),
				Faults:   fault.Draw(d.Streams.Stream("faults"), fault.All(), false),
				Resettle: draws.Settings,
				Net:      draws.AnyNet(d.Rand),
				Clients: func(topics []*actor.Topic) []actor.Actor {
					parts := 0
					for _, t := range topics {
						parts += int(t.Spec.Partitions)
					}
					return []actor.Actor{
						workload.Producer{Topics: topics, Acks: -1, Idempotent: true, Codec: records.Codec(d.Rand.IntN(5)), RecordsMax: 8, ValueBytes: 200, PartsMax: 3, InFlight: 1 + d.Rand.IntN(5), Every: 200 * time.Millisecond, Timeout: 3 * time.Second},
						workload.Producer{Topics: topics, Acks: []int16{-1, 1, 0}[d.Rand.IntN(3)], RecordsMax: 4, ValueBytes: 1 << (4 + d.Rand.IntN(9)), PartsMax: 2, InFlight: 1 + d.Rand.IntN(3), Every: 300 * time.Millisecond, Timeout: 3 * time.Second, GiveUp: 10},
						workload.Consumer{Topics: topics, MinBytes: int32(1 + d.Rand.IntN(100)), MaxBytes: int32(1 << (8 + d.Rand.IntN(12))), MaxWait: 200 * time.Millisecond, Every: readsEvery(parts), Timeout: 3 * time.Second, Lookups: 30, Seeks: 20},
						workload.Consumer{Topics: topics, Sessions: true, MinBytes: 1, MaxBytes: 1 << 20, MaxWait: 100 * time.Millisecond, Every: readsEvery(1 + 2*parts), Timeout: 3 * time.Second, Lookups: 10, Seeks: 10},
					}
				},
			}
		},
	}
}

// readsEvery returns the pace of a consumer whose reads each consist of the given number of
// operations. A run then has about two thousand operations, regardless of the number of partitions.
func readsEvery(operations int) time.Duration {
	return time.Duration(operations) * 60 * time.Millisecond
}

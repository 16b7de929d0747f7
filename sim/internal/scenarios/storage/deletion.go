package storage

import (
	"time"

	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/internal/draws"
	"github.com/moldau/moldau/sim/internal/harness"
	"github.com/moldau/moldau/sim/internal/workload"
)

// RecordsDeleted makes clients delete records while leaders change.
func RecordsDeleted() harness.Scenario {
	return harness.Scenario{
		Name:   "records-deleted",
		Weight: 2,
		About:  "clients delete records of replicated topics while leaders fail and are isolated: the deletion also holds on the next leader",
		Plan: func(d *harness.Draw) harness.Plan {
			p := harness.CalmCluster(d, func(s *harness.Stage) {
				s.Repeat(func() {
					leader := s.Leader(s.Topics[0], 0)
					s.World.Trace("inject", "records-deleted: "+leader.Host)
					if s.Rand.IntN(2) == 0 {
						s.World.Fabric.Isolate(leader.Host)
						s.SleepAbout(harness.AWhile)
						s.World.Fabric.Rejoin(leader.Host)
						return
					}
					s.RestartOne(s.World.Nodes())
				})
			})
			p.Faults = d.Swarm("net-delay", "disk-slow", "disk-hang")
			p.Faults.Allowed = append(p.Faults.Allowed, "kill", "pause", "net-partition")
			clients := p.Clients
			p.Clients = func(topics []*actor.Topic) []actor.Actor {
				return append(clients(topics), workload.Admin{Topics: topics, Every: 200 * time.Millisecond, Timeout: draws.ClientTimeout, DeleteRecords: true})
			}
			return p
		},
	}
}

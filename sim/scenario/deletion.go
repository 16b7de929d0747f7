package scenario

import (
	"time"

	"github.com/moldau/moldau/sim/workload"
)

// recordsDeleted makes clients delete records while leaders change.
func recordsDeleted() Scenario {
	return Scenario{
		Name:   "records-deleted",
		Weight: 2,
		About:  "clients delete records of replicated topics while leaders fail and are isolated: the deletion also holds on the next leader",
		Plan: func(d *Draw) Plan {
			p := calmCluster(d, func(s *Stage) {
				s.repeat(func() {
					leader := s.Leader(s.Topics[0], 0)
					s.World.Trace("inject", "records-deleted: "+leader.Host)
					if s.Rand.IntN(2) == 0 {
						s.World.Fabric.Isolate(leader.Host)
						s.sleepAbout(while)
						s.World.Fabric.Rejoin(leader.Host)
						return
					}
					s.restartOne(s.World.Nodes())
				})
			})
			p.Faults = d.swarm("net-delay", "disk-slow", "disk-hang")
			p.Faults.Allowed = append(p.Faults.Allowed, "kill", "pause", "net-partition")
			clients := p.Clients
			p.Clients = func(topics []*workload.Topic) []workload.Actor {
				return append(clients(topics), workload.Admin{Topics: topics, Every: 200 * time.Millisecond, Timeout: clientTimeout, DeleteRecords: true})
			}
			return p
		},
	}
}

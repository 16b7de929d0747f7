package replication

import (
	"time"

	"github.com/moldau/moldau/disk/simfs"
	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/internal/draws"
	"github.com/moldau/moldau/sim/internal/harness"
	"github.com/moldau/moldau/sim/internal/workload"
)

// Times of SyncStalls.
const (
	stalledSync  = 300 * time.Millisecond // latency of a sync that starts during a stall
	stallingMost = 50 * time.Millisecond  // maximum duration of a stall
	stallsApart  = 500 * time.Millisecond // maximum time between the starts of two stalls
)

// VoterCannotReceive blocks the link from the active controller to one other voter. The voters are no brokers, because
// the controller steps back if it loses a broker that the third voter hears.
func VoterCannotReceive() harness.Scenario {
	return harness.Scenario{
		Name:  "voter-cannot-receive",
		About: "one voter cannot receive from the active controller, and sometimes cannot send to it: the active controller does not change",
		Plan: func(d *harness.Draw) harness.Plan {
			p := harness.CalmCluster(d, func(s *harness.Stage) {
				s.Repeat(func() {
					controller := s.Controller()
					deaf := s.Others(controller)[s.Rand.IntN(2)]
					s.World.Trace("inject", "voter-cannot-receive: "+deaf)
					s.Kept(deaf+" could not receive from "+controller.Host, harness.ApartLeast)
					if s.Rand.IntN(2) == 0 {
						s.World.Fabric.Partition(controller.Host, deaf)
					} else {
						s.World.Fabric.PartitionOneWay(controller.Host, deaf)
					}
					s.Apart()
					s.World.Fabric.Heal(controller.Host, deaf)
				})
			})
			p.Nodes = draws.Shape{Nodes: 6, Voters: 3, Dedicated: true}.NodeConfigs(d.Rand)
			return p
		},
	}
}

// SyncStalls makes syncs occasionally slow on every disk while the metadata changes frequently.
func SyncStalls() harness.Scenario {
	return harness.Scenario{
		Name:  "sync-stalls",
		About: "syncs occasionally take 300 ms while topics are created and deleted: neither the active controller nor any leader changes",
		Plan: func(d *harness.Draw) harness.Plan {
			p := harness.CalmCluster(d, func(s *harness.Stage) {
				s.World.Sleep(harness.ApartFirst, s.Stop)
				s.Kept("only syncs were slow", d.Duration-harness.ApartFirst, s.Topics...)
				for s.Next(s.Between(0, stallsApart)) {
					n := s.World.Nodes()[s.Rand.IntN(len(s.World.Nodes()))]
					undo := s.Injector.Site("sync-stalls", n).Disk(func(f *simfs.Faults) { f.SyncLatency = stalledSync })
					s.World.Sleep(s.Between(0, stallingMost), s.Stop)
					undo()
				}
			})
			clients := p.Clients
			p.Clients = func(topics []*actor.Topic) []actor.Actor {
				spec := topics[0].Spec
				spec.Name = "churn"
				return append(clients(topics), workload.Admin{Every: draws.PaceLeast, Timeout: draws.ClientTimeout, Churn: spec})
			}
			return p
		},
	}
}

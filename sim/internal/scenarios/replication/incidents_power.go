package replication

import (
	"strings"
	"time"

	"github.com/moldau/moldau/disk/simfs"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/harness"
	"github.com/moldau/moldau/sim/internal/world"
)

// LastStanding reproduces the case that motivated KIP-966.
func LastStanding() harness.Scenario {
	return incident{brokers: 3, minInsync: 2, durability: history.DurabilityOS}.scenario("last-member-loses-power",
		"the last ISR member loses power and its unsynced data, and returns before the others: an ELR member is elected (KIP-966)",
		func(s *harness.Stage, leader *world.Node, others []*world.Node) {
			s.World.Fabric.Isolate(leader.Host)
			s.SleepAbout(harness.AWhile)
			last := s.Leader(s.Topics[0], 0)
			for _, n := range others {
				if n != last {
					s.World.Fabric.Isolate(n.Host)
				}
			}
			s.SleepAbout(harness.UntilFenced)
			last.PowerLoss()
			s.Start(last)
			s.SleepAbout(harness.AWhile)
		})
}

// slowSync is a sync latency at which much written data is not yet durable.
const slowSync = 40 * time.Millisecond

// PausedMajority reproduces the failure that Jepsen found in NATS, in which a majority had
// acknowledged the data.
func PausedMajority() harness.Scenario {
	return incident{brokers: 5, minInsync: 3, slow: true}.scenario("power-loss-among-pauses",
		"one of three acknowledging replicas loses power and returns with two replicas that were paused, while the other two are paused (Jepsen: NATS 2.12.1, lazy fsync)",
		func(s *harness.Stage, leader *world.Node, others []*world.Node) {
			a, b, c, victim := others[0], others[1], others[2], others[3]
			undo := s.Injector.Site("script", victim).Disk(func(f *simfs.Faults) { f.SyncLatency = max(f.SyncLatency, slowSync) })
			a.Pause()
			b.Pause()
			s.SleepAbout(harness.UntilFenced)
			victim.PowerLoss()
			undo()
			leader.Pause()
			c.Pause()
			a.Resume()
			b.Resume()
			s.Start(victim)
			s.SleepAbout(harness.AWhile)
		})
}

// RottenLeads reproduces the failure that Jepsen found in NATS with a corrupt file.
func RottenLeads() harness.Scenario {
	return incident{brokers: 3, minInsync: 2, copiesLost: 1}.scenario("damaged-log-does-not-lead",
		"a replica starts with a damaged log, and then all other replicas die: it is not elected (Jepsen: NATS 2.12.1, bit errors)",
		func(s *harness.Stage, leader *world.Node, others []*world.Node) {
			other, rotten := others[0], others[1]
			other.Kill()
			s.SleepAbout(harness.WithinSession)
			rotten.Kill()
			s.BlockOneWay(leader, rotten)
			log := func(name string) bool {
				return strings.HasSuffix(name, ".log") && strings.Contains(name, "/"+s.Topics[0].Spec.Name+"-0/")
			}
			if s.World.Atlas.AllowsNode(rotten.Host) {
				rotten.Disk.OnceOnto(simfs.Rot, log, log)
			}
			s.Start(rotten)
			s.SleepAbout(harness.WithinSession)
			leader.Kill()
			s.SleepAbout(harness.AWhile)
		})
}

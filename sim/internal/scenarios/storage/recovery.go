package storage

import (
	"time"

	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/internal/draws"
	"github.com/moldau/moldau/sim/internal/harness"
	"github.com/moldau/moldau/sim/internal/workload"
)

// Recovery kills the node repeatedly, mostly during recovery.
func Recovery() harness.Scenario {
	return harness.Scenario{
		Name:  "recovery",
		About: "the node is killed or loses power at any call, and again during recovery",
		Plan: func(d *harness.Draw) harness.Plan {
			return harness.Plan{
				Nodes: draws.OneNode(d.Rand), Topics: draws.Topics(d.Rand, 2), Net: draws.AnyNet(d.Rand), Resettle: draws.Settings,
				Faults: d.Swarm("kill", "power", "kill-at", "crash-loop", "resettle", "disk-slow").With(draws.FrequentFaults(8*time.Second, "kill-recovery")...),

				Clients: func(topics []*actor.Topic) []actor.Actor {
					return append(draws.WritersAndReader(d.Rand, topics), draws.Member(d.Rand, "g", topics),
						workload.IDTaker{Every: time.Second, Timeout: draws.ClientTimeout})
				},
			}
		},
	}
}

// JournalPower cuts the power of a node whose journal is small and shared by many
// partitions.
func JournalPower() harness.Scenario {
	return harness.Scenario{
		Name:  "journal-power",
		About: "power is lost while many partitions share a small journal whose blocks are reused",
		Plan: func(d *harness.Draw) harness.Plan {
			nodes := draws.OneNode(d.Rand)
			tuning := &nodes[0].Settings.Tuning
			tuning.JournalBlockBytes = 64 << 10
			tuning.JournalBytes = 2 * tuning.JournalBlockBytes
			tuning.DirectFilesMax, tuning.InlineBytesMax = -1, 32<<10
			topics := draws.SyncedTopics(d.Rand, 2)
			for i := range topics {
				topics[i].Partitions = int32(4 + d.Rand.IntN(5))
			}
			return harness.Plan{
				Nodes: nodes, Topics: topics, Net: draws.AnyNet(d.Rand),
				Faults: d.Swarm("kill-at", "kill-recovery", "disk-slow").With(draws.FrequentFaults(6*time.Second, "power")...),
				Clients: func(topics []*actor.Topic) []actor.Actor {
					large := draws.PlainProducer(d.Rand, topics)
					large.Acks, large.ValueBytes = -1, 8<<10
					return []actor.Actor{draws.IdempotentProducer(d.Rand, topics), draws.IdempotentProducer(d.Rand, topics), large, draws.Consumer(d.Rand, topics)}
				},
			}
		},
	}
}

// JournalHang is like JournalPower, but files hang before the power loss, so much written data is
// not yet durable.
func JournalHang() harness.Scenario {
	return harness.Scenario{
		Name:  "journal-hang",
		About: "power is lost while calls on some files, often the journal, hang and the data that waits for them is not yet durable",
		Plan: func(d *harness.Draw) harness.Plan {
			p := JournalPower().Plan(d)
			p.Faults = p.Faults.Without("disk-hang", "power").With(draws.FrequentFaults(2*time.Second, "disk-hang")...).With(draws.FrequentFaults(3*time.Second, "power")...)
			return p
		},
	}
}

// PowerLossAfterRoll cuts the power soon after a segment roll. A file whose data is durable must also have a
// durable directory entry.
func PowerLossAfterRoll() harness.Scenario {
	return harness.Scenario{
		Name:  "power-loss-after-roll",
		About: "power is lost soon after a segment roll, and unsynced directory entries are lost",
		Plan: func(d *harness.Draw) harness.Plan {
			nodes := draws.OneNode(d.Rand)
			tuning := &nodes[0].Settings.Tuning
			tuning.SegmentBytesMax, tuning.InlineBytesMax, tuning.DirectFilesMax = 2<<10, draws.OneOf(d.Rand, 1, 200, 4<<10), 8
			tuning.MarksInterval = 200 * time.Millisecond
			topics := draws.SyncedTopics(d.Rand, 1)
			topics[0].Partitions = int32(1 + d.Rand.IntN(2))
			return harness.Plan{
				Nodes: nodes, Topics: topics, Net: draws.AnyNet(d.Rand), Faults: d.Swarm("kill", "disk-slow").With(draws.FrequentFaults(3*time.Second, "power")...),
				Clients: func(topics []*actor.Topic) []actor.Actor {
					p := draws.IdempotentProducer(d.Rand, topics)
					p.ValueBytes, p.Every = 600, 50*time.Millisecond
					q := draws.PlainProducer(d.Rand, topics)
					q.Acks, q.ValueBytes = -1, 600
					return []actor.Actor{p, q, draws.Consumer(d.Rand, topics)}
				},
			}
		},
	}
}

// SyncErrorOnce makes one sync fail and drop its data. The next sync succeeds, and then the power
// is cut.
func SyncErrorOnce() harness.Scenario {
	return harness.Scenario{
		Name:  "sync-error-once",
		About: "a sync fails and drops its pages, the next sync succeeds, and then power is lost",
		Plan: func(d *harness.Draw) harness.Plan {
			topics := draws.SyncedTopics(d.Rand, 2)
			for i := range topics {
				topics[i].Durability = draws.OneOf(d.Rand, history.DurabilitySync, history.DurabilitySync, history.DurabilityOS)
			}
			return harness.Plan{
				Nodes: draws.OneNode(d.Rand), Topics: topics, Net: draws.AnyNet(d.Rand),
				Clients: draws.Clients(d.Rand, draws.WritersAndReader),
				Script:  failThenPower,
			}
		},
	}
}

// failThenPower makes a sync fail and cuts the power shortly afterwards.
func failThenPower(s *harness.Stage) {
	node := s.World.Nodes()[0]
	broken, power := draws.Faults("disk-sync-error")[0], draws.Faults("power")[0]
	breaks, cuts := s.Injector.Site("disk-sync-error", node), s.Injector.Site("power", node)
	for s.Next(time.Duration(1+s.Rand.IntN(4)) * time.Second) {
		broken.Strike(breaks)
		s.World.Sleep(time.Duration(s.Rand.IntN(3000))*time.Millisecond, s.Stop)
		power.Strike(cuts)
	}
}

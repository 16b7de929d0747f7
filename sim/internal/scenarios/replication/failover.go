package replication

import (
	"fmt"
	"time"

	"github.com/moldau/moldau/clock/simclock"
	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/internal/draws"
	"github.com/moldau/moldau/sim/internal/fault"
	"github.com/moldau/moldau/sim/internal/harness"
	"github.com/moldau/moldau/sim/internal/workload"
)

// RollingKills stops the nodes one at a time, each after the previous node is back.
func RollingKills() harness.Scenario {
	return harness.Scenario{
		Name:    "rolling-kills",
		About:   "the nodes are killed, lose power or stop one at a time, each after the previous one is ready again: appends continue throughout",
		Resumes: harness.ResumesSoon, Strikes: harness.FirstFaultBy,
		Plan: func(d *harness.Draw) harness.Plan {
			return harness.CalmCluster(d, func(s *harness.Stage) {
				for i := s.Rand.IntN(len(s.World.Nodes())); s.World.Sleep(s.Between(harness.ApartFirst, harness.ApartFirst+harness.TogetherMin), s.Stop); i++ {
					n := s.World.Nodes()[i%len(s.World.Nodes())]
					s.World.Trace("inject", "rolling-kills: "+n.Host)
					s.Available(s.Topics[0], 0, n.Host+" went down", harness.AvailableMax)
					s.Restart(n)
				}
			})
		},
	}
}

// PowerLossAll cuts the power of all nodes simultaneously.
func PowerLossAll() harness.Scenario {
	return harness.Scenario{
		Name:  "power-loss-all",
		About: "all nodes lose power simultaneously under load: with durability sync, no acknowledged record is lost",
		Plan: func(d *harness.Draw) harness.Plan {
			p := harness.CalmCluster(d, func(s *harness.Stage) {
				s.Repeat(func() {
					s.World.Trace("inject", "power-loss-all")
					for _, n := range s.World.Nodes() {
						n.PowerLoss()
					}
					s.StartAll()
				})
			})
			draws.Synced(p.Topics)
			p.Faults = d.Swarm("disk-slow", "disk-hang", "kill-recovery", "kill-at")
			return p
		},
	}
}

// PauseLeader pauses the leader, briefly or until another replica has taken over.
func PauseLeader() harness.Scenario {
	return harness.Scenario{
		Name:  "pause-leader",
		About: "the leader's process is paused and resumes with a stale view: its stale actions have no effect",
		Plan: calmScenes(func(s *harness.Stage) {
			n := s.Leader(s.Topics[0], 0)
			s.World.Trace("inject", "pause-leader: "+n.Host)
			long := s.Rand.IntN(2) == 0
			if long {
				s.Available(s.Topics[0], 0, n.Host+" was paused", harness.AvailableMax)
			}
			if !n.Pause() {
				return
			}
			if long {
				s.Apart()
			} else {
				s.World.Sleep(s.Between(100*time.Millisecond, time.Second), s.Stop)
			}
			n.Resume()
		}),
	}
}

// ClockJumps gives three nodes different clock errors. One clock at a time is off by years.
func ClockJumps() harness.Scenario {
	return harness.Scenario{
		Name:  "clock-jumps",
		About: "the clocks of three nodes jump (one by years), drift and stall while processes crash: leadership and expiry are unaffected",
		Plan: func(d *harness.Draw) harness.Plan {
			p := harness.CalmCluster(d, func(s *harness.Stage) { s.Repeat(func() { yearsOff(s) }) })
			keepAWeek(&p)
			p.HeededMax = 2 * fault.SkewMax // a node may be as far off as the others, and tolerates that much skew between them
			p.Faults = d.Swarm("kill", "pause", "net-delay", "clock-coarse").With(draws.FrequentFaults(2*time.Second, "clock-jump")...).With(draws.FrequentFaults(4*time.Second, "clock-drift")...)
			return p
		},
	}
}

// yearsOff temporarily sets a node's clock off by years. It prefers a leader.
func yearsOff(s *harness.Stage) {
	const year = 365 * 24 * time.Hour
	n := s.World.Nodes()[s.Rand.IntN(len(s.World.Nodes()))]
	if leader := s.Leader(s.Topics[0], 0); leader != nil && s.Rand.IntN(3) > 0 {
		n = leader
	}
	by := time.Duration(1+s.Rand.IntN(40)) * year
	if s.Rand.IntN(2) == 0 {
		by = -by
	}
	s.World.Trace("inject", fmt.Sprintf("clock-jumps: %s is %d years off", n.Host, by/year))
	n.SetClock(func(c *simclock.Machine) { c.Jump(by) })
	s.World.Sleep(s.Between(time.Second, 5*time.Second), s.Stop)
	n.SetClock(func(c *simclock.Machine) { c.Jump(-c.Error()) })
}

// keepAWeek sets a retention of one week, which is longer than any run, and frequent retention
// checks.
func keepAWeek(p *harness.Plan) {
	const week = 7 * 24 * time.Hour
	for i := range p.Topics {
		p.Topics[i].RetentionMs = week.Milliseconds()
	}
	draws.Configure(p.Nodes, "log.retention.check.interval.ms", "100")
}

// TopicDeletion creates and deletes replicated topics while nodes fail.
func TopicDeletion() harness.Scenario {
	return harness.Scenario{
		Name:  "topic-deletion",
		About: "replicated topics are created and deleted, some with reused names, while nodes are killed and isolated",
		Plan: func(d *harness.Draw) harness.Plan {
			churned := draws.ReplicatedTopics(d.Rand, 1, 3, 2)[0]
			other, same := churned, churned
			other.Name, same.Name = "churn", "same"
			return harness.Plan{
				Nodes: draws.ThreeNodes.NodeConfigs(d.Rand), Topics: draws.ReplicatedTopics(d.Rand, 1, 3, 2), Net: draws.LAN(d.Rand), Resettle: draws.ClusterSettings,
				Faults: d.Swarm("kill", "power", "stop", "pause", "kill-at", "net-partition", "net-isolated", "net-lost-replies", "net-delay", "disk-slow"),
				Clients: func(topics []*actor.Topic) []actor.Actor {
					admin := workload.Admin{Every: draws.PaceLeast, Timeout: draws.ClientTimeout, Churn: other}
					again := admin
					again.Churn, again.SameName = same, true
					return []actor.Actor{draws.IdempotentProducer(d.Rand, topics), draws.Consumer(d.Rand, topics), admin, draws.SecondAdmin(admin), again}
				},
			}
		},
	}
}

package services

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/internal/draws"
	"github.com/moldau/moldau/sim/internal/harness"
	"github.com/moldau/moldau/sim/internal/sites"
	"github.com/moldau/moldau/sim/internal/world"
)

// Mirrored runs two clusters with mirrors between them; see package sites. The plan's own node only gives
// the run a history.
func Mirrored() harness.Scenario {
	return harness.Scenario{
		Name: "mirror", Libraries: true,
		About: "links, mirrors and brokers fail while two clusters fail over and back: every target log is a prefix of its source, and no aborted record is visible",
		Plan: func(d *harness.Draw) harness.Plan {
			first, second := SiteNodes(d.Rand, 10, draws.OneOf(d.Rand, 1, 3)), SiteNodes(d.Rand, 20, draws.OneOf(d.Rand, 1, 3))
			return harness.Plan{
				Nodes: draws.Shape{Nodes: 1, Voters: 1}.NodeConfigs(d.Rand), Topics: draws.ReplicatedTopics(d.Rand, 1, 1, 1), Net: draws.LAN(d.Rand),
				Clients: func(topics []*actor.Topic) []actor.Actor {
					producer := draws.IdempotentProducer(d.Rand, topics)
					producer.Every = time.Second
					return []actor.Actor{producer}
				},
				Script: func(s *harness.Stage) {
					env, violations := s.Env("u1"), int64(0)
					o := &sites.Operator{World: s.World, NewSite: s.NewSite, Net: world.Net{Network: env.Network, Base: s.World.Timebase()}, Clock: env.Clock, Rand: s.Rand, Duration: d.Duration}
					if err := o.Run(first, second); err != nil {
						s.World.Trace("u1", "violation: "+err.Error())
						violations++
					}
					s.Leave(history.Leftover{What: "violations of the mirror's guarantees (see the lane u1)", Count: violations})
				},
			}
		},
	}
}

// SiteNodes draws a cluster whose node IDs follow base.
func SiteNodes(draw *rand.Rand, base, size int) (nodes []world.NodeConfig) {
	var voters []string
	for id := base + 1; id <= base+size; id++ {
		voters = append(voters, fmt.Sprintf("%d@n%d:%d", id, id, world.ControllerPort))
	}
	for id := base + 1; id <= base+size; id++ {
		nodes = append(nodes, world.NodeConfig{ID: int32(id), Settings: draws.ClusterSettings(draw), Own: []config.Property{
			{Name: "controller.quorum.voters", Value: strings.Join(voters, ",")}, {Name: "group.initial.rebalance.delay.ms", Value: "0"},
			{Name: "transaction.state.log.num.partitions", Value: "1"}, {Name: "transaction.abort.timed.out.transaction.cleanup.interval.ms", Value: "1000"},
			{Name: "default.replication.factor", Value: fmt.Sprint(size)}, {Name: "offsets.topic.replication.factor", Value: fmt.Sprint(size)},
			{Name: "auto.create.topics.enable", Value: "false"}, {Name: "log.cleaner.backoff.ms", Value: "400"},
		}})
		tuning := &nodes[len(nodes)-1].Settings.Tuning
		tuning.SegmentBytesMax, tuning.DeadBytesMin = 2<<10, 200
	}
	return nodes
}

package replication

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/internal/draws"
	"github.com/moldau/moldau/sim/internal/harness"
	"github.com/moldau/moldau/sim/internal/workload"
	"github.com/moldau/moldau/sim/internal/world"
)

// The scenarios in incidents*.go reproduce failures of real systems step by step. The script
// determines the leader, the followers, the network partitions and the order of crashes, and the
// seed determines the timing. Each scenario tests a rule of the replication contract and shows the
// original failure if that rule is disabled.

// incidentLag is replica.lag.time.max.ms of the clusters of incidents.
const incidentLag = time.Second

// incident describes the cluster on which an incident script runs.
type incident struct {
	brokers    int // in addition to one controller, which has no faults
	minInsync  int
	partitions int32 // of the topic; 0 means 1
	durability history.Durability
	unclean    bool
	markers    bool              // the topic has transactions
	slow       bool              // disks are slow, so much data is written but not synced
	copiesLost int               // see Plan
	own        []config.Property // properties of each node
	racks      int               // number of racks; consumers fetch from their own rack
	level      metaimage.Level   // of the cluster; 0 means the newest
	// more returns clients in addition to the standard ones.
	more func(draw *rand.Rand, topics []*actor.Topic) []actor.Actor
}

// scenario returns a scenario that plays a scene repeatedly.
func (p incident) scenario(name, about string, scene func(s *harness.Stage, leader *world.Node, others []*world.Node)) harness.Scenario {
	return harness.Scenario{
		Name: name, About: about,
		Plan: func(d *harness.Draw) harness.Plan {
			topics := draws.ReplicatedTopics(d.Rand, 1, int16(p.brokers), p.minInsync)
			topics[0].Partitions, topics[0].Unclean, topics[0].Durability = max(p.partitions, 1), p.unclean, history.DurabilitySync
			if p.markers {
				topics[0].Transactional, topics[0].AppendTime = true, false
			}
			if p.durability != "" {
				topics[0].Durability = p.durability
			}
			faults := d.Swarm("net-fragments")
			if p.slow {
				faults = faults.With(draws.FrequentFaults(2*time.Second, "disk-slow")...)
			}
			return harness.Plan{
				FullSize: true, Diverges: true,
				Nodes: p.nodeConfigs(d), Topics: topics, Net: draws.LAN(d.Rand), Faults: faults, CopiesLostMax: p.copiesLost,
				Clients: func(topics []*actor.Topic) []actor.Actor {
					steady := workload.Producer{
						Topics: topics, Acks: -1, RecordsMax: 3, ValueBytes: 64, PartsMax: 1, InFlight: inFlightMax, Every: 30 * time.Millisecond, Timeout: draws.ClientTimeout,
					}
					asks := draws.Consumer(d.Rand, topics)
					asks.Every, asks.Lookups = draws.PaceLeast, 600
					clients := []actor.Actor{steady, draws.IdempotentProducer(d.Rand, topics), asks, draws.Prober(topics[0])}
					if p.more != nil {
						clients = append(clients, p.more(d.Rand, topics)...)
					}
					return clients
				},
				Script: func(s *harness.Stage) { scenes(s, name, scene) },
			}
		},
	}
}

// inFlightMax is the number of in-flight requests of the steady producer.
const inFlightMax = 5

// nodeConfigs returns one controller and the brokers.
func (p incident) nodeConfigs(d *harness.Draw) []world.NodeConfig {
	nodes := draws.Shape{Nodes: p.brokers + 1, Voters: 1, Dedicated: true}.NodeConfigs(d.Rand)
	for i := range nodes {
		nodes[i].Own = append(nodes[i].Own, config.Property{Name: "replica.lag.time.max.ms", Value: fmt.Sprint(incidentLag.Milliseconds())})
		nodes[i].Own = append(nodes[i].Own, p.own...)
		nodes[i].Tuning.FirstLevel = int16(p.level)
	}
	if p.racks > 0 {
		draws.Racked(nodes, p.racks)
	}
	return nodes
}

// scenes repeatedly plays a scene with the current leader and then heals the cluster.
func scenes(s *harness.Stage, name string, scene func(s *harness.Stage, leader *world.Node, others []*world.Node)) {
	for s.Next(s.Between(harness.SceneFirst, harness.SceneMost)) {
		leader := s.Leader(s.Topics[0], 0)
		others := slices.DeleteFunc(slices.Clone(s.World.Nodes()), func(n *world.Node) bool { return n == leader || !n.Broker() })
		s.Rand.Shuffle(len(others), func(i, j int) { others[i], others[j] = others[j], others[i] })
		s.World.Trace("inject", name+": "+leader.Host+" leads")
		release := s.Keep(append(others, leader))
		scene(s, leader, others)
		s.HealAll()
		release()
	}
}

// controllerNode returns the controller of an incident's cluster.
func controllerNode(s *harness.Stage) *world.Node { return s.World.Nodes()[0] }

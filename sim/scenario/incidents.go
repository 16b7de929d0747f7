package scenario

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/net/simnet"
	"github.com/moldau/moldau/sim/workload"
	"github.com/moldau/moldau/sim/world"
)

// The scenarios in incidents*.go reproduce failures of real systems step by step. The script
// determines the leader, the followers, the network partitions and the order of crashes, and the
// seed determines the timing. Each scenario tests a rule of the replication contract and shows the
// original failure if that rule is disabled.

// Times of the scripts.
const (
	sceneFirst  = 2 * time.Second        // before the first scene, and between scenes
	sceneMost   = 4 * time.Second        //
	moment      = 20 * time.Millisecond  // a few messages
	instants    = 150 * time.Millisecond // less than the session of a broker
	fenced      = 700 * time.Millisecond // time after which all nodes know that an isolated broker is fenced
	while       = 1500 * time.Millisecond
	incidentLag = time.Second // replica.lag.time.max.ms of these clusters
)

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
	// more returns clients in addition to the standard ones.
	more func(draw *rand.Rand, topics []*workload.Topic) []workload.Actor
}

// scenario returns a scenario that plays a scene repeatedly.
func (p incident) scenario(name, about string, scene func(s *Stage, leader *world.Node, others []*world.Node)) Scenario {
	return Scenario{
		Name: name, About: about,
		Plan: func(d *Draw) Plan {
			topics := replicated(d.Rand, 1, int16(p.brokers), p.minInsync)
			topics[0].Partitions, topics[0].Unclean, topics[0].Durability = max(p.partitions, 1), p.unclean, history.DurabilitySync
			if p.markers {
				topics[0].Transactional, topics[0].AppendTime = true, false
			}
			if p.durability != "" {
				topics[0].Durability = p.durability
			}
			faults := d.swarm("net-fragments")
			if p.slow {
				faults = faults.With(often(2*time.Second, "disk-slow")...)
			}
			return Plan{
				FullSize: true,
				Nodes:    p.nodeConfigs(d), Topics: topics, Net: lan(d.Rand), Faults: faults, CopiesLostMax: p.copiesLost,
				Clients: func(topics []*workload.Topic) []workload.Actor {
					steady := workload.Producer{
						Topics: topics, Acks: -1, RecordsMax: 3, ValueBytes: 64, PartsMax: 1, InFlight: inFlightMax, Every: 30 * time.Millisecond, Timeout: clientTimeout,
					}
					asks := reader(d.Rand, topics)
					asks.Every, asks.Lookups = paceLeast, 600
					clients := []workload.Actor{steady, idempotent(d.Rand, topics), asks, prober(topics[0])}
					if p.more != nil {
						clients = append(clients, p.more(d.Rand, topics)...)
					}
					return clients
				},
				Script: func(s *Stage) { s.scenes(name, scene) },
			}
		},
	}
}

// inFlightMax is the number of in-flight requests of the steady producer.
const inFlightMax = 5

// nodeConfigs returns one controller and the brokers.
func (p incident) nodeConfigs(d *Draw) []world.NodeConfig {
	nodes := shape{nodes: p.brokers + 1, voters: 1, dedicated: true}.nodeConfigs(d.Rand)
	for i := range nodes {
		nodes[i].Own = append(nodes[i].Own, config.Property{Name: "replica.lag.time.max.ms", Value: fmt.Sprint(incidentLag.Milliseconds())})
		nodes[i].Own = append(nodes[i].Own, p.own...)
	}
	if p.racks > 0 {
		racked(nodes, p.racks)
	}
	return nodes
}

// scenes repeatedly plays a scene with the current leader and then heals the cluster.
func (s *Stage) scenes(name string, scene func(s *Stage, leader *world.Node, others []*world.Node)) {
	for s.next(s.between(sceneFirst, sceneMost)) {
		leader := s.Leader(s.Topics[0], 0)
		others := slices.DeleteFunc(slices.Clone(s.World.Nodes()), func(n *world.Node) bool { return n == leader || !n.Broker() })
		s.Rand.Shuffle(len(others), func(i, j int) { others[i], others[j] = others[j], others[i] })
		s.World.Trace("inject", name+": "+leader.Host+" leads")
		release := s.keep(append(others, leader))
		scene(s, leader, others)
		s.healAll()
		release()
	}
}

// keep prevents other faults and the supervisor from restarting the nodes until release is called.
func (s *Stage) keep(nodes []*world.Node) (release func()) {
	var held []func()
	for _, n := range nodes {
		if release, ok := s.Injector.Site("script", n).Keep(); ok {
			held = append(held, release)
		}
	}
	return func() {
		for _, release := range held {
			release()
		}
	}
}

// link changes the link from one node to another until undo is called.
func (s *Stage) link(from, to *world.Node, change func(*simnet.Link)) (undo func()) {
	return s.Injector.Site("script", from).Link(from.Host, to.Host, change)
}

// healAll heals all network partitions, starts all stopped nodes and waits until they are ready.
func (s *Stage) healAll() {
	nodes := s.World.Nodes()
	for i, a := range nodes {
		s.World.Fabric.Rejoin(a.Host)
		a.Resume()
		for _, b := range nodes[:i] {
			s.World.Fabric.Heal(a.Host, b.Host)
		}
	}
	s.startAll()
	for _, n := range nodes {
		s.World.Await(n.Ready(), restartWait)
	}
}

// blockOneWay blocks traffic from one node to another. Requests in the opposite direction still
// arrive, but their responses do not.
func (s *Stage) blockOneWay(from, to *world.Node) { s.World.Fabric.PartitionOneWay(from.Host, to.Host) }

// disconnect blocks both directions between two nodes.
func (s *Stage) disconnect(a, b *world.Node) { s.World.Fabric.Partition(a.Host, b.Host) }

// reconnect heals the link between two nodes.
func (s *Stage) reconnect(a, b *world.Node) { s.World.Fabric.Heal(a.Host, b.Host) }

// sleepAbout sleeps for a random time of about d.
func (s *Stage) sleepAbout(d time.Duration) { s.World.Sleep(s.between(d/2, d+d/2), s.Stop) }

// begin starts a stopped node and waits until it is ready.
func (s *Stage) begin(n *world.Node) {
	if err := n.Start(); err != nil {
		s.World.Trace("inject", err.Error())
		return
	}
	s.World.Await(n.Ready(), restartWait)
}

// controllerNode returns the controller of an incident's cluster.
func (s *Stage) controllerNode() *world.Node { return s.World.Nodes()[0] }

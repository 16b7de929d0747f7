package replication

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/internal/draws"
	"github.com/moldau/moldau/sim/internal/harness"
	"github.com/moldau/moldau/sim/internal/workload"
	"github.com/moldau/moldau/sim/internal/world"
)

// This file checks the rule that a minority of bad nodes stops no work. Their faults are never healed
// while progress is demanded.

const (
	// appendsWithin is the longest time in which a partition may acknowledge no append.
	appendsWithin = 10 * time.Second
	// requestsWithin is the same limit for offset commits, transactions and topic creations. They take
	// several requests, each of which may first go to a bad node.
	requestsWithin = 18 * time.Second
	// twoBadFactor extends both limits if two brokers are bad. A slow broker is not demoted while another
	// replica has failed, so it can delay each partition by the lag limit.
	twoBadFactor = 2
	// demandEvery separates the starts of two periods in which progress is demanded.
	demandEvery = 2 * time.Second
	// impatientTimeout is the request timeout of the producer that measures appends.
	impatientTimeout = time.Second
	// zones is the number of zones of the layout with six brokers.
	zones = 3
)

// DegradedMinority leaves faults on a minority of the nodes, and demands progress from the others.
func DegradedMinority() harness.Scenario {
	return harness.Scenario{
		Name:   "degraded-minority",
		Weight: 7,
		About: "a minority of the nodes has closed ports, broken, lossy, distant or flapping links, " +
			"a wrong MTU, slow or hung disks, or pauses, until the end: clients keep making progress, " +
			"and the changes of leaders end",
		Strikes: 30 * time.Second,
		Plan: func(d *harness.Draw) harness.Plan {
			five := draws.Shape{Nodes: 5, Voters: 5, Groups: 5}
			separate := draws.Shape{Nodes: 6, Voters: 3, Dedicated: true}
			layout := draws.OneOf(d.Rand, draws.ThreeNodes, draws.ThreeNodes, draws.ThreeNodes, draws.ThreeNodes, draws.ThreeNodes, draws.ThreeNodes, five, separate)
			seen := newDecisions()
			timeout := impatientTimeout
			script := func(s *harness.Stage) { breakMinority(s, layout, d.Duration, seen) }
			switch d.Rand.IntN(12) {
			case 0, 1:
				layout = draws.ThreeNodes
				timeout = slowTimeout
				script = func(s *harness.Stage) { needSlowNode(s, seen) }
			case 2:
				layout = draws.Shape{Nodes: 2 * zones, Voters: zones}
				script = func(s *harness.Stage) { isolateZone(s, seen) }
			case 3:
				layout = draws.ThreeNodes
				script = func(s *harness.Stage) { flapLink(s, seen) }
			case 4, 5:
				layout = draws.ThreeNodes
				script = func(s *harness.Stage) { dropControllersLargePackets(s, seen) }
			}
			replicas := layout.Voters
			g := &harness.Generator{Draw: d, Plan: harness.Plan{FullSize: true, Nodes: layout.NodeConfigs(d.Rand), Net: draws.LAN(d.Rand)}}
			g.Topics = draws.ReplicatedTopics(d.Rand, 2, int16(replicas), replicas/2+1)
			g.Topics[0].Partitions = int32(replicas) // each broker leads one
			g.Topics[1].Transactional = true
			g.Topics[1].Durability = history.DurabilitySync
			g.Topics[1].AppendTime = false
			draws.Coordinated(d.Rand, g.Nodes)
			g.Set("transaction.state.log.replication.factor", replicas)
			g.Set("transaction.state.log.min.isr", replicas/2+1)
			g.Set("min.insync.replicas", replicas/2+1)
			g.Set("leader.imbalance.check.interval.seconds", draws.OneOf(d.Rand, 1, 5, 300))
			if layout.Nodes == 2*zones && !layout.Dedicated {
				for i := range g.Nodes {
					rack := config.Property{Name: "broker.rack", Value: fmt.Sprint(i % zones)}
					g.Nodes[i].Own = append(g.Nodes[i].Own, rack)
				}
			}
			g.AddClients(func(draw *rand.Rand, topics []*actor.Topic) []actor.Actor {
				return steadyClients(draw, topics, timeout)
			})
			g.Emitted = seen.note
			g.Script = script
			return g.Plan
		},
	}
}

// steadyClients draws clients that behave well, so that only the cluster can stall them.
func steadyClients(draw *rand.Rand, topics []*actor.Topic, timeout time.Duration) []actor.Actor {
	writer := draws.Prober(topics[0])
	writer.Timeout = timeout
	consumer := draws.Consumer(draw, topics)
	consumer.Committed = true
	churned := topics[0].Spec
	churned.Name = "churn"
	churned.Partitions = 1
	groupMember := workload.Member{
		Group: "g", Topics: topics[:1], Session: 6 * time.Second, Rebalance: 6 * time.Second, Every: draws.PaceLeast, Timeout: draws.ClientTimeout,
	}
	return []actor.Actor{
		writer, draws.IdempotentProducer(draw, topics[:1]), consumer, groupMember,
		workload.Jobs{
			// With one ID, each commit shows that the markers of the previous transaction were written.
			Transactions: workload.Transactions{IDs: []string{"x"}, Expires: 10 * time.Second, ValueBytes: 32, Aborts: 50},
			Outputs:      topics[1:], Every: draws.PaceMost, Sleep: draws.PaceMost, Timeout: draws.ClientTimeout,
		},
		workload.Admin{Every: draws.PaceLeast, Timeout: draws.ClientTimeout, Churn: churned, Steps: 2},
	}
}

// breakMinority breaks some nodes for good, may disturb a healthy one, and then demands progress.
func breakMinority(s *harness.Stage, layout draws.Shape, duration time.Duration, seen *decisions) {
	first := s.Between(harness.ApartFirst, harness.FirstFaultBy)
	if !s.Next(first) {
		return
	}
	bad := minority(s, layout)
	var background sync.WaitGroup
	defer background.Wait()
	ended := make(chan struct{})
	defer close(ended)
	seen.restart()
	suspects, faults := bad, 0
	for _, n := range bad {
		b := &badNode{Stage: s, node: n, background: &background, ended: ended}
		for range draws.OneOf(s.Rand, 1, 1, 1, 2) {
			f := draws.OneOf(s.Rand, lastingFaults...)
			s.World.Trace("inject", fmt.Sprintf("degraded-minority: %s %s", f.name, n.Host))
			f.strike(b)
			faults++
		}
		suspects = slices.Concat(suspects, b.others)
	}
	if s.Rand.IntN(3) == 0 {
		disturbHealthy(s, bad)
		faults++
	}
	factor := time.Duration(1)
	if len(bad) > 1 && !layout.Dedicated {
		factor = twoBadFactor
	}
	for left := duration - first - factor*requestsWithin; ; left -= demandEvery {
		demandProgress(s, factor)
		if left < demandEvery || !s.World.Sleep(demandEvery, s.Stop) {
			break
		}
	}
	s.World.Sleep(factor*requestsWithin, nil) // the heal must not help to meet the last demand
	if faults == 1 {
		seen.expectCalm(s, suspects)
	}
}

// minority draws the bad nodes. The active controller is often one of them.
func minority(s *harness.Stage, layout draws.Shape) []*world.Node {
	nodes := s.World.Nodes()
	voter := draws.OneOf(s.Rand, nodes[:layout.Voters]...)
	if s.Rand.IntN(3) == 0 {
		voter = s.Controller()
	}
	if layout.Dedicated {
		broker := draws.OneOf(s.Rand, nodes[layout.Voters:]...)
		return draws.OneOf(s.Rand, []*world.Node{voter}, []*world.Node{broker}, []*world.Node{voter, broker})
	}
	bad := []*world.Node{voter}
	for range layout.Voters/2 - 1 {
		bad = append(bad, draws.OneOf(s.Rand, nodes...))
	}
	return slices.Compact(bad)
}

// disturbHealthy makes the cluster decide again, with less knowledge than before: a healthy node loses its
// connections, its role or its memory.
func disturbHealthy(s *harness.Stage, bad []*world.Node) {
	healthy := slices.DeleteFunc(slices.Clone(s.World.Nodes()), func(n *world.Node) bool { return slices.Contains(bad, n) })
	n := draws.OneOf(s.Rand, healthy...)
	s.World.Sleep(s.Between(0, harness.ApartMost), s.Stop)
	s.World.Trace("inject", "degraded-minority: disturbing "+n.Host)
	switch s.Rand.IntN(3) {
	case 0:
		for _, other := range s.Others(n) {
			s.World.Fabric.Reset(n.Host, other)
		}
	case 1:
		n.Pause()
		s.World.Sleep(s.Between(time.Second, 3*time.Second), nil)
		n.Resume()
	default:
		n.Kill()
		s.World.Sleep(s.Between(0, 3*time.Second), nil)
		s.Start(n)
	}
}

func demandAppends(s *harness.Stage, why string, within time.Duration) {
	for partition := range s.Topics[0].Partitions() {
		s.Available(s.Topics[0], partition, why, within)
	}
}

func demandProgress(s *harness.Stage, factor time.Duration) {
	demandAppends(s, "a minority was half broken", factor*appendsWithin)
	for _, kind := range []history.Kind{history.KindCommitOffset, history.KindEndTxn, history.KindCreateTopic} {
		s.Succeeds(kind, factor*requestsWithin)
	}
}

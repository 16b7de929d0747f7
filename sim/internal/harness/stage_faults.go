package harness

import (
	"math"
	"slices"
	"time"

	"github.com/moldau/moldau/net/simnet"
	"github.com/moldau/moldau/sim/internal/draws"
	"github.com/moldau/moldau/sim/internal/world"
)

// Ending a transaction takes only milliseconds, so faults at random times rarely interrupt it.
// DisruptSoon targets that window.
const (
	endingLeast = 100 * time.Microsecond // after the request has left the producer
	endingMost  = 50 * time.Millisecond
)

// DisruptSoon takes a node offline within the next milliseconds and later restores it. Half of the
// time, one other node misses its last messages, so the remaining nodes have different data.
func (s *Stage) DisruptSoon(n *world.Node) {
	defer s.Keep([]*world.Node{n})()
	others := slices.DeleteFunc(slices.Clone(s.World.Nodes()), func(other *world.Node) bool { return other == n })
	if s.Rand.IntN(2) == 0 {
		other := draws.OneOf(s.Rand, others...)
		s.BlockOneWay(n, other)
		defer s.Reconnect(n, other)
		s.SleepAbout(FewMessages)
	}
	// The delay is log-uniform, because disk and network latencies vary by orders of magnitude.
	s.World.Sleep(time.Duration(float64(endingLeast)*math.Pow(float64(endingMost/endingLeast), s.Rand.Float64())), s.Stop)
	switch s.Rand.IntN(7) {
	case 0, 1:
		n.Kill()
		s.SleepAbout(AWhile)
	case 2:
		n.PowerLoss()
		s.SleepAbout(AWhile)
	case 3:
		if n.Pause() {
			s.World.Sleep(s.Between(100*time.Millisecond, 10*time.Second), s.Stop)
			n.Resume()
		}
	default: // isolate the node, so that pending requests never get a response
		s.World.Fabric.Isolate(n.Host)
		for _, other := range others {
			s.World.Fabric.HalfOpen(n.Host, other.Host)
		}
		s.SleepAbout(AWhile)
		s.World.Fabric.Rejoin(n.Host)
	}
	if !n.Running() {
		s.Start(n)
	}
}

// StartAll starts the nodes that are down, in any order.
func (s *Stage) StartAll() {
	nodes := slices.Clone(s.World.Nodes())
	s.Rand.Shuffle(len(nodes), func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
	for _, n := range nodes {
		s.World.Sleep(s.Between(0, time.Second), nil)
		if n.Running() {
			continue
		}
		if err := n.Start(); err != nil {
			s.World.Trace("inject", err.Error())
		}
	}
}

// RestartOne restarts a random node.
func (s *Stage) RestartOne(of []*world.Node) {
	n := of[s.Rand.IntN(len(of))]
	s.World.Trace("inject", "restart of "+n.Host)
	if s.Rand.IntN(2) == 0 {
		n.Kill()
	} else {
		n.PowerLoss()
	}
	s.SleepAbout(WithinSession)
	s.Start(n)
}

// Keep prevents other faults and the supervisor from restarting the nodes until release is called.
func (s *Stage) Keep(nodes []*world.Node) (release func()) {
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

// Link changes the link from one node to another until undo is called.
func (s *Stage) Link(from, to *world.Node, change func(*simnet.Link)) (undo func()) {
	return s.Injector.Site("script", from).Link(from.Host, to.Host, change)
}

// HealAll heals all network partitions, starts all stopped nodes and waits until they are ready.
func (s *Stage) HealAll() {
	nodes := s.World.Nodes()
	for i, a := range nodes {
		s.World.Fabric.Rejoin(a.Host)
		a.Resume()
		for _, b := range nodes[:i] {
			s.World.Fabric.Heal(a.Host, b.Host)
		}
	}
	s.StartAll()
	for _, n := range nodes {
		s.World.Await(n.Ready(), RestartWait)
	}
}

// BlockOneWay blocks traffic from one node to another. Requests in the opposite direction still
// arrive, but their responses do not.
func (s *Stage) BlockOneWay(from, to *world.Node) { s.World.Fabric.PartitionOneWay(from.Host, to.Host) }

// Disconnect blocks both directions between two nodes.
func (s *Stage) Disconnect(a, b *world.Node) { s.World.Fabric.Partition(a.Host, b.Host) }

// Reconnect heals the link between two nodes.
func (s *Stage) Reconnect(a, b *world.Node) { s.World.Fabric.Heal(a.Host, b.Host) }

// Start starts a stopped node and waits until it is ready.
func (s *Stage) Start(n *world.Node) {
	if err := n.Start(); err != nil {
		s.World.Trace("inject", err.Error())
		return
	}
	s.World.Await(n.Ready(), RestartWait)
}

// Wipe replaces all log directories of a node that is down.
func (s *Stage) Wipe(n *world.Node) {
	for _, dir := range n.LogDirs() {
		if err := s.World.Replace(n, dir); err != nil {
			s.World.Trace("inject", err.Error())
		}
	}
}

// Restart kills, powers off or stops a node, and waits until its next process is ready.
func (s *Stage) Restart(n *world.Node) {
	f := draws.Faults("kill", "power", "stop")[s.Rand.IntN(3)]
	f.Strike(s.Injector.Site(f.Name, n))
	s.World.Await(n.Ready(), RestartWait)
}

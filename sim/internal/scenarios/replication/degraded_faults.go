package replication

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/moldau/moldau/disk/simfs"
	"github.com/moldau/moldau/net/simnet"
	"github.com/moldau/moldau/sim/internal/draws"
	"github.com/moldau/moldau/sim/internal/harness"
	"github.com/moldau/moldau/sim/internal/world"
)

// This file has the faults of the scenario degraded-minority. They last until the final heal.

// badNode is a node outside the healthy majority.
type badNode struct {
	*harness.Stage
	node *world.Node
	// background runs the faults that repeat, until ended is closed.
	background *sync.WaitGroup
	ended      <-chan struct{}
	// others lists the other ends of the faults that concern a single link. Either end may be blamed for those.
	others []*world.Node
}

type lastingFault struct {
	name   string
	strike func(*badNode)
}

// lastingFaults lists closed ports several times, because they have the most variants.
var lastingFaults = []lastingFault{
	{"closed-port", (*badNode).closeOwnPorts},
	{"closed-port", (*badNode).closeOwnPorts},
	{"closed-port", (*badNode).closeOwnPorts},
	{"cannot-call", (*badNode).closePeersPorts},
	{"cut", (*badNode).cut},
	{"loss", (*badNode).losePackets},
	{"distant", func(b *badNode) { b.delayLinks(b.peers()) }},
	{"mtu", (*badNode).dropLargePackets},
	{"mtu", (*badNode).dropLargePackets},
	{"slow-disk", (*badNode).slowDisk},
	{"hung-disk", (*badNode).hangDisk},
	{"pauses", (*badNode).pause},
}

// peers draws one other node, or all of them.
func (b *badNode) peers() []*world.Node {
	all := slices.DeleteFunc(slices.Clone(b.World.Nodes()), func(n *world.Node) bool { return n == b.node })
	peers := draws.OneOf(b.Rand, all, all, []*world.Node{draws.OneOf(b.Rand, all...)})
	if len(peers) == 1 {
		b.others = append(b.others, peers...)
	}
	return peers
}

func (b *badNode) closeOwnPorts() {
	closePorts := b.firewall()
	for _, peer := range b.peers() {
		closePorts(peer, b.node)
	}
}

func (b *badNode) closePeersPorts() {
	closePorts := b.firewall()
	for _, peer := range b.peers() {
		closePorts(b.node, peer)
	}
}

// firewall draws the ports that are closed, and whether established connections survive.
func (b *badNode) firewall() (closePorts func(from, to *world.Node)) {
	ports := draws.OneOf(b.Rand, []int{world.ClientPort}, []int{world.ControllerPort}, []int{world.ClientPort, world.ControllerPort})
	onlyNew := b.Rand.IntN(4) == 0
	return func(from, to *world.Node) {
		b.World.Trace("inject", fmt.Sprintf("degraded-minority: %s cannot call %s at %v; only new connections: %t", from.Host, to.Host, ports, onlyNew))
		for _, port := range ports {
			b.World.Fabric.ClosePort(from.Host, to.Host, port)
			if !onlyNew {
				b.World.Fabric.HalfOpenPort(from.Host, to.Host, port)
			}
		}
	}
}

// cut drops all traffic in one direction or in both.
func (b *badNode) cut() {
	direction := draws.OneOf(b.Rand, "in", "out", "both")
	for _, peer := range b.peers() {
		b.World.Trace("inject", fmt.Sprintf("degraded-minority: %s, %s", peer.Host, direction))
		if direction != "out" {
			b.World.Fabric.PartitionOneWay(peer.Host, b.node.Host)
		}
		if direction != "in" {
			b.World.Fabric.PartitionOneWay(b.node.Host, peer.Host)
		}
	}
}

// losePackets delays some writes, as TCP's retransmissions do.
func (b *badNode) losePackets() {
	share := draws.OneOf(b.Rand, 0.01, 0.05, 0.3)
	longest := draws.OneOf(b.Rand, 400*time.Millisecond, 2*time.Second)
	lose := func(l *simnet.Link) {
		l.SpikeShare = share
		l.SpikeMax = longest
	}
	for _, peer := range b.peers() {
		b.World.Trace("inject", fmt.Sprintf("degraded-minority: %s, a share of %v for up to %v", peer.Host, share, longest))
		b.Link(peer, b.node, lose)
		b.Link(b.node, peer, lose)
	}
}

// delayLinks lengthens the round trips, equally in both directions or mostly in one.
func (b *badNode) delayLinks(peers []*world.Node) {
	roundTrip := draws.OneOf(b.Rand, 150*time.Millisecond, 300*time.Millisecond, 600*time.Millisecond, time.Second)
	out := roundTrip * draws.OneOf[time.Duration](b.Rand, 1, 5, 5, 9) / 10
	for _, peer := range peers {
		b.World.Trace("inject", fmt.Sprintf("degraded-minority: %s, %v out and %v in", peer.Host, out, roundTrip-out))
		b.Link(b.node, peer, func(l *simnet.Link) { l.Delay = out })
		b.Link(peer, b.node, func(l *simnet.Link) { l.Delay = roundTrip - out })
	}
}

// dropLargePackets limits the size of packets in one direction or in both, as a wrong MTU does.
func (b *badNode) dropLargePackets() {
	direction := draws.OneOf(b.Rand, "in", "out", "both")
	size := draws.OneOf[int64](b.Rand, 500, packetBytes)
	limit := func(l *simnet.Link) { l.WriteBytesMax = size }
	for _, peer := range b.peers() {
		b.World.Trace("inject", fmt.Sprintf("degraded-minority: %s, %s, up to %d bytes", peer.Host, direction, size))
		if direction != "out" {
			b.Link(peer, b.node, limit)
		}
		if direction != "in" {
			b.Link(b.node, peer, limit)
		}
	}
}

func (b *badNode) slowDisk() {
	b.delaySyncs(draws.OneOf(b.Rand, 200*time.Millisecond, 700*time.Millisecond, 3*time.Second))
}

func (b *badNode) delaySyncs(latency time.Duration) {
	b.World.Trace("inject", fmt.Sprintf("degraded-minority: syncs take %v", latency))
	b.Injector.Site("script", b.node).Disk(func(f *simfs.Faults) { f.SyncLatency = latency })
}

func (b *badNode) hangDisk() { b.node.Disk.Hang(func(string) bool { return true }) }

// pause stops the process for good, or again and again.
func (b *badNode) pause() {
	stopped := draws.OneOf(b.Rand, 400*time.Millisecond, 2*time.Second, time.Hour)
	running := draws.OneOf(b.Rand, 600*time.Millisecond, 2*time.Second)
	b.World.Trace("inject", fmt.Sprintf("degraded-minority: stopped for %v, running for %v", stopped, running))
	b.background.Go(func() {
		for b.node.Pause() && b.World.Sleep(stopped, b.ended) {
			b.node.Resume()
			if !b.World.Sleep(running, b.ended) {
				return
			}
		}
	})
}

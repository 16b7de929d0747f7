package cluster

import (
	"runtime"
	"testing"
	"time"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/linearizability/history"
)

// delayMax is the maximum delay that a network fault adds.
const delayMax = 300 * time.Millisecond

// TestChaosOfWires is TestChaos with additional network faults. A node's connections to other
// nodes, to clients, or to both are silently blocked in one or both directions, delayed, or reset.
// Java and librdkafka clients also take part.
func TestChaosOfWires(t *testing.T) {
	peer.Heavy(t)
	if runtime.GOOS != "linux" {
		peer.Skip(t, "Linux", "the test identifies peers through the socket table")
	}
	o := otherClients(t)
	c := newChaos(t, "wires", true)
	c.create(&topic{name: "few", partitions: 3, durability: history.DurabilitySync}, &topic{name: "one", partitions: 1, durability: history.DurabilitySync})
	c.add(o)
	c.run(testDuration(t, wiresDuration))
}

// injectNetworkFault applies one fault to a node's connections and then heals it. The other nodes
// form a majority and make progress without the node. If only clients lose the node, it remains
// leader, and the clients may have to wait for the fault to heal. All clients must then make
// progress.
func (c *chaos) injectNetworkFault(id int32, what string) {
	c.t.Helper()
	a, b := id%node.Nodes+1, (id+1)%node.Nodes+1
	others := []struct {
		name string
		ids  []int32
	}{
		{"nodes", []int32{a, b}}, {"one node", []int32{a}}, {"clients", []int32{node.Client}}, {"all", []int32{a, b, node.Client}},
	}[c.rng.IntN(4)]
	by := time.Duration(c.rng.Int64N(int64(delayMax)))
	injectFault := []struct {
		name string
		cuts bool
		do   func(other int32)
	}{
		{"cut off from", true, func(other int32) { c.wires.Cut(id, other); c.wires.Cut(other, id) }},
		{"unable to send to", true, func(other int32) { c.wires.Cut(id, other) }},
		{"unable to receive from", true, func(other int32) { c.wires.Cut(other, id) }},
		{"delayed towards", false, func(other int32) { c.wires.Delay(id, other, by) }},
		{"delayed from", false, func(other int32) { c.wires.Delay(other, id, by) }},
		{"reset with", false, func(other int32) { c.wires.Reset(id, other) }},
	}[c.rng.IntN(6)]
	for _, other := range others.ids {
		injectFault.do(other)
	}
	how := injectFault.name + " " + others.name
	c.note(how, what, id)
	c.load.record.event(history.Event{Kind: history.EventNetworkCut, Node: id, Name: how})
	wait := injectFault.cuts && others.name == "clients"
	if wait {
		<-time.After(time.Duration(c.rng.Int64N(int64(outageMax))))
	} else {
		c.awaitMajorityProgress()
	}
	c.wires.Heal()
	healed := c.load.record.now()
	c.load.record.event(history.Event{Kind: history.EventNetworkHeal, Node: id})
	if wait {
		c.progress(healed, c.load.clients...)
	}
	c.acked(1 + c.rng.IntN(acksMax))
	if c.rng.IntN(2) == 0 {
		c.awaitInSync()
	}
}

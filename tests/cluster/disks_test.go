package cluster

import (
	"testing"
	"time"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/linearizability/history"
)

const (
	// diskSlow is the delay added to each call on a slow disk. diskFaultDuration is how long a disk
	// is slow or hung, which exceeds the maximum follower lag.
	diskSlow          = 300 * time.Millisecond
	diskFaultDuration = 10 * time.Second
)

// TestChaosOfDisks makes writes, syncs or both slow or hung on one node at a time, including
// leaders and controllers. Appends must continue, also from Java and librdkafka producers, and no
// acknowledged record may be lost.
func TestChaosOfDisks(t *testing.T) {
	peer.Heavy(t)
	o := otherClients(t)
	c := newChaos(t, "disks", false)
	c.strace = peer.Program(t, "strace")
	heal, err := node.SlowDisk(c.strace, c.cluster.Node(1).PID, node.Syncs, 0)
	if err != nil {
		peer.Skip(t, "strace", err.Error())
	}
	if err := heal(); err != nil {
		t.Fatal(err)
	}
	c.create(&topic{name: "few", partitions: 3, durability: history.DurabilitySync}, &topic{name: "one", partitions: 1, durability: history.DurabilitySync})
	c.add(o)
	c.run(testDuration(t, disksDuration))
}

// injectDiskFault slows down or hangs one node's disk. The other nodes must take over its
// leadership and make progress without it.
func (c *chaos) injectDiskFault(id int32, what string) {
	c.t.Helper()
	how, by := "hang", 2*waitTimeout
	if c.faults%2 == 0 {
		how, by = "are slow", diskSlow
	}
	affected := []struct{ name, calls string }{{"syncs", node.Syncs}, {"writes", node.Writes}, {"syncs and writes", node.Syncs + "," + node.Writes}}[c.rng.IntN(3)]
	how = affected.name + " " + how
	c.note(how, what, id)
	heal, err := node.SlowDisk(c.strace, c.cluster.Node(id).PID, affected.calls, by)
	if err != nil {
		c.t.Fatal(err)
	}
	c.load.record.event(history.Event{Kind: history.EventFault, Node: id, Name: how})
	over := time.After(diskFaultDuration)
	c.awaitMajorityProgress()
	<-over
	if err := heal(); err != nil {
		c.t.Fatal(err)
	}
	c.acked(1 + c.rng.IntN(acksMax))
	c.awaitInSync()
}

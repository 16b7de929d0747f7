package broker_test

import (
	"testing"
	"time"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/disk/faultfs"
)

// A node that is stopped as soon as the previous node is ready again waits until that node is in
// sync. Otherwise their shared partitions would have no leader.
func TestRollingRestart(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	one := config.Property{Name: "min.insync.replicas", Value: "1"}
	c.voters(one)
	cl := c.nodes[1].client()
	cl.createTopicRF("t", 2)
	cl.conn.Close()
	p := c.seen("t")
	first, next := p.Replicas[1], p.Replicas[0]
	c.stop(first)
	leader := c.nodes[next].client()
	if r := leader.produce("t", 0, -1, records(t, batch.CodecNone, "a")); r.ErrorCode != 0 {
		t.Fatal(r)
	}
	leader.conn.Close()
	slow := faultfs.New(c.disks[first], sysclock.New())
	slow.Add(faultfs.Rule{Ops: []faultfs.Op{faultfs.OpWrite}, Pattern: "data/t-0/*.log", Delay: 300 * time.Millisecond})
	c.files = slow
	c.begin(first, config.Property{Name: "controller.quorum.voters", Value: threeVoters}, one).awaitReady()
	c.stop(next)
	c.await("a leader", func() bool { return c.seen("t").Leader == first })
	c.stopAll()
}

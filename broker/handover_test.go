package broker_test

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/disk/faultfs"
	"github.com/moldau/moldau/disk/object/simstore"
)

// leaderAcks is a producer with acks=1 and without idempotence. It retries each record at the current leader.
type leaderAcks struct {
	c       *cluster
	via     *node // whose metadata it uses
	acked   []string
	longest time.Duration // wait for a response
	stop    chan struct{}
	stopped chan struct{}
}

// produceWithLeaderAcks writes a record to the topic "t" every 5 ms.
func (c *cluster) produceWithLeaderAcks(via int32) *leaderAcks {
	p := &leaderAcks{c: c, via: c.nodes[via], stop: make(chan struct{}), stopped: make(chan struct{})}
	p.acked = c.readAll("t")
	clients := map[int32]*client{}
	for id, n := range c.nodes { //det:ok all are connected
		clients[id] = n.client()
	}
	go func() {
		defer close(p.stopped)
		for {
			select {
			case <-p.stop:
				return
			case <-time.After(5 * time.Millisecond):
			}
			p.send(clients[p.via.broker.Image().TopicByName("t").Partition(0).Leader])
		}
	}()
	return p
}

func (p *leaderAcks) send(leader *client) {
	value := fmt.Sprintf("%01000d", len(p.acked))
	began := time.Now()
	if leader.produce("t", 0, 1, records(p.c.t, batch.CodecNone, value)).ErrorCode == 0 {
		p.acked = append(p.acked, value)
	}
	p.longest = max(p.longest, time.Since(began))
}

// finish stops the producer, and checks that the log has each acknowledged record once and in order.
func (p *leaderAcks) finish() {
	p.c.t.Helper()
	pass(time.Second)
	close(p.stop)
	<-p.stopped
	pass(2 * time.Second)
	if got := p.c.readAll("t"); len(got) < 100 || !slices.EqualFunc(got, p.acked, strings.HasSuffix) {
		p.c.t.Fatalf("the log has %d records, and not the %d that were acknowledged", len(got), len(p.acked))
	}
}

func (n *node) electPreferred() kafka.ErrorCode {
	cl := n.client()
	defer cl.conn.Close()
	req := &kmsg.ElectLeadersRequest{Version: 2, TimeoutMillis: 30_000}
	req.Topics = []kmsg.ElectLeadersRequestTopic{{Topic: "t", Partitions: []int32{0}}}
	return kafka.ErrorCode(cl.roundTrip(req).(*kmsg.ElectLeadersResponse).Topics[0].Partitions[0].ErrorCode)
}

// TestPlannedChangesLoseNothing uses the store path, on which followers are hundreds of milliseconds behind.
func TestPlannedChangesLoseNothing(t *testing.T) {
	changes := map[string]func(c *zoned){
		"shutdown": func(c *zoned) { c.stop(1) },
		"shutdown with a hanging store": func(c *zoned) {
			c.disturb(func(simstore.Op, string) simstore.Fault { return simstore.Fault{Delay: time.Minute} })
			pass(500 * time.Millisecond)
			c.stop(1)
		},
		"automatic election": func(c *zoned) { c.nodes[2].reassign("t", []int32{2, 1, 3}) },
		"move":               func(c *zoned) { c.nodes[2].reassign("t", []int32{2, 3}) },
	}
	for name, change := range changes { //det:ok the cases are independent
		t.Run(name, func(t *testing.T) {
			withZones(t, "abc", func(c *zoned) {
				c.create("t", storePath)
				c.awaitStore("t")
				c.write("t", -1, 1)
				p := c.produceWithLeaderAcks(2)
				pass(2 * time.Second)
				change(c)
				c.await("another leader", func() bool { return c.nodes[2].sees("t").Leader == 2 })
				p.finish()
			})
		})
	}
}

// hangDisk makes each sync of a node take six seconds.
func (c *halfBroken) hangDisk(id int32) (repair func()) {
	return c.hosts[id].disk.Add(faultfs.Rule{Ops: []faultfs.Op{faultfs.OpSync}, Delay: 6 * time.Second})
}

var manualElections = config.Property{Name: "auto.leader.rebalance.enable", Value: "false"}

// TestElectionWaitsForItsSuccessor checks that a successor that stops fetching costs one pause of two seconds.
func TestElectionWaitsForItsSuccessor(t *testing.T) {
	withHalfBroken(t, func(c *halfBroken) {
		c.create("t", []int32{c.active, c.a, c.b})
		c.nodes[c.b].reassign("t", []int32{c.a, c.active, c.b})
		p := c.produceWithLeaderAcks(c.b)
		pass(time.Second)
		repair := c.hangDisk(c.a)
		pass(100 * time.Millisecond)
		if code := c.nodes[c.b].electPreferred(); code != kafka.ErrRequestTimedOut || c.state(c.b).Leader != c.active {
			c.t.Fatalf("the election returned %s, and the partition is %+v", code, c.state(c.b))
		}
		if n := c.nodes[c.active].events.count("handover-postponed"); n != 1 {
			c.t.Errorf("%d drains timed out, want 1: the successor was not close to catching up afterwards", n)
		}
		repair()
		c.await("the retry", func() bool { return c.state(c.b).Leader == c.a })
		p.finish()
		if p.longest < 2*time.Second || p.longest > 2200*time.Millisecond {
			c.t.Errorf("writes stopped for %v of virtual time, want 2s", p.longest)
		}
	}, manualElections, config.Property{Name: "moldau.demotion.enable", Value: "false"},
		config.Property{Name: "replica.lag.time.max.ms", Value: "30000"})
}

// TestElectionWaitsForCommits checks that a slow third replica does not make the election fail a batch that the
// successor has. Its producer would repeat it.
func TestElectionWaitsForCommits(t *testing.T) {
	withHalfBroken(t, func(c *halfBroken) {
		c.create("t", []int32{c.active, c.a, c.b})
		c.nodes[c.a].reassign("t", []int32{c.a, c.active, c.b})
		defer c.hosts[c.b].disk.Add(faultfs.Rule{Ops: []faultfs.Op{faultfs.OpSync}, Delay: time.Second})()
		cl := c.nodes[c.active].client()
		defer cl.conn.Close()
		result := make(chan int16)
		go func() { result <- cl.produce("t", 0, -1, records(c.t, batch.CodecNone, "x")).ErrorCode }()
		pass(100 * time.Millisecond)
		elected := c.nodes[c.a].electPreferred()
		if produced := kafka.ErrorCode(<-result); produced != kafka.ErrNone || elected != kafka.ErrNone {
			c.t.Errorf("the write returned %s, and the election %s", produced, elected)
		}
	}, manualElections)
}

// TestLastReplicaReportsItsShutdown checks the report of records that only the stopping broker has.
func TestLastReplicaReportsItsShutdown(t *testing.T) {
	withHalfBroken(t, func(c *halfBroken) {
		c.create("t", []int32{c.active, c.a}, "min.insync.replicas=2")
		c.stop(c.a)
		last := c.nodes[c.active]
		cl := last.client()
		code := cl.produce("t", 0, 1, records(c.t, batch.CodecNone, "x")).ErrorCode
		cl.conn.Close()
		c.stop(c.active)
		if code != 0 || !last.events.has("handover-incomplete") {
			c.t.Errorf("the write returned %d, or the shutdown does not report it", code)
		}
	})
}

// TestShutdownSkipsASlowSuccessor checks that the next replica is not elected without the last records.
func TestShutdownSkipsASlowSuccessor(t *testing.T) {
	withHalfBroken(t, func(c *halfBroken) {
		c.create("t", []int32{c.a, c.b, c.active})
		p := c.produceWithLeaderAcks(c.active)
		pass(time.Second)
		c.hosts[c.b].block(brokerAddress(c.a))
		pass(100 * time.Millisecond)
		log := c.nodes[c.a].events
		c.stop(c.a)
		c.hosts[c.b].block()
		if leader := c.state(c.active).Leader; leader != c.active || log.has("handover-incomplete") {
			c.t.Errorf("broker %d leads, want %d without a warning", leader, c.active)
		}
		p.finish()
	}, manualElections)
}

// TestShutdownSkipsTheReplicaThatDelaysACommit uses acks=all, so the slow replica has all acknowledged records.
func TestShutdownSkipsTheReplicaThatDelaysACommit(t *testing.T) {
	withHalfBroken(t, func(c *halfBroken) {
		c.create("t", []int32{c.a, c.b, c.active})
		c.append("t", "committed")
		defer c.hangDisk(c.b)()
		cl := c.nodes[c.a].client()
		defer cl.conn.Close()
		var sending sync.WaitGroup
		defer sending.Wait()
		sending.Go(func() { cl.produce("t", 0, -1, records(c.t, batch.CodecNone, "waiting")) })
		pass(100 * time.Millisecond)
		c.stop(c.a)
		if leader := c.state(c.active).Leader; leader != c.active {
			c.t.Errorf("broker %d leads, want %d", leader, c.active)
		}
	}, manualElections, config.Property{Name: "moldau.disk.stall.ms", Value: "60000"})
}

// TestDeletedRecordsDoNotReturn elects a replica that was offline during a deletion.
func TestDeletedRecordsDoNotReturn(t *testing.T) {
	cases := map[string]missedDeletion{
		"inside its log":   {},
		"beyond its log":   {records: 10},
		"while unassigned": {unassigned: true},
	}
	for name, missed := range cases { //det:ok independent
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			onVirtualClock(t, func(t *testing.T) { checkDeletionAfterUncleanElection(t, missed) })
		})
	}
}

// missedDeletion is what happens while a replica is offline.
type missedDeletion struct {
	records    int64 // are written before the deletion
	unassigned bool  // the replica is removed before the deletion, and added again afterwards
}

func checkDeletionAfterUncleanElection(t *testing.T, missed missedDeletion) {
	c := newCluster(t)
	defer c.stopAll()
	c.voters()
	broker := []config.Property{
		{Name: "controller.quorum.voters", Value: threeVoters}, {Name: "process.roles", Value: "broker"},
		{Name: "listeners", Value: "PLAINTEXT://n4:9092"},
	}
	c.begin(4, broker...).awaitReady()
	c.createLedBy("t", []int32{1, 4}, "unclean.leader.election.enable=true")
	write := func(n int64) {
		for range n {
			c.append("t", "x")
		}
	}
	write(10)
	c.stop(4)
	write(missed.records)
	if missed.unassigned {
		c.nodes[1].reassign("t", []int32{1})
		c.await("the removal", func() bool { return len(c.nodes[1].sees("t").Replicas) == 1 })
	}
	want := 6 + missed.records
	cl := c.nodes[1].client()
	if r := cl.deleteRecords("t", 0, want); r.ErrorCode != 0 || r.LowWatermark != want {
		t.Fatalf("the deletion returned %+v", r)
	}
	cl.conn.Close()
	if missed.unassigned {
		c.nodes[1].reassign("t", []int32{1, 4})
		c.await("the assignment", func() bool { return len(c.nodes[2].sees("t").Replicas) == 2 })
	}
	c.stop(1)
	c.begin(4, broker...).awaitReady()
	c.append("t", "new")
	cl = c.nodes[4].client()
	defer cl.conn.Close()
	if start := cl.listOffset("t", 0, -2).Offset; start != want {
		t.Errorf("the log starts at %d after a deletion below %d", start, want)
	}
}

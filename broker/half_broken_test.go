package broker_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/disk/faultfs"
	"github.com/moldau/moldau/internal/protocol/healthapi"
)

// halfBroken is a cluster of three nodes with both roles, on a virtual clock. Its topic "t" has one
// partition.
type halfBroken struct {
	*cluster
	active, a, b int32 // the active controller and the two other nodes
}

var halfBrokenProperties = []config.Property{{Name: "leader.imbalance.check.interval.seconds", Value: "2"}, oneCoordinator}

func withHalfBroken(t *testing.T, test func(c *halfBroken), properties ...config.Property) {
	t.Helper()
	t.Parallel()
	onVirtualClock(t, func(t *testing.T) {
		c := &halfBroken{cluster: newFaultyCluster(t, 1, 2, 3)}
		c.voters(slices.Concat(halfBrokenProperties, properties)...)
		c.active = c.nodes[1].activeController()
		c.a = c.active%3 + 1
		c.b = c.a%3 + 1
		test(c)
	})
}

func brokerAddress(id int32) string { return fmt.Sprintf("n%d:9092", id) }

// pass lets virtual time pass.
func pass(d time.Duration) { sysclock.New().Sleep(d, nil) }

// create creates a topic, and lets all replicas start.
func (c *halfBroken) create(name string, replicas []int32, configs ...string) {
	c.t.Helper()
	c.createLedBy(name, replicas, configs...)
	pass(time.Second)
}

// state returns the partition according to a node.
func (c *halfBroken) state(id int32) *metaimage.Partition {
	return c.nodes[id].broker.Image().TopicByName("t").Partition(0)
}

// try sends one record with acks=all and a timeout of a second to the leader that a node names.
func (c *halfBroken) try(via int32) bool {
	leader := c.nodes[c.state(via).Leader]
	if leader == nil {
		return false
	}
	cl := leader.client()
	defer cl.conn.Close()
	req := &kmsg.ProduceRequest{Version: 9, Acks: -1, TimeoutMillis: 1000, Topics: []kmsg.ProduceRequestTopic{{
		Topic: "t", Partitions: []kmsg.ProduceRequestTopicPartition{{Records: records(c.t, batch.CodecNone, "x")}},
	}}}
	return cl.roundTrip(req).(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode == 0
}

// write writes for a time, and returns the longest wait for an acknowledgement.
func (c *halfBroken) write(via int32, d time.Duration) (longest time.Duration) {
	acked := time.Now()
	for end := acked.Add(d); time.Now().Before(end); pass(100 * time.Millisecond) {
		ok := c.try(via)
		longest = max(longest, time.Since(acked))
		if ok {
			acked = time.Now().Add(100 * time.Millisecond)
		}
	}
	return longest
}

func (c *halfBroken) wantWrites(via int32, d, waitMax time.Duration) {
	c.t.Helper()
	if got := c.write(via, d); got > waitMax {
		c.t.Fatalf("a write waited %v of virtual time, want at most %v; the partition is %+v", got, waitMax, c.state(via))
	}
}

func TestControllerWithAClosedPortStepsBack(t *testing.T) {
	withHalfBroken(t, func(c *halfBroken) {
		c.create("t", []int32{c.a, c.b, c.active})
		c.hosts[c.a].block(controllerAddress(c.active))
		c.hosts[c.b].block(controllerAddress(c.active))
		c.wantWrites(c.a, 10*time.Second, 0)
		if got := c.nodes[c.a].activeController(); got == c.active {
			c.t.Errorf("node %d is still the active controller", got)
		}
		if got := c.state(c.a); got.LeaderEpoch != 0 || got.PartitionEpoch != 0 {
			c.t.Errorf("a broker was fenced: %+v", got)
		}
	})
}

// Starting brokers send no heartbeats, and the active controller has already fenced them.
func TestControllerWithAClosedPortStepsBackForStartingBrokers(t *testing.T) {
	t.Parallel()
	onVirtualClock(t, func(t *testing.T) {
		c := newFaultyCluster(t, 4)
		voters := config.Property{Name: "controller.quorum.voters", Value: threeVoters}
		brokerOnly := []config.Property{voters, {Name: "process.roles", Value: "broker"}, {Name: "listeners", Value: "PLAINTEXT://n4:9092"}}
		c.voters()
		c.begin(4, brokerOnly...).awaitReady()
		c.stop(4)
		active := c.nodes[1].activeController()
		c.hosts[4].block(controllerAddress(active))
		restarted := c.begin(4, brokerOnly...)
		c.await("the step back", func() bool { return c.nodes[active].events.has("controller-stepped-back") })
		restarted.awaitReady()
	})
}

func TestNodeThatCannotCallCausesNoStepBack(t *testing.T) {
	withHalfBroken(t, func(c *halfBroken) {
		c.create("t", []int32{c.a, c.b, c.active})
		c.hosts[c.a].block(controllerAddress(c.active), controllerAddress(c.b))
		c.wantWrites(c.b, 10*time.Second, 1500*time.Millisecond)
		if c.nodes[c.active].events.has("controller-stepped-back") {
			c.t.Error("the controller stepped back")
		}
	})
}

func TestUnreachableLeaderIsReplaced(t *testing.T) {
	withHalfBroken(t, func(c *halfBroken) {
		c.create("t", []int32{c.a, c.b, c.active})
		c.wantWrites(c.b, time.Second, 0)
		c.hosts[c.b].block(brokerAddress(c.a))
		c.hosts[c.active].block(brokerAddress(c.a))
		c.wantWrites(c.b, 8*time.Second, 5*time.Second)
		replaced := c.state(c.b)
		c.wantWrites(c.b, 8*time.Second, 0) // through several checks for preferred leaders
		if got := c.state(c.b); got.Leader == c.a || len(got.ISR) != 3 || got.PartitionEpoch != replaced.PartitionEpoch {
			c.t.Fatalf("the partition went from %+v to %+v", replaced, got)
		}
		c.hosts[c.b].block()
		c.hosts[c.active].block()
		c.await("the preferred leader", func() bool { return c.state(c.b).Leader == c.a })
		if !c.nodes[c.b].events.has("peer-reachable") || c.nodes[c.b].events.has("broker-avoided") {
			c.t.Error("the follower did not report the recovery, or was blamed")
		}
	})
}

// The leader's heartbeats arrive, but it has no connection for the request that removes a follower from the ISR.
func TestStrandedLeaderIsReplaced(t *testing.T) {
	withHalfBroken(t, func(c *halfBroken) {
		c.create("t", []int32{c.a, c.active, c.b})
		c.hosts[c.a].blockNew(controllerAddress(c.active))
		c.stop(c.b)
		c.comeBack(c.b)
		c.await("a complete ISR", func() bool { return len(c.state(c.active).ISR) == 3 })
		c.wantProblem(c.a, healthapi.ProblemUnreachable+"controller %d at %s", c.active, controllerAddress(c.active))
	})
}

func TestOneBrokenLinkLeavesOnlyConnectedLeaders(t *testing.T) {
	withHalfBroken(t, func(c *halfBroken) {
		c.create("t", []int32{c.a, c.b, c.active})
		c.create("u", []int32{c.b, c.a, c.active})
		c.hosts[c.a].block(brokerAddress(c.b), controllerAddress(c.b))
		c.hosts[c.b].block(brokerAddress(c.a), controllerAddress(c.a))
		c.wantWrites(c.active, 10*time.Second, 5500*time.Millisecond)
		img := c.nodes[c.active].broker.Image()
		leaders := []int32{c.state(c.active).Leader, img.TopicByName("u").Partition(0).Leader}
		if !slices.Contains(leaders, c.active) || leaders[0] == leaders[1] {
			c.t.Errorf("the leaders are %v, want node %d and one end of the link", leaders, c.active)
		}
	})
}

func TestOneBrokenLinkDoesNotWaitForTheAllowedLag(t *testing.T) {
	withHalfBroken(t, func(c *halfBroken) {
		c.create("t", []int32{c.a, c.b, c.active})
		c.create("u", []int32{c.b, c.a, c.active})
		c.hosts[c.a].block(brokerAddress(c.b))
		c.hosts[c.b].block(brokerAddress(c.a))
		pass(6 * time.Second)
		for _, name := range []string{"t", "u"} {
			p := c.nodes[c.active].broker.Image().TopicByName(name).Partition(0)
			if p.Leader != c.active && len(p.ISR) != 2 {
				c.t.Errorf("%s waits for a follower that cannot fetch: %+v", name, p)
			}
		}
	}, config.Property{Name: "replica.lag.time.max.ms", Value: "30000"})
}

func TestDedicatedVotersReportBrokenLinks(t *testing.T) {
	t.Parallel()
	onVirtualClock(t, func(t *testing.T) {
		c := newFaultyCluster(t, 1, 2, 3)
		c.startControllers(1, 2, 3)
		n := c.beginBroker()
		n.awaitReady()
		from := n.activeController()%3 + 1
		to := from%3 + 1
		unreachable := func() []healthapi.Link {
			req := kmsg.NewPtrDescribeQuorumRequest()
			req.Topics = []kmsg.DescribeQuorumRequestTopic{{Topic: kafka.MetadataTopicName, Partitions: make([]kmsg.DescribeQuorumRequestTopicPartition, 1)}}
			cl := n.client()
			defer cl.conn.Close()
			return healthapi.VoterReportsIn(&cl.roundTrip(req).(*kmsg.DescribeQuorumResponse).UnknownTags)[from].Unreachable
		}
		c.hosts[from].block(controllerAddress(to))
		pass(15 * time.Second)
		if got := unreachable(); len(got) != 1 || got[0].Node != to || got[0].Address != controllerAddress(to) {
			t.Errorf("voter %d reports %+v, want its link to voter %d", from, got, to)
		}
		c.hosts[from].block()
		pass(6 * time.Second)
		if got := unreachable(); len(got) > 0 {
			t.Errorf("after the repair, voter %d reports %+v", from, got)
		}
	})
}

// The partition has no successor that min.insync.replicas replicas reach.
func TestISRStaysSmallWhileFollowersCannotFetch(t *testing.T) {
	withHalfBroken(t, func(c *halfBroken) {
		c.create("t", []int32{c.a, c.b}, "min.insync.replicas=2")
		c.wantWrites(c.b, time.Second, 0)
		c.hosts[c.a].block(brokerAddress(c.b))
		c.hosts[c.b].block(brokerAddress(c.a))
		c.write(c.b, 20*time.Second)
		if got := c.state(c.b); got.Leader != c.a || len(got.ISR) != 1 || got.PartitionEpoch != 1 {
			c.t.Errorf("got %+v, want one change that removes the follower", got)
		}
	})
}

func TestLeaderThatFailsDuringAStartIsReported(t *testing.T) {
	withHalfBroken(t, func(c *halfBroken) {
		c.create("t", []int32{c.a, c.b}, "min.insync.replicas=1")
		c.stop(c.b)
		c.wantWrites(c.a, time.Second, time.Second)
		c.hosts[c.b].block(brokerAddress(c.a))
		back := c.comeBack(c.b)
		back.awaitReady()
		c.stop(c.a)
		c.await("the report", func() bool { return back.events.has(fmt.Sprint("repair=start node ", c.a)) })
	}, unannounced)
}

func TestCutOffBrokerNamesNoLeader(t *testing.T) {
	for name, peersRespond := range map[string]bool{"a peer has a controller": true, "no peer responds": false} {
		t.Run(name, func(t *testing.T) {
			withHalfBroken(t, func(c *halfBroken) {
				c.create("t", []int32{c.a, c.b, c.active})
				c.create("single", []int32{c.a})
				c.wantWrites(c.b, time.Second, 0)
				blocked := []string{controllerAddress(c.b), controllerAddress(c.active)}
				if !peersRespond {
					blocked = append(blocked, brokerAddress(c.b), brokerAddress(c.active))
				}
				c.hosts[c.a].block(blocked...)
				c.hosts[c.b].block(controllerAddress(c.a))
				c.hosts[c.active].block(controllerAddress(c.a))
				pass(2 * time.Second)
				c.wantCutOff(c.nodes[c.a])
				for _, h := range c.hosts {
					h.block()
				}
				c.await("a leader", func() bool { return c.nodes[c.a].sees("t").Leader >= 0 })
			})
		})
	}
}

func (c *halfBroken) wantCutOff(n *node) {
	c.t.Helper()
	if got := n.sees("t"); got.Leader != -1 || kafka.ErrorCode(got.ErrorCode) != kafka.ErrLeaderNotAvailable {
		c.t.Errorf("the replicated partition is %+v", got)
	}
	if got := n.sees("single"); got.Leader < 0 {
		c.t.Errorf("the partition with one replica is %+v", got)
	}
	cl := n.client()
	if got := cl.produce("t", 0, 1, records(c.t, batch.CodecNone, "lost")); kafka.ErrorCode(got.ErrorCode) != kafka.ErrNotLeaderOrFollower {
		c.t.Errorf("a write with acks=1 got %s", kafka.ErrorCode(got.ErrorCode))
	}
	if len(n.readAll("t")) == 0 {
		c.t.Error("a fetch returned no records")
	}
	cl.hasTopic("t")
	pass(1100 * time.Millisecond)
	cl.hasTopic("t")
	if _, err := cl.conn.Read(make([]byte, 1)); err == nil || c.nodes[c.a].events.count("clients-sent-away") != 1 {
		c.t.Errorf("a client that keeps asking was not dismissed by itself: %v", err)
	}
}

func TestCutOffCanBeDisabled(t *testing.T) {
	withHalfBroken(t, func(c *halfBroken) {
		c.create("t", []int32{c.a, c.b, c.active})
		c.hosts[c.a].block(controllerAddress(c.b), controllerAddress(c.active))
		c.hosts[c.b].block(controllerAddress(c.a))
		c.hosts[c.active].block(controllerAddress(c.a))
		pass(3 * time.Second)
		if got := c.nodes[c.a].sees("t").Leader; got != c.a {
			c.t.Errorf("the broker names the leader %d", got)
		}
	}, config.Property{Name: "moldau.broker.cutoff.enable", Value: "false"})
}

func TestBrokersKeepServingWhileAllControllersAreDown(t *testing.T) {
	withHalfBroken(t, func(c *halfBroken) {
		c.create("t", []int32{c.a, c.b, c.active})
		for _, h := range c.hosts {
			h.block(controllerAddress(1), controllerAddress(2), controllerAddress(3))
		}
		c.wantWrites(c.b, 4*time.Second, 0)
		for id, n := range c.nodes {
			if n.events.has("broker-cut-off") {
				c.t.Errorf("node %d was cut off", id)
			}
		}
	})
}

func (c *halfBroken) slowDisk(id int32) (repair func()) {
	return c.hosts[id].disk.Add(faultfs.Rule{Ops: []faultfs.Op{faultfs.OpSync}, Delay: 200 * time.Millisecond})
}

func (c *halfBroken) demoted(id int32) bool { return c.nodes[c.b].broker.Image().Broker(id).Demoted() }

func TestSlowDiskIsDemotedUntilItRecovers(t *testing.T) {
	withHalfBroken(t, func(c *halfBroken) {
		c.create("t", []int32{c.a, c.b, c.active})
		repair := c.slowDisk(c.a)
		c.write(c.b, 10*time.Second)
		c.wantWrites(c.b, 10*time.Second, 0)
		if got := c.state(c.b); !c.demoted(c.a) || got.InISR(c.a) || got.PartitionEpoch != 1 {
			c.t.Fatalf("got %+v, want one change that removes node %d", got, c.a)
		}
		repair()
		c.wantWrites(c.b, 25*time.Second, 0)
		if !c.demoted(c.a) {
			c.t.Error("the demotion ended early")
		}
		c.await("the preferred leader", func() bool { return c.state(c.b).Leader == c.a })
	})
}

func TestDemotedControllerStepsBack(t *testing.T) {
	withHalfBroken(t, func(c *halfBroken) {
		c.create("t", []int32{c.a, c.b, c.active})
		c.slowDisk(c.active)
		c.write(c.b, 15*time.Second)
		if !c.demoted(c.active) || !c.nodes[c.active].events.has("controller-stepped-back") {
			c.t.Errorf("the slow node is still the active controller; demoted: %t", c.demoted(c.active))
		}
	})
}

func TestSlowNetworkIsDemoted(t *testing.T) {
	withHalfBroken(t, func(c *halfBroken) {
		c.create("t", []int32{c.b, c.a, c.active})
		c.hosts[c.a].delay.Store(int64(120 * time.Millisecond))
		c.write(c.b, 10*time.Second)
		c.wantWrites(c.b, 2*time.Second, 0)
		if !c.nodes[c.a].events.has("broker-demoted cause=network") {
			c.t.Error("the node did not report its demotion")
		}
	})
}

func TestDemotionEndsWhenAnotherReplicaStops(t *testing.T) {
	withHalfBroken(t, func(c *halfBroken) {
		c.create("t", []int32{c.b, c.a, c.active})
		c.slowDisk(c.a)
		c.write(c.b, 10*time.Second)
		if !c.demoted(c.a) {
			c.t.Fatal("the slow node was not demoted")
		}
		c.stop(c.active)
		if got := c.state(c.b); c.demoted(c.a) || !got.InISR(c.a) {
			c.t.Errorf("the node stopped before the slow one was back in the ISR: %+v", got)
		}
	})
}

// load keeps writing without waiting for the acknowledgements.
func (c *halfBroken) load(leader int32, d time.Duration) {
	cl := c.nodes[leader].client()
	defer cl.conn.Close()
	for end := time.Now().Add(d); time.Now().Before(end); pass(20 * time.Millisecond) {
		cl.produce("t", 0, 1, records(c.t, batch.CodecNone, "x"))
	}
}

// The disk needs more time for two syncs than the high watermark waits for a follower that is still fetching.
func TestSlowBrokerRejoinsUnderLoad(t *testing.T) {
	withHalfBroken(t, func(c *halfBroken) {
		c.create("t", []int32{c.b, c.a, c.active})
		c.stop(c.a)
		c.begin(c.a, slices.Concat(halfBrokenProperties, []config.Property{noDemotion, {Name: "controller.quorum.voters", Value: threeVoters}})...)
		c.hosts[c.a].disk.Add(faultfs.Rule{Ops: []faultfs.Op{faultfs.OpSync}, Delay: 600 * time.Millisecond})
		for range 60 {
			c.load(c.b, time.Second)
			if c.state(c.b).InISR(c.a) {
				return
			}
		}
		c.t.Errorf("the slow broker stays out of the ISR: %+v", c.state(c.b))
	}, noDemotion)
}

var noDemotion = config.Property{Name: "moldau.demotion.enable", Value: "false"}

func TestDemotedVoterLeavesTheElectionToAnother(t *testing.T) {
	for _, slowFirst := range []bool{true, false} { // the voters take their turns in a fixed order
		t.Run(fmt.Sprint(slowFirst), func(t *testing.T) {
			withHalfBroken(t, func(c *halfBroken) {
				if !slowFirst {
					c.a, c.b = c.b, c.a
				}
				c.create("t", []int32{c.b, c.a, c.active})
				c.slowDisk(c.a)
				c.write(c.b, 10*time.Second)
				c.hosts[c.active].block(controllerAddress(c.a), controllerAddress(c.b))
				c.hosts[c.a].block(controllerAddress(c.active))
				c.hosts[c.b].block(controllerAddress(c.active))
				pass(5 * time.Second)
				if got := c.nodes[c.b].activeController(); got != c.b || c.nodes[c.a].events.has("controller-stepped-back") {
					c.t.Errorf("node %d is the active controller, or the slow node %d has been it", got, c.a)
				}
			})
		})
	}
}

func TestNobodyIsDemotedIfMostAreSlow(t *testing.T) {
	withHalfBroken(t, func(c *halfBroken) {
		c.create("t", []int32{c.a, c.b, c.active})
		c.slowDisk(c.a)
		c.slowDisk(c.b)
		c.write(c.b, 15*time.Second)
		if got := c.state(c.b); got.PartitionEpoch != 0 {
			c.t.Errorf("the partition has changed: %+v", got)
		}
	})
}

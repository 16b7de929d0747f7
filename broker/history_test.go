package broker_test

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker"
	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/internal/protocol/clusterlevel"
	"github.com/moldau/moldau/net/transport"
)

// networkWithout refuses connections to some addresses.
type networkWithout struct {
	transport.Network
	addresses []string
}

func (n networkWithout) Dial(address string, timeout time.Duration, stop <-chan struct{}) (transport.Conn, error) {
	if slices.Contains(n.addresses, address) {
		return nil, transport.ErrRefused
	}
	return n.Network.Dial(address, timeout, stop)
}

// hideControllers keeps the nodes that start later from connecting to some controllers.
func (c *cluster) hideControllers(ids ...int32) {
	network := networkWithout{Network: c.net}
	for _, id := range ids {
		network.addresses = append(network.addresses, controllerAddress(id))
	}
	c.nodeNet = network
}

// withControllers runs a test on three controllers that all have the first metadata.
func withControllers(t *testing.T, configure func(*cluster), test func(*cluster)) {
	t.Parallel()
	onVirtualClock(t, func(t *testing.T) {
		c := newCluster(t)
		defer c.stopAll()
		if configure != nil {
			configure(c)
		}
		c.startControllers(1, 2, 3)
		time.Sleep(time.Second) // virtual time
		test(c)
	})
}

func (c *cluster) startControllers(ids ...int32) {
	for _, id := range ids {
		c.begin(id, controllerOnly(id)...)
	}
	for _, id := range ids {
		c.nodes[id].awaitReady()
	}
}

// beginBroker starts broker 4, which is configured with the three original voters.
func (c *cluster) beginBroker() *node {
	return c.begin(4, config.Property{Name: "controller.quorum.voters", Value: threeVoters}, config.Property{Name: "listeners", Value: "PLAINTEXT://n4:9092"})
}

func (c *cluster) mustRecover() {
	c.t.Helper()
	_, _, err := c.recoverQuorum(broker.Recovery{Execute: true})
	if err != nil {
		c.t.Fatal(err)
	}
}

const fencedVoter = "recovered without this node"

// The former voters are a majority, and cannot connect to the recovered controller.
func TestFormerMajorityIsStopped(t *testing.T) {
	withControllers(t, nil, func(c *cluster) {
		c.stopAll()
		c.mustRecover()
		c.hideControllers(1)
		c.startControllers(2, 3)
		c.hideControllers()
		c.startControllers(1)
		c.beginBroker().awaitReady()
		c.requireExit(2, fencedVoter)
		c.requireExit(3, fencedVoter)
		c.stop(4)
	})
}

// A broker has no metadata of its own, and the former voters are the only controllers that run.
func TestBrokerRemembersItsHistory(t *testing.T) {
	withControllers(t, nil, func(c *cluster) {
		c.stopAll()
		c.mustRecover()
		c.startControllers(1)
		c.beginBroker().awaitReady()
		c.stop(4)
		c.stop(1)
		c.startControllers(2, 3)
		n := c.beginBroker()
		c.requireExit(2, fencedVoter)
		c.requireExit(3, fencedVoter)
		c.startControllers(1)
		n.awaitReady()
		c.stop(4)
	})
}

// The former voter has no majority, so the broker is still starting when it finds the recovered controller.
func TestStartingBrokerReplacesOldMetadata(t *testing.T) {
	withControllers(t, nil, func(c *cluster) {
		c.stop(1)
		c.stop(3)
		time.Sleep(2 * time.Second) // virtual time
		n := c.beginBroker()
		time.Sleep(2 * time.Second) // virtual time
		if n.broker.Image().Empty() {
			c.t.Fatal("the broker has not fetched the old metadata")
		}
		c.stop(2)
		c.mustRecover()
		c.startControllers(1)
		n.awaitReady()
		c.stop(4)
	})
}

// Two recoveries from the same metadata have the same term, and assign the same leader epochs.
func TestConflictingRecoveriesAreToldApart(t *testing.T) {
	withControllers(t, nil, func(c *cluster) {
		c.stopAll()
		before := c.disks[1].Clone()
		c.mustRecover()
		c.startControllers(1)
		c.beginBroker().awaitReady()
		c.stop(4)
		c.stop(1)

		c.disks[1] = before
		c.mustRecover()
		c.startControllers(1)
		c.beginBroker()
		c.requireExit(4, "the quorum was recovered twice")

		err := c.disks[4].Remove("data/moldau.history")
		if err != nil {
			c.t.Fatal(err)
		}
		c.beginBroker().awaitReady()
		c.stop(4)
	})
}

// The two histories share only the object store.
func TestStoreStopsTheFormerHistory(t *testing.T) {
	t.Run("newest level", func(t *testing.T) { storeStopsTheFormerHistory(t, false) })
	t.Run("not finalized", func(t *testing.T) { storeStopsTheFormerHistory(t, true) })
}

func storeStopsTheFormerHistory(t *testing.T, unfinalized bool) {
	configure := func(c *cluster) {
		c.store = newTestStore()
		if unfinalized {
			c.tuning.FirstLevel = clusterlevel.AutomaticMax
		}
	}
	withControllers(t, configure, func(c *cluster) {
		c.stopAll()
		c.hideControllers(1)
		c.startControllers(2, 3)
		c.beginBroker().awaitReady()
		c.hideControllers(2, 3)
		c.mustRecover()
		c.startControllers(1)
		c.begin(5, joinFirst, config.Property{Name: "listeners", Value: "PLAINTEXT://n5:9092"}).awaitReady()
		time.Sleep(time.Minute) // virtual time
		c.requireExit(4, "another history of the cluster uses the store")

		c.hideControllers(1)
		c.beginBroker()
		c.requireExit(4, "another history of the cluster uses the store")
		c.stop(5)
	})
}

// A broker of version 0.3.0 applies any snapshot, but exits if its metadata diverges.
func TestRunningOlderBrokerGetsNoRecoveredSnapshot(t *testing.T) {
	withControllers(t, func(c *cluster) { c.tuning.FirstLevel = clusterlevel.AutomaticMax }, func(c *cluster) {
		old := c.nodes[1].broker.Image()
		c.stopAll()
		c.mustRecover()
		c.startControllers(1)
		if random := c.nodes[1].broker.Image().Recovery().Random; random != 0 {
			c.t.Errorf("the metadata has the random number %d below level 4", random)
		}
		cl := c.nodes[1].clientAt(controllerAddress(1))
		defer cl.conn.Close()
		for _, running := range []bool{true, false} {
			p := kmsg.NewFetchRequestTopicPartition()
			p.FetchOffset = old.Offset() + 1
			p.LastFetchedEpoch = old.Epoch()
			req := kmsg.NewPtrFetchRequest()
			req.Version = 17
			req.Topics = []kmsg.FetchRequestTopic{{TopicID: kafka.MetadataTopicUUID, Partitions: []kmsg.FetchRequestTopicPartition{p}}}
			if !running {
				metarecord.SetAll(req)
			}
			got := cl.roundTrip(req).(*kmsg.FetchResponse).Topics[0].Partitions[0]
			diverges := got.DivergingEpoch.Epoch >= 0 && got.DivergingEpoch.EndOffset >= 0
			if diverges != running || (got.SnapshotID.EndOffset >= 0) == running {
				c.t.Errorf("running %t: got %+v", running, got)
			}
		}
	})
}

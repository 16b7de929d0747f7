package broker_test

import (
	"slices"
	"testing"
	"time"

	"github.com/moldau/moldau/broker"
	"github.com/moldau/moldau/broker/config"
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
	withControllers(t, func(c *cluster) { c.store = newTestStore() }, func(c *cluster) {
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

package raftmeta

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/moldau/moldau/broker/cluster/slowlink"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/net/simnet"
	"github.com/moldau/moldau/net/transport"
)

// handshakeRoundTrips is what TLS and SCRAM add to a dial.
const handshakeRoundTrips = 4

// secured is a network whose dials take as long as those with TLS and SCRAM.
type secured struct {
	transport.Network
	clock clock.Clock
}

func (n secured) Dial(address string, timeout time.Duration, stop <-chan struct{}) (transport.Conn, error) {
	began := n.clock.Mono()
	conn, err := n.Network.Dial(address, timeout, stop)
	if err == nil {
		n.clock.Sleep(handshakeRoundTrips*n.clock.Mono().Sub(began), stop)
	}
	return conn, err
}

// TestDistantSecuredVoter checks that a distant voter and a near one elect a leader that commits, although a new
// connection between them takes longer than their timeouts.
func TestDistantSecuredVoter(t *testing.T) {
	for follower := range 2 {
		synctest.Test(t, func(t *testing.T) { electWithDistantVoter(t, follower) })
	}
}

func electWithDistantVoter(t *testing.T, follower int) {
	const roundTrip = time.Second
	q := newQuorum(t, func(c *TransportConfig) { c.Network = secured{slowlink.Over(c.Network, c.Clock), c.Clock} })
	first, _ := q.elected(t, 0, 1, 2)
	sysclock.New().Sleep(time.Second, nil)
	far := others(first)[follower]
	for _, near := range others(far) {
		q.fabric.SetLink(q.hosts[far], q.hosts[near], simnet.Link{Delay: roundTrip / 2})
		q.fabric.SetLink(q.hosts[near], q.hosts[far], simnet.Link{Delay: roundTrip / 2})
	}
	sysclock.New().Sleep(10*time.Second, nil)
	if err := q.voters[first].raft.Barrier(0).Error(); err != nil { // the distant voter does not have this entry
		t.Error(err)
	}
	q.stop(t, first)
	defer func() {
		for _, i := range others(first) {
			q.voters[i].transport.Suspend(true) // Raft's shutdown waits for the calls that wait for a claim
		}
		q.stop(t, others(first)...)
		sysclock.New().Sleep(isolationMax, nil) // the last searches for a copy time out
	}()
	second, _ := q.elected(t, others(first)...)
	for range 3 {
		if err := q.voters[second].raft.Barrier(0).Error(); err != nil {
			t.Fatalf("the new leader cannot commit: %v", err)
		}
	}
}

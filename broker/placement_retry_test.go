package broker_test

import (
	"encoding/binary"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/net/transport"
)

// droppingNetwork discards the first request with the given key, and leaves its connection open.
type droppingNetwork struct {
	transport.Network
	key     kmsg.Key
	dropped atomic.Bool
}

func (n *droppingNetwork) Dial(address string, timeout time.Duration, stop <-chan struct{}) (transport.Conn, error) {
	conn, err := n.Network.Dial(address, timeout, stop)
	if err != nil {
		return nil, err
	}
	return droppingConn{conn, n}, nil
}

type droppingConn struct {
	transport.Conn
	net *droppingNetwork
}

func (c droppingConn) Write(frame []byte) (int, error) {
	if len(frame) >= 6 && kmsg.Key(binary.BigEndian.Uint16(frame[4:])) == c.net.key && !c.net.dropped.Swap(true) {
		return len(frame), nil
	}
	return c.Conn.Write(frame)
}

// A broker reports a replica's directory again if the controller does not respond. It does not wait
// for request.timeout.ms, because the replica is unavailable until then.
func TestPlacementIsSentAgainAfterSilence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		network := &droppingNetwork{Network: c.net, key: kmsg.AssignReplicasToDirs}
		c.nodeNet = network
		voter := config.Property{Name: "controller.quorum.voters", Value: "1@n1:9093"}
		c.begin(1, voter)
		n := c.begin(2, voter, twoDirs, config.Property{Name: "listeners", Value: "PLAINTEXT://n2:9092"},
			config.Property{Name: "request.timeout.ms", Value: "3600000"})
		n.awaitReady()
		defer c.stopAll()
		defer c.stop(2)
		cl := n.client()
		c.createLedBy("t", []int32{2})
		c.await("the dropped request", network.dropped.Load)
		c.await("the replica", func() bool { return cl.movingDirs() != "" })
	})
}

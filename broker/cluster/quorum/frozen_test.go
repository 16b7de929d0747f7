package quorum

import (
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/moldau/moldau/broker/cluster/raftmeta"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/net/memnet"
	"github.com/moldau/moldau/net/transport"
)

// TestStopWhileAPeerIsFrozen checks that a controller stops promptly while it is sending a snapshot
// to a peer that has stopped reading.
func TestStopWhileAPeerIsFrozen(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, peer, id := startWithPeer(t, func(c *Config) { c.SnapshotBytes, c.TrailingLen = 1<<40, -1 })
		n.unfence(n.register())
		for _, topic := range []string{"a", "b"} { // more data than a connection buffers
			n.create(topic, 10_000)
		}
		r := n.q.inst.Load().raft
		if err := r.Snapshot().Error(); err != nil {
			t.Fatal(err)
		}
		if err := r.AddNonvoter(id, raft.ServerAddress(id), 0, 0).Error(); err != nil {
			t.Fatal(err)
		}
		for sent := false; !sent; {
			rpc := <-peer.Consumer()
			if entries, is := rpc.Command.(*raft.AppendEntriesRequest); is {
				rpc.Respond(&raft.AppendEntriesResponse{Term: entries.Term}, nil) // the peer has none of the earlier entries
			}
			_, sent = rpc.Command.(*raft.InstallSnapshotRequest)
		}
		synctest.Wait()
		began := time.Now()
		if err := n.q.Stop(); err != nil {
			t.Error(err)
		}
		if took := time.Since(began); took >= raftRPCTimeout {
			t.Errorf("the stop waited for the peer, %s", took)
		}
	})
}

// startWithPeer starts a controller and the transport of a peer, for which the test plays Raft.
// Both run in a synctest bubble, where time advances only when all goroutines are blocked.
func startWithPeer(t *testing.T, change func(*Config)) (*node, *raftmeta.Transport, raft.ServerID) {
	t.Helper()
	network, self := memnet.New(sysclock.New()), raftmeta.Peer{Node: 2, Directory: kafka.UUID{2}}
	ln, err := network.Listen("n2:9093")
	if err != nil {
		t.Fatal(err)
	}
	n := mustStart(t, newFS(), 1, func(c *Config) {
		c.Network, c.Addresses = network, func(int32) []string { return []string{ln.Addr()} }
		change(c)
	})
	<-n.q.Elected()
	peer, err := raftmeta.NewTransport(raftmeta.TransportConfig{
		Network: network, ClusterID: n.id.ClusterID, Self: self, Timeout: time.Second, Logger: hclog.NewNullLogger(),
		Resolve: func(raftmeta.Peer) ([]string, error) { return nil, nil },
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = ln.Close()
		_ = peer.Close()
	})
	go acceptRaft(ln, peer)
	return n, peer, raftmeta.ServerID(self.Node, self.Directory)
}

type raftAcceptor interface {
	AcceptRaft(conn transport.Conn, first []byte) error
}

// acceptRaft passes a listener's connections to a transport or a Quorum.
func acceptRaft(ln transport.Listener, to raftAcceptor) {
	for {
		conn, err := ln.Accept()
		if err != nil {
			return
		}
		go func() {
			var first [4]byte
			if _, err := io.ReadFull(conn, first[:]); err == nil {
				_ = to.AcceptRaft(conn, first[:]) // a rejected peer dials again
			}
		}()
	}
}

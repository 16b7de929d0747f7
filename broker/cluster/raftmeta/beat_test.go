package raftmeta

import (
	"errors"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/net/memnet"
)

// TestHeartbeatOfANewerLeader checks that a deposed leader writes no entry in the term that it
// learns from a heartbeat. The new leader has a different entry at that index and would mistake one
// for the other.
func TestHeartbeatOfANewerLeader(t *testing.T) {
	v := startVoter(t, memnet.New(sysclock.New()), memfs.New(), peer(1), votersOf(1))
	defer v.stop(t)
	propose(t, []*voter{v})
	other := ServerID(2, peer(2).Directory)
	for range 10 {
		for v.raft.State() != raft.Leader { // it is the only voter
			<-v.raft.LeaderCh()
		}
		term := v.raft.CurrentTerm() + 1
		response := make(chan raft.RPCResponse, 1)
		v.transport.incoming.beat(raft.RPC{RespChan: response, Command: &raft.AppendEntriesRequest{
			RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(other), Addr: []byte(other)}, Term: term,
		}})
		if a := <-response; a.Error != nil || !a.Response.(*raft.AppendEntriesResponse).Success {
			t.Fatalf("%+v", a)
		}
		data := entryLog(t, 0, term-1, term-1, v.holder.Load().Offset()+1, 1).Data
		_ = v.raft.Apply(data, 0).Error() // it is no longer the leader
		last, err := v.store.Log.LastIndex()
		if err != nil {
			t.Fatal(err)
		}
		var entry raft.Log
		if err := v.store.Log.GetLog(last, &entry); err != nil {
			t.Fatal(err)
		}
		if entry.Term == term {
			t.Fatalf("entry %d has term %d, which belongs to another leader", last, term)
		}
	}
}

// TestDeposedLeaderSendsNoEntries checks that entries read for a follower are not sent after Raft
// has lost leadership of the term. The log may have been truncated in between.
func TestDeposedLeaderSendsNoEntries(t *testing.T) {
	v := startVoter(t, memnet.New(sysclock.New()), memfs.New(), peer(1), votersOf(1))
	defer v.stop(t)
	propose(t, []*voter{v})
	other := ServerID(2, peer(2).Directory)
	for term, lost := range map[uint64]bool{v.raft.CurrentTerm() - 1: true, v.raft.CurrentTerm(): false} {
		err := v.transport.AppendEntries(other, raft.ServerAddress(other), &raft.AppendEntriesRequest{Term: term}, new(raft.AppendEntriesResponse))
		if err == nil || errors.Is(err, raft.ErrLeadershipLost) != lost { // the peer does not exist
			t.Errorf("term %d: %v", term, err)
		}
	}
}

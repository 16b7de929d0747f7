package quorum

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/cluster/raftmeta"
	"github.com/moldau/moldau/broker/metadata/metarecord"
)

// TestDeposedReturnsNoHighWatermark checks that a controller that was deposed without noticing does
// not return its log end as the high watermark. An active controller does.
func TestDeposedReturnsNoHighWatermark(t *testing.T) {
	t.Run("Fetch", func(t *testing.T) {
		testDeposed(t, func(n *node) int64 {
			img := n.holder.Load()
			req := fetchRequest(img.Offset()+1, img.Epoch(), time.Millisecond)
			metarecord.SetAll(req)
			return n.call(req).(*kmsg.FetchResponse).Topics[0].Partitions[0].HighWatermark
		})
	})
	t.Run("DescribeQuorum", func(t *testing.T) {
		testDeposed(t, func(n *node) int64 {
			req := kmsgDescribe()
			metarecord.SetConfirmed(req)
			p := n.call(req).(*kmsg.DescribeQuorumResponse).Topics[0].Partitions[0]
			if p.ErrorCode != 0 {
				return -1
			}
			return p.HighWatermark
		})
	})
}

func testDeposed(t *testing.T, highWatermark func(*node) int64) {
	synctest.Test(t, func(t *testing.T) {
		n, peer, id := startWithPeer(t, func(*Config) {})
		defer n.q.Kill()
		n.register()
		deposed, end := make(chan struct{}), make(chan struct{})
		defer close(end)
		go vote(peer, deposed, end)
		if err := n.q.inst.Load().raft.AddVoter(id, raft.ServerAddress(id), 0, 0).Error(); err != nil {
			t.Fatal(err)
		}
		if got := highWatermark(n); got != n.holder.Load().Offset()+1 {
			t.Errorf("the active controller returned high watermark %d, but its log ends at %d", got, n.holder.Load().Offset()+1)
		}
		close(deposed)
		if got := highWatermark(n); got >= 0 {
			t.Errorf("the deposed controller returned high watermark %d", got)
		}
	})
}

// vote responds as a follower. Once deposed is closed, it responds as the follower of a later
// leader.
func vote(peer *raftmeta.Transport, deposed, end <-chan struct{}) {
	last := uint64(0)
	for {
		select {
		case rpc := <-peer.Consumer():
			req, is := rpc.Command.(*raft.AppendEntriesRequest)
			if !is {
				rpc.Respond(nil, raft.ErrLeadershipLost)
				continue
			}
			resp := &raft.AppendEntriesResponse{Term: req.Term, Success: true}
			select {
			case <-deposed:
				resp.Term, resp.Success = req.Term+1, false
			default:
				last = max(last, req.PrevLogEntry+uint64(len(req.Entries)))
			}
			resp.LastLog = last
			rpc.Respond(resp, nil)
		case <-end:
			return
		}
	}
}

// TestLaterImageDoesNotActivate checks that a node does not become the active controller if its broker
// has already fetched records from the next leader, although Raft has not heard of that leader yet.
func TestLaterImageDoesNotActivate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, _, _ := startWithPeer(t, func(*Config) {})
		defer n.q.Kill()
		n.register()
		synctest.Wait()
		img := n.holder.Load()
		later, _, err := img.Apply([]record{metarecord.NewNoOp()}, img.Offset()+1, img.Epoch()+1)
		if err != nil {
			t.Fatal(err)
		}
		n.holder.Publish(later)
		late := newLoop(n.q)
		late.handled = n.q.cfg.Store.Log.LastCommand()
		if late.leadershipChanged(true); late.activeTerm != 0 {
			t.Errorf("the controller became active in term %d, with an image of term %d", late.activeTerm, later.Epoch())
		}
	})
}

// TestStaleNotificationDoesNotActivate checks that a loop that handles a won election only after its
// node was deposed does not become the active controller in the term of the next leader.
func TestStaleNotificationDoesNotActivate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, peer, id := startWithPeer(t, func(*Config) {})
		defer n.q.Kill()
		deposed, end := make(chan struct{}), make(chan struct{})
		defer close(end)
		n.register()
		go vote(peer, deposed, end)
		r := n.q.inst.Load().raft
		if err := r.AddVoter(id, raft.ServerAddress(id), 0, 0).Error(); err != nil {
			t.Fatal(err)
		}
		close(deposed)
		for r.State() == raft.Leader {
			time.Sleep(10 * time.Millisecond) // virtual time, until the next heartbeat
		}
		synctest.Wait()
		late := newLoop(n.q)
		late.handled = n.q.cfg.Store.Log.LastCommand()
		if late.leadershipChanged(true); late.activeTerm != 0 {
			t.Errorf("the deposed controller became active in term %d", late.activeTerm)
		}
	})
}

// TestRedirectToASnapshotCommitsNothing checks that a starting broker does not replace the snapshot
// that it is about to read. With frequent snapshots, any new record would do that.
func TestRedirectToASnapshotCommitsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, peer, id := startWithPeer(t, func(c *Config) { c.SnapshotBytes, c.TrailingBytes = 1, -1 })
		defer n.q.Kill()
		n.register()
		end := make(chan struct{})
		defer close(end)
		go vote(peer, nil, end)
		if err := n.q.inst.Load().raft.AddVoter(id, raft.ServerAddress(id), 0, 0).Error(); err != nil {
			t.Fatal(err)
		}
		// Raft postpones a snapshot while the voters change. This advances the virtual clock past the retry.
		time.Sleep(2 * snapshotRetry)
		synctest.Wait()
		before := n.holder.Load().Offset()
		req := fetchRequest(0, 0, time.Millisecond)
		metarecord.SetAll(req)
		p := n.call(req).(*kmsg.FetchResponse).Topics[0].Partitions[0]
		synctest.Wait()
		if after := n.holder.Load().Offset(); p.SnapshotID.EndOffset <= 0 || after != before {
			t.Errorf("got snapshot %+v, and the log has grown from offset %d to %d; want a snapshot and no record", p.SnapshotID, before, after)
		}
	})
}

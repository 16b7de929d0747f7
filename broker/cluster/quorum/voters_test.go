package quorum

import (
	"math"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/clock/manual"
)

// TestCaughtUpWhileTheClockStepsBack checks that a follower whose log is as long as the leader's
// counts as caught up, even if the leader's wall clock jumps.
func TestCaughtUpWhileTheClockStepsBack(t *testing.T) {
	n := mustStart(t, newFS(), 1, nil)
	if err := n.q.Kill(); err != nil {
		t.Fatal(err)
	}
	clk := manual.New()
	n.q.cfg.Clock = clk
	n.q.noteProgress("before", math.MaxUint64)
	clk.Advance(time.Second)
	began := clk.Mono()
	clk.JumpWall(-time.Hour)
	n.q.noteProgress("now", math.MaxUint64)
	if n.q.progress.caughtUpSince("before", began) {
		t.Error("an earlier response counts as having caught up since")
	}
	if !n.q.progress.caughtUpSince("now", began) {
		t.Error("a follower that has caught up is waited for")
	}
}

// TestInvalidVoterChanges checks the error codes for changes that the active controller rejects.
func TestInvalidVoterChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startCluster(t)
		own := c.nodes[1].id.Metadata
		foreignAdd, foreignRemove := addVoterRequest(2, directoryOf(2)), removeVoterRequest(1, own)
		foreignAdd.ClusterID, foreignRemove.ClusterID = kmsg.StringPtr("other"), kmsg.StringPtr("other")
		withoutAddress := addVoterRequest(unaddressed, directoryOf(unaddressed))
		withoutAddress.Listeners = nil
		for _, tc := range []struct {
			name string
			req  kmsg.Request
			want kafka.ErrorCode
		}{
			{"add to another cluster", foreignAdd, kafka.ErrInconsistentClusterID},
			{"add a negative ID", addVoterRequest(-1, directoryOf(2)), kafka.ErrInvalidRequest},
			{"add without a directory", addVoterRequest(2, kafka.UUID{}), kafka.ErrInvalidRequest},
			{"add without an address", withoutAddress, kafka.ErrInvalidRequest},
			{"add a voter again", addVoterRequest(1, own), kafka.ErrDuplicateVoter},
			{"add a voter with another directory", addVoterRequest(1, directoryOf(2)), kafka.ErrDuplicateVoter},
			{"add a node that is not running", addVoterRequest(2, directoryOf(2)), kafka.ErrRequestTimedOut},
			{"remove from another cluster", foreignRemove, kafka.ErrInconsistentClusterID},
			{"remove the node that was not added", removeVoterRequest(2, directoryOf(2)), kafka.ErrVoterNotFound},
			{"remove a voter with another directory", removeVoterRequest(1, directoryOf(2)), kafka.ErrVoterNotFound},
			{"remove the only voter", removeVoterRequest(1, own), kafka.ErrInvalidRequest},
		} {
			if got := changeResult(c.nodes[1].call(tc.req)); got != tc.want {
				t.Errorf("%s: got %s, want %s", tc.name, got.Name(), tc.want.Name())
			}
			c.settle()
			c.checkVoters(1, 1)
		}
	})
}

// TestAddVoter checks that a controller becomes a voter only after it has caught up. Other voter
// changes fail during that time.
func TestAddVoter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startCluster(t)
		leader := c.nodes[1]
		leader.unfence(leader.register())
		topic := leader.create("orders", 1)
		req := addVoterRequest(2, directoryOf(2))
		req.Version, req.ClusterID, req.TimeoutMillis = 1, &leader.id.ClusterID, 60_000
		added := leader.send(req)
		c.settle()
		c.change(1, addVoterRequest(1, leader.id.Metadata), kafka.ErrRequestTimedOut)
		c.change(1, removeVoterRequest(2, directoryOf(2)), kafka.ErrRequestTimedOut)
		c.checkVoters(1, 1)

		c.start(2)
		if resp := <-added; changeResult(resp) != kafka.ErrNone || resp.GetVersion() != req.Version {
			t.Fatalf("got %+v, want a success in version %d", resp, req.Version)
		}
		c.settle()
		c.checkVoters(1, 1, 2)
		if n := c.nodes[2]; !n.q.HasVote() || n.q.Voters() != 2 || !n.q.KnowsLeader() || n.holder.Load().Topic(topic) == nil {
			t.Error("the new voter does not have the voters, the leader and the metadata")
		}
	})
}

// TestRemoveActiveController checks that the remaining voters elect a new leader, and that a standby
// does not change the voters.
func TestRemoveActiveController(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startCluster(t, 2, 3)
		req := removeVoterRequest(1, c.nodes[1].id.Metadata)
		if changeResult(c.nodes[2].call(req)) == kafka.ErrNone {
			t.Fatal("a standby removed a voter")
		}
		c.change(1, req, kafka.ErrNone)
		leader := c.nodes[2].describe().LeaderID
		if leader != 2 && leader != 3 || c.nodes[1].q.HasVote() {
			t.Fatalf("the leader is %d, and the removed node has a vote: %t", leader, c.nodes[1].q.HasVote())
		}
		c.checkVoters(leader, 2, 3)
	})
}

// TestRemovalKeepsAMajority checks that a running voter cannot be removed if the remaining voters
// would have no majority. The failed voter can be removed.
func TestRemovalKeepsAMajority(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startCluster(t, 2, 3)
		_ = c.nodes[3].q.Kill()
		c.settle()
		c.change(1, removeVoterRequest(2, directoryOf(2)), kafka.ErrRequestTimedOut)
		c.checkVoters(1, 1, 2, 3)
		c.change(1, removeVoterRequest(3, directoryOf(3)), kafka.ErrNone)
		c.change(1, removeVoterRequest(2, directoryOf(2)), kafka.ErrNone)
		c.checkVoters(1, 1)
	})
}

// TestVoterRegistrationIsProtected checks that a node with another metadata directory can take over
// the registration of a voter only after the voter has stopped. A voter cannot be unregistered.
func TestVoterRegistrationIsProtected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startCluster(t, 2, 3)
		replacement := func(id int32) kmsg.Request {
			q := &Quorum{cfg: c.nodes[id].q.cfg}
			q.cfg.Directory, q.cfg.Incarnation = directoryOf(8), kafka.UUID{8}
			return q.Registration()
		}
		c.change(1, replacement(1), kafka.ErrDuplicateBrokerRegistration)
		c.change(1, replacement(3), kafka.ErrDuplicateBrokerRegistration)
		_ = c.nodes[3].q.Kill()
		c.settle()
		c.change(1, replacement(3), kafka.ErrNone)

		unregister := &kmsg.UnregisterControllerRequest{ControllerID: 3}
		c.change(1, unregister, kafka.ErrInvalidRequest)
		c.change(1, removeVoterRequest(3, directoryOf(3)), kafka.ErrNone)
		c.change(1, unregister, kafka.ErrNone)
		if c.nodes[2].holder.Load().Controller(3) != nil {
			t.Error("the controller is still registered")
		}
	})
}

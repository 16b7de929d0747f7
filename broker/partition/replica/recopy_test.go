package replica

import (
	"testing"

	"github.com/moldau/moldau/broker/storage/seglog"
)

// A follower has fetched 3 of 5 records when its leader replaces a segment.
func TestFollowerRestartsAfterItsLeaderHasCopiedALog(t *testing.T) {
	unchanged := func(*Role) {}
	joined := func(r *Role) { r.ISR = []int32{1, 2, 3} }
	for _, c := range []struct {
		name              string
		before, after     func(*Role) // change the leader's first and last role
		fetched, reported int64
		copied, restarts  bool
	}{
		{"a new replica", unchanged, unchanged, 3, 3, true, true},
		{"a cleaned segment", unchanged, unchanged, 3, 3, false, false},
		{"a replica that has fetched all records", unchanged, unchanged, 5, 3, true, false},
		{"a replica that has reported all records", unchanged, unchanged, 3, 5, true, false},
		{"a former member of the ISR", joined, unchanged, 3, 3, true, false},
		{"a former member of the ELR", func(r *Role) { r.ELR = []int32{2} }, unchanged, 3, 3, true, false},
		{"a replica that has joined under another leader", unchanged, joined, 3, 3, true, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			var ready Ready
			closed, role := seglog.EmptySegment(0, 0), outOfSync()
			leader := New(testConfig(), seglog.State{
				End: 5, HighWatermark: 5, Segments: []seglog.Segment{closed, seglog.EmptySegment(5, 0)},
				Epochs: []seglog.EpochStart{{Epoch: 1}}, Evidence: seglog.Evidence{Clean: true, LastEpoch: 1, End: 5},
			})
			role.Addable = []bool{true, false, true} // no proposal adds the follower
			c.before(&role)
			leader.Apply(Times{}, role, &ready)
			role.ISR, role.ELR, role.PartitionEpoch = []int32{1, 3}, nil, 3
			leader.Apply(Times{}, role, &ready)
			fetch := func(offset int64, epoch int32) FetchAnswer {
				at := Position{Broker: 2, BrokerEpoch: 20, LeaderEpoch: role.LeaderEpoch}
				return leader.FollowerFetch(Times{}, at, Fetch{Offset: offset, LastFetchedEpoch: epoch}, &ready)
			}
			fetch(c.fetched, 1)
			leader.DurableReport(Times{}, Position{Broker: 2, BrokerEpoch: 20, LeaderEpoch: 2, Durable: c.reported, DurableEpoch: 1}, &ready)
			leader.Done(Times{}, seglog.Done{Kind: seglog.Exchanged, UpTo: 5, Last: &closed, Copied: c.copied}, &ready)
			role.LeaderEpoch, role.PartitionEpoch = 3, 4 // a reassignment starts an epoch with the same leader
			c.after(&role)
			leader.Apply(Times{}, role, &ready)

			a := fetch(c.fetched, 1)
			if restarts := a.Diverging.Epoch >= 0; restarts != c.restarts {
				t.Fatalf("the response is %+v", a)
			}
			if !c.restarts {
				return
			}
			expectRestart(t, role, &a)
			fetch(0, NoEpoch)
			if a = fetch(c.fetched, 1); a.Diverging.Epoch >= 0 {
				t.Errorf("the new copy diverges too: %+v", a)
			}
		})
	}
}

// expectRestart checks that a response makes a follower discard its log.
func expectRestart(t *testing.T, role Role, a *FetchAnswer) {
	t.Helper()
	var ready Ready
	f := followerOfFive(seglog.State{Copying: true})
	f.Apply(Times{}, role, &ready)
	ask, _ := f.NextAsk()
	f.Fetched(Times{}, Answer{Ask: ask, HighWatermark: a.HighWatermark, LogStart: a.LogStart, Diverging: a.Diverging}, &ready)
	if len(ready.Ops) != 1 || ready.Ops[0].Kind != seglog.OpRestartAt || ready.Ops[0].Offset != 0 {
		t.Errorf("the follower's operations are %+v", ready.Ops)
	}
}

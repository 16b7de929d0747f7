package replica

import (
	"testing"

	"github.com/moldau/moldau/broker/seglog"
)

// A follower has fetched 3 of 5 records when its leader replaces a segment.
func TestFollowerRestartsAfterItsLeaderHasCopiedALog(t *testing.T) {
	for _, c := range []struct {
		name     string
		isr, elr []int32 // in the leader's first role
		fetched  int64
		copied   bool
		restarts bool
	}{
		{"a new replica", []int32{1, 3}, nil, 3, true, true},
		{"a cleaned segment", []int32{1, 3}, nil, 3, false, false},
		{"a replica with all replaced records", []int32{1, 3}, nil, 5, true, false},
		{"a former member of the ISR", []int32{1, 2, 3}, nil, 3, true, false},
		{"a replica in the ELR", []int32{1, 3}, []int32{2}, 3, true, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			var ready Ready
			closed, role := seglog.EmptySegment(0, 0), outOfSync()
			leader := New(testConfig(), seglog.State{
				End: 5, HighWatermark: 5, Segments: []seglog.Segment{closed, seglog.EmptySegment(5, 0)},
				Epochs: []seglog.EpochStart{{Epoch: 1}}, Evidence: seglog.Evidence{Clean: true, LastEpoch: 1, End: 5},
			})
			role.ISR, role.ELR = c.isr, c.elr
			leader.Apply(Times{}, role, &ready)
			role.ISR, role.PartitionEpoch = []int32{1, 3}, 3
			leader.Apply(Times{}, role, &ready)
			fetch := func(offset int64, epoch int32) FetchAnswer {
				at := Position{Broker: 2, BrokerEpoch: 20, LeaderEpoch: role.LeaderEpoch}
				return leader.FollowerFetch(Times{}, at, Fetch{Offset: offset, LastFetchedEpoch: epoch}, &ready)
			}
			fetch(c.fetched, 1)
			leader.Done(Times{}, seglog.Done{Kind: seglog.Exchanged, UpTo: 5, Last: &closed, Copied: c.copied}, &ready)
			role.LeaderEpoch, role.PartitionEpoch = 3, 4 // a reassignment starts an epoch with the same leader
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

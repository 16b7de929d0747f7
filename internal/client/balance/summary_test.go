package balance

import "testing"

func TestSummaryCountsLeadersThatMoveWithTheirReplica(t *testing.T) {
	plan := Plan{Moves: []Move{
		{From: []int32{1}, To: []int32{2}, OldLeader: 1, NewLeader: 2},
		{From: []int32{1, 2}, To: []int32{2, 1}, OldLeader: 1, NewLeader: 2},
		{From: []int32{1, 2}, To: []int32{1, 3}, OldLeader: 1, NewLeader: 1},
	}}
	if got := plan.Summarize(1, 0).LeaderChanges; got != 2 {
		t.Errorf("got %d leader changes, want 2", got)
	}
}

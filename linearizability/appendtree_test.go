package linearizability

import (
	"testing"

	"github.com/moldau/moldau/linearizability/history"
)

func TestLeaderThatContinuesWithinABatchHasRemovedIt(t *testing.T) {
	first := history.Branch{Parent: history.Unknown, Batches: []history.Batch{{End: 2}}}
	for end, want := range map[int64]bool{1: true, 2: false} {
		next := history.Branch{Epoch: 1, Parent: history.Unknown, Batches: []history.Batch{{Base: end, End: end + 1}}}
		for _, leader := range []history.Leader{{Epoch: 1, Branch: history.Unknown, End: end}, {Epoch: 1, Branch: 1, End: end + 1}} {
			tree := newAppendTree(&history.Log{Branches: []history.Branch{first, next}, Leaders: []history.Leader{leader}}, 0)
			if leader.Branch == history.Unknown {
				tree.branches = tree.branches[:1] // it has appended nothing
			}
			if got := tree.removed(tree.branches[0].at(1), never); got != want {
				t.Errorf("the leader %+v continues at offset %d: removed is %t", leader, end, got)
			}
		}
	}
}
